// @langchain/redis: both vector stores, the chat history and the cache.
import assert from 'node:assert/strict';
import { Document } from '@langchain/core/documents';
import { FluentRedisVectorStore, Num, RedisCache, RedisChatMessageHistory, RedisVectorStore, Tag, Text } from '@langchain/redis';
import { WordEmbeddings } from './embeddings.mjs';
import { connect, failover } from './failover.mjs';

const client = await connect();
const book = (pageContent, genre, year, title) => new Document({ pageContent, metadata: { genre, year, title } });
const books = [
  book('a whale and a captain at sea', 'adventure', 1851, 'Moby Dick'),
  book('a captain under the sea in a submarine', 'science-fiction', 1870, 'Twenty Thousand Leagues'),
  book('a machine travels through time', 'science-fiction', 1895, 'The Time Machine'),
  book('pirates seek buried gold', 'adventure', 1883, 'Treasure Island'),
];
const years = (documents) => documents.map((d) => Number(d.metadata.year));

const plain = await RedisVectorStore.fromDocuments(books.slice(0, 3), new WordEmbeddings(), { redisClient: client, indexName: 'plain' });
const fluent = await FluentRedisVectorStore.fromDocuments(books, new WordEmbeddings(), {
  redisClient: client,
  indexName: 'fluent',
  indexOptions: { ALGORITHM: 'FLAT', DISTANCE_METRIC: 'L2' },
  customSchema: [{ name: 'genre', type: 'tag' }, { name: 'year', type: 'numeric' }, { name: 'title', type: 'text' }],
});
const typed = await RedisVectorStore.fromDocuments(books, new WordEmbeddings(), {
  redisClient: client,
  indexName: 'typed',
  customSchema: { genre: { type: 'TAG' }, year: { type: 'NUMERIC', SORTABLE: true } },
});
const history = new RedisChatMessageHistory({ sessionId: 'chat', client });
await history.addUserMessage('Who hunts the whale?');
const cache = new RedisCache(client);
await cache.update('prompt', 'model', [{ text: 'Ahab' }]);

async function check() {
  const [[nearest, distance]] = await plain.similaritySearchWithScore(books[2].pageContent, 1);
  assert.deepEqual(nearest.metadata, books[2].metadata);
  assert(Math.abs(distance) < 1e-5, `distance ${distance}`);
  assert.deepEqual(years(await plain.similaritySearch('whale captain sea', 2)), [1851, 1870]);
  assert.deepEqual(years(await plain.similaritySearch('whale', 3, ['Thousand'])), [1870]);
  const matching = async (filter) => years(await fluent.similaritySearch('sea', 4, filter)).sort();
  assert.deepEqual(await matching(Tag('genre').eq('science-fiction')), [1870, 1895]);
  assert.deepEqual(await matching(Tag('genre').eq('adventure').and(Num('year').gt(1851))), [1883]);
  assert.deepEqual(await matching(Num('year').lt(1860).or(Text('title').match('island'))), [1851, 1883]);
  assert.deepEqual(await matching(Tag('genre').ne('adventure')), [1870, 1895]);
  const query = await typed.embeddings.embedQuery('sea');
  const found = await typed.similaritySearchVectorWithScoreAndMetadata(query, 4, { genre: 'adventure', year: { min: 1860 } });
  assert.deepEqual(years(found.map(([d]) => d)), [1883]);
  assert.deepEqual((await history.getMessages()).map((m) => m.content), ['Who hunts the whale?']);
  assert.equal((await cache.lookup('prompt', 'model'))[0].text, 'Ahab');
}

await check();
await failover(client);
await check();

await plain.addDocuments([books[3]]); // its key comes from num_docs of FT.INFO
assert.deepEqual(years(await plain.similaritySearch('gold', 10)).sort(), [1851, 1870, 1883, 1895]);
await plain.delete({ deleteAll: true });
assert.equal(await plain.checkIndexExists(), false);
assert.deepEqual(await client.keys('doc:plain:*'), []);
await client.quit();
console.log('ok');
