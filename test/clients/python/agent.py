"""LangGraph: each worker is a user whose agent counts its turns in checkpoints, and notes them in the store."""

import json
import operator
from typing import Annotated, TypedDict

from langgraph.checkpoint.redis import RedisSaver
from langgraph.graph import START, StateGraph
from langgraph.store.redis import RedisStore
from redis.commands.json import JSON
from worker import connect, run

# redis-py 8.2's json() installs its reply callbacks before it sets their decoder. Another thread then gets a document as
# text, which LangGraph takes for a missing checkpoint.
JSON.__decoder__ = json.JSONDecoder()

# Each pair would share a namespace if words were split at non-ASCII punctuation or spaces.
USERS = ["D", "D\u2019Angelo", "山田", "山田\u3000太郎"]


class State(TypedDict):
    turns: Annotated[int, operator.add]


saver, store = RedisSaver(redis_client=connect()), RedisStore(connect())
saver.setup()
store.setup()
graph = StateGraph(State).add_node("turn", lambda _: {"turns": 1}).add_edge(START, "turn").compile(checkpointer=saver)


def count(worker):
    user = USERS[worker]
    turns = graph.invoke({"turns": 0}, {"configurable": {"thread_id": f"thread-{worker}"}})["turns"]
    store.put((user,), "profile", {"user": user, "turns": turns})
    item = store.get((user,), "profile")
    assert item and item.value == {"user": user, "turns": turns}, (user, turns, item)
    return turns


run(count)
