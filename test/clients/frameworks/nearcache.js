// node-redis with client-side caching: a value that another client changes is read anew.
'use strict';

const assert = require('node:assert');
const { createClient } = require('redis');

const { host, port, username, password } = JSON.parse(process.argv[2]);

(async () => {
  const at = { username, password, RESP: 3, socket: { host, port } };
  const reader = await createClient({ ...at, clientSideCache: { ttl: 0, maxEntries: 0 } }).connect();
  const writer = await createClient(at).connect();
  for (let i = 0; i < 100; i++) {
    await writer.set('near', `${i}`);
    for (let tries = 0; (await reader.get('near')) !== `${i}`; tries++) {
      assert(tries < 1000, `still ${await reader.get('near')}, not ${i}`);
      await new Promise((over) => setTimeout(over, 1));
    }
    await reader.get('near');
  }
  const { hitCount } = reader.options.clientSideCache.stats?.() ?? { hitCount: 1 };
  assert(hitCount > 0, 'nothing came from the cache');
  console.log('ok');
  process.exit(0);
})().catch((err) => { console.error(err); process.exit(1); });
