// Two Socket.IO servers with the Redis adapter: what one sends to a room reaches clients of the other.
'use strict';

const assert = require('node:assert');
const { createServer } = require('node:http');
const Redis = require('ioredis');
const { Server } = require('socket.io');
const { io } = require('socket.io-client');
const { createAdapter } = require('@socket.io/redis-adapter');

const { host, port, username, password } = JSON.parse(process.argv[2]);

async function serve() {
  const http = createServer();
  const at = { host, port, username, password };
  const server = new Server(http, { adapter: createAdapter(new Redis(at), new Redis(at)) });
  server.on('connection', (socket) => socket.on('join', async (room, joined) => { await socket.join(room); joined(); }));
  await new Promise((listening) => http.listen(0, '127.0.0.1', listening));
  const client = io(`http://127.0.0.1:${http.address().port}`, { transports: ['websocket'] });
  await new Promise((connected) => client.on('connect', connected));
  return { server, client };
}

(async () => {
  const [a, b] = [await serve(), await serve()];
  await b.client.emitWithAck('join', 'news');
  // The adapter does not tell when it has subscribed.
  const first = new Promise((hear) => b.client.once('begin', hear));
  const asking = setInterval(() => a.server.to('news').emit('begin'), 10);
  await first;
  clearInterval(asking);
  const heard = [];
  const all = new Promise((over) => b.client.on('headline', (i) => { if (heard.push(i) === 100) over(); }));
  for (let i = 0; i < 100; i++) a.server.to('news').emit('headline', i);
  await all;
  assert.deepStrictEqual(heard, [...Array(100).keys()]);
  assert.strictEqual((await a.server.in('news').fetchSockets()).length, 1); // asks the other server
  console.log('ok');
  process.exit(0);
})().catch((err) => { console.error(err); process.exit(1); });
