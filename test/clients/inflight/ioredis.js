// ioredis's cluster client with writes, a WATCH and a blocked pop in flight; see sidecar_shards_test.go.
'use strict';

const { setTimeout: pause } = require('node:timers/promises');
const Redis = require('ioredis');
const { config, workers } = require('../worker.js');

const { host, port, username, password } = config;
const connect = () => new Redis.Cluster([{ host, port }], { redisOptions: { username, password } }).on('error', () => {});
const [shared, watching, blocking] = [connect(), connect(), connect()];

async function watch(key) {
  await watching.watch(key);
  const n = Number(await watching.get(key)) + 1;
  await pause(config.pause_ms);
  const results = await watching.multi().set(key, n).exec();
  if (!results) throw new Error('the watch has failed');
  if (results[0][0]) throw results[0][0];
  return n;
}

workers(async (key) => {
  if (key.endsWith(':2')) return watch(key);
  return key.endsWith(':3') ? (await blocking.blpop(key, 0))[1] : shared.incr(key);
});
