"""LlamaIndex's Redis store: a thousand nodes by their IDs, a vector query, and persist()."""

import os
import sys
import uuid

from llama_index.core.schema import NodeRelationship, RelatedNodeInfo, TextNode
from llama_index.core.vector_stores import VectorStoreQuery
from llama_index.vector_stores.redis import RedisVectorStore


def embedding(n):
    return [float(i == n) for i in range(1536)]


sys.setrecursionlimit(10_000)  # RedisVL formats its nested filter recursively
store = RedisVectorStore(redis_url=os.environ["REDIS_URL"])
ids = [str(uuid.UUID(int=n)) for n in range(1000)]
source = {NodeRelationship.SOURCE: RelatedNodeInfo(node_id="book")}
store.add([TextNode(id_=name, text=f"page {n}", embedding=embedding(n), relationships=source) for n, name in enumerate(ids)])

assert sorted(node.node_id for node in store.get_nodes(ids)) == ids
nearest = store.query(VectorStoreQuery(query_embedding=embedding(42), similarity_top_k=1))
assert [node.text for node in nearest.nodes] == ["page 42"], nearest
for name in ids[:20]:
    store.delete_nodes([name])
    store.persist()
assert [node.node_id for node in store.get_nodes(ids[:21])] == [ids[20]]
print("ok")
