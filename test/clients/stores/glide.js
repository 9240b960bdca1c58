// Valkey GLIDE's JSON and search commands, in its default protocol.
'use strict';

const assert = require('node:assert/strict');
const { GlideClient, GlideClusterClient, GlideFt, GlideJson } = require('@valkey/valkey-glide');

const url = new URL(process.env.REDIS_URL);
const object = (record) => Object.fromEntries(record.map(({ key, value }) => [key, value]));

async function main() {
  const client = await (process.argv[2] === 'cluster' ? GlideClusterClient : GlideClient).createClient({
    addresses: [{ host: url.hostname, port: Number(url.port) }],
    credentials: { password: decodeURIComponent(url.password) },
    requestTimeout: 60000,
    advancedConfiguration: { connectionTimeout: 60000 },
  });
  await assert.rejects(GlideFt.info(client, 'parts'), /not found/);
  await GlideFt.create(client, 'parts', [
    { type: 'TAG', name: '$.labels', alias: 'labels' },
    { type: 'NUMERIC', name: '$.stock', alias: 'stock' },
    { type: 'VECTOR', name: '$.at', alias: 'at', attributes: { algorithm: 'HNSW', dimensions: 2, distanceMetric: 'L2' } },
  ], { dataType: 'JSON', prefixes: ['part:'] });
  for (let i = 0; i < 10; i++) {
    const part = { labels: i % 2 ? 'steel,odd' : 'steel', stock: i, at: [i, 0], sizes: [1, 2, 3, 4, 5, 6, 7] };
    await GlideJson.set(client, `part:${i}`, '$', JSON.stringify(part));
  }
  assert.deepEqual(await GlideJson.arrtrim(client, 'part:3', '$.sizes', -1, 5), [6]);
  assert.equal(await GlideJson.numincrby(client, 'part:3', '$.stock', 100), '[103]');
  assert.equal(await GlideJson.type(client, 'part:3'), 'object');

  assert.deepEqual(new Set(await GlideFt.list(client)), new Set(['parts'])); // it concatenates the lists of all primaries
  assert.equal((await GlideFt.info(client, 'parts')).num_docs, 10);
  const [count, nearest] = await GlideFt.search(client, 'parts', '@labels:{odd}=>[KNN 2 @at $q]', {
    params: [{ key: 'q', value: Buffer.from(new Float32Array([3.9, 0]).buffer) }],
    returnFields: [{ fieldIdentifier: 'stock' }],
  });
  assert.deepEqual([count, ...nearest.map(({ key, value }) => [key, object(value).stock])], [2, ['part:3', '103'], ['part:5', '5']]);
  const groups = await GlideFt.aggregate(client, 'parts', '@labels:{odd}', {
    loadFields: ['@labels', '@stock'],
    clauses: [{ type: 'GROUPBY', properties: ['@labels'], reducers: [{ function: 'SUM', args: ['@stock'], name: 'total' }] }],
  });
  assert.deepEqual(groups.map(object), [{ labels: 'steel,odd', total: '125' }]);
  await GlideFt.dropindex(client, 'parts');
  client.close();
  process.stdout.write('ok\n');
}

main();
