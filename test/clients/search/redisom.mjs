// Redis OM, with entities stored as JSON and as hashes.
import assert from 'node:assert/strict';
import { EntityId, Repository, Schema } from 'redis-om';
import { connect, failover } from './failover.mjs';

const client = await connect();
const fields = {
  artist: { type: 'string' },
  title: { type: 'text', sortable: true },
  year: { type: 'number', sortable: true },
  genres: { type: 'string[]' },
  live: { type: 'boolean' },
  released: { type: 'date', sortable: true },
};
const album = (artist, title, year, genres, live) => ({ artist, title, year, genres, live, released: new Date(Date.UTC(year, 5, 1)) });
const albums = [
  album('Miles Davis', 'Kind of Blue', 1959, ['jazz', 'modal'], false),
  album('Joni Mitchell', 'Blue', 1971, ['folk'], false),
  album('Earth, Wind & Fire', 'Gratitude', 1975, ['funk', 'r&b'], true),
  album('Miles Davis', 'Running the Voodoo Down', 1970, ['jazz', 'jazz-rock'], true),
];

const repositories = [];
for (const dataStructure of ['JSON', 'HASH']) {
  const repository = new Repository(new Schema(`album${dataStructure}`, fields, { dataStructure }), client);
  await repository.save('0', albums[0]); // before the index exists
  await repository.createIndex();
  for (const [id, entity] of albums.entries()) {
    if (id > 0) await repository.save(`${id}`, entity);
  }
  repositories.push(repository);
}

async function check(repository) {
  const years = async (search) => (await search.sortAscending('year').return.all({ pageSize: 3 })).map((a) => a.year);
  const where = (field) => repository.search().where(field);
  assert.deepEqual(Object.fromEntries(Object.entries(await repository.fetch('2'))), albums[2]);
  assert.deepEqual(await years(repository.search()), [1959, 1970, 1971, 1975]);
  assert.deepEqual(await years(where('artist').equals('Earth, Wind & Fire')), [1975]);
  assert.deepEqual(await years(where('artist').not.equals('Miles Davis')), [1971, 1975]);
  assert.deepEqual(await years(where('title').matches('blue')), [1959, 1971]);
  assert.deepEqual(await years(where('title').matches('run')), [1970]);
  assert.deepEqual(await years(where('title').matches('grat*')), [1975]);
  assert.deepEqual(await years(where('title').matchesExactly('voodoo down')), [1970]);
  assert.deepEqual(await years(where('year').between(1960, 1971)), [1970, 1971]);
  assert.deepEqual(await years(where('genres').containsOneOf('r&b', 'jazz-rock')), [1970, 1975]);
  assert.deepEqual(await years(where('live').true().and('year').gt(1970).or('genres').contains('folk')), [1971, 1975]);
  assert.deepEqual(await years(where('released').before(new Date(Date.UTC(1970, 5, 1)))), [1959]);
  assert.equal(await where('live').false().return.count(), 2);
  assert.equal((await repository.search().return.max('year'))[EntityId], '2');
  assert.deepEqual(await repository.search().sortDescending('title').return.pageOfIds(1, 2), ['0', '2']);
  assert.equal(await repository.searchRaw('@artist:{Miles*} -@year:[1970 +inf]').return.firstId(), '0');
}

for (const repository of repositories) await check(repository);
await failover(client);
for (const repository of repositories) {
  await repository.createIndex();
  await check(repository);
  await repository.save({ ...(await repository.fetch('1')), live: true });
  await repository.remove('2');
  assert.deepEqual((await repository.search().where('live').true().return.allIds()).sort(), ['1', '3']);
  await repository.dropIndex();
  await repository.dropIndex(); // it recognizes the error for a missing index
}
await client.quit();
console.log('ok');
