// An application with ioredis: all workers share a client, which has one connection.
'use strict';

const { readFileSync } = require('node:fs');
const Redis = require('ioredis');
const { config, workers } = require('./worker.js');

const { username, password } = config;
const tls = config.ca ? { ca: readFileSync(config.ca) } : undefined;
function connect() {
  const { host, port } = config;
  if (config.cluster_mode) return new Redis.Cluster([{ host, port }], { redisOptions: { username, password, tls } });
  if (!config.sentinels) return new Redis({ host, port, username, password, tls });
  return new Redis({
    sentinels: config.sentinels, name: config.cluster, username, password,
    ...(tls && { tls, sentinelTLS: tls, enableTLSForSentinelMode: true }),
  });
}
const client = connect();
client.on('error', () => {}); // of the connection; commands tell their own

workers((key) => client.incr(key), (key) => client.get(key));
