// An application with Valkey GLIDE in cluster mode: all workers share a client.
'use strict';

const { GlideClusterClient } = require('@valkey/valkey-glide');
const { config, workers } = require('./worker.js');

const { host, port, username, password } = config;
GlideClusterClient.createClient({ addresses: [{ host, port }], credentials: { username, password } })
  .then((client) => workers((key) => client.incr(key), (key) => client.get(key)));
