"""mem0's Valkey store: it creates its index, finds it again, and keeps the memories of two users apart."""

import os

from mem0.vector_stores.valkey import ValkeyDB


def connect():
    return ValkeyDB(os.environ["REDIS_URL"], "memories", 2)


def recall(user):
    return [found.payload["data"] for found in store.search("", [1.0, 0.0], 5, {"user_id": user})]


connect().insert(
    [[1.0, 0.1], [0.1, 1.0], [1.0, 0.0]],
    [{"data": "likes tea", "user_id": "ada-1"}, {"data": "has a cat", "user_id": "ada-1"}, {"data": "likes coffee", "user_id": "bob"}],
    ["1", "2", "3"],
)
store = connect()
assert recall("ada-1") == ["likes tea", "has a cat"], recall("ada-1")
store.update("2", [1.0, 0.0], {"data": "has two cats", "user_id": "ada-1"})
store.delete("1")
assert recall("ada-1") == ["has two cats"], recall("ada-1")
assert [found.id for found in store.list({"user_id": "bob"})[0]] == ["3"]
store.delete_col()
assert not store.list_cols()
print("ok")
