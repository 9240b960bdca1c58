"""RedisVL: each worker adds documents, and finds and counts them through the index."""

from redisvl.index import SearchIndex
from redisvl.query import CountQuery, VectorQuery
from redisvl.query.filter import Tag
from worker import connect, run

index = SearchIndex.from_dict(
    {
        "index": {"name": "notes", "prefix": "note", "storage_type": "json"},
        "fields": [
            {"name": "owner", "type": "tag"},
            {"name": "number", "type": "numeric"},
            {"name": "embedding", "type": "vector", "attrs": {"dims": 2, "algorithm": "flat", "distance_metric": "l2"}},
        ],
    },
    redis_client=connect(),
)
index.create()


def count(worker):
    owner = f"user-{worker}@example.com"
    mine = Tag("owner") == owner
    n = index.query(CountQuery(mine)) + 1
    index.load([{"owner": owner, "number": n, "embedding": [float(n), 1.0]}], keys=[f"note:{worker}:{n}"])
    nearest = index.query(VectorQuery([float(n), 1.0], "embedding", ["owner", "number"], mine, num_results=1))
    assert [(d["owner"], int(d["number"])) for d in nearest] == [(owner, n)], nearest
    return n


run(count)
