// An application with ioredis whose one connection also publishes. Like a web server, it does not wait for replies
// before it sends more: each millisecond one command, of which every hundredth is a PUBLISH.
'use strict';

const { existsSync } = require('node:fs');
const Redis = require('ioredis');

const { host, port, username, password, stop, prefix } = JSON.parse(process.env.JOBS);
const client = new Redis({ host, port, username, password });
client.on('error', () => {}); // a command that fails ends the program
client.on('close', () => console.log('closed connection'));

let commands = 0;
let increments = 0;
const timer = setInterval(async () => {
  const command = ++commands;
  if (command % 100) {
    increments++;
    await client.incr(prefix);
  } else if (existsSync(stop)) {
    clearInterval(timer);
    console.log(`doubled ${(await client.get(prefix)) - increments}\nstopped all`);
  } else {
    await client.publish('news', 'x');
    console.log(`done ${command}`);
  }
}, 1);
