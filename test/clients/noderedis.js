// An application with node-redis: all workers share a client, which has one connection.
'use strict';

const { readFileSync } = require('node:fs');
const { createClient, createCluster, createSentinel } = require('redis');
const { config, workers } = require('./worker.js');

const { username, password } = config;
const tls = config.ca ? { tls: true, ca: readFileSync(config.ca) } : {};
function create() {
  const { host, port } = config;
  if (config.cluster_mode) return createCluster({ rootNodes: [{ socket: { host, port } }], defaults: { username, password } });
  if (!config.sentinels) return createClient({ username, password, socket: { host, port, ...tls } });
  return createSentinel({
    name: config.cluster, sentinelRootNodes: config.sentinels,
    nodeClientOptions: { username, password, socket: tls }, sentinelClientOptions: { socket: tls },
  });
}
const client = create();
client.on('error', () => {}); // of the connection; commands tell their own

client.connect().then(() => workers((key) => client.incr(key), (key) => client.get(key)));
