// The `redoubt dev` that a script runs against.
const assert = require('node:assert/strict');
const { execFile } = require('node:child_process');
const fs = require('node:fs');
const { setTimeout: sleep } = require('node:timers/promises');
const { promisify } = require('node:util');
const Redis = require('ioredis');

const [program, dir] = process.argv.slice(2);
const endpoints = JSON.parse(fs.readFileSync(dir + '/redoubt.json'));
const admin = fs.readFileSync(endpoints.api.token_file, 'utf8').trim();
const patience = 90000;

const cli = (...args) => promisify(execFile)(program, [...args, '--dir', dir]);

// shell runs a command line in which `redoubt` is the program under test. One with --api gets a token, as a user's would.
function shell(line) {
  const access = line.includes(' --api ') ? { REDOUBT_TOKEN: admin, REDOUBT_API_CA: endpoints.api.ca_file } : { REDOUBT_DIR: dir };
  return promisify(execFile)('sh', ['-c', `redoubt() { "$0" "$@"; }; ${line}`, program], { env: { ...process.env, ...access } });
}

async function api(method, path, { body, token = admin, status } = {}) {
  const answer = await fetch(`${endpoints.api.url}/v1/${path}`, {
    method, body: JSON.stringify(body), headers: { Authorization: 'Bearer ' + token, 'Content-Type': 'application/json' },
  });
  const text = await answer.text();
  assert.ok(status ? answer.status === status : answer.ok, `${method} ${path}: ${answer.status} ${text}`);
  return text && JSON.parse(text);
}

// eventually returns what fn does, once it does not throw.
async function eventually(fn) {
  for (const end = Date.now() + patience; ; await sleep(200)) {
    try {
      return await fn();
    } catch (error) {
      if (Date.now() > end) throw error;
    }
  }
}

const connect = (address, options) => new Redis('redis://' + address, { maxRetriesPerRequest: null, ...options }).on('error', () => {});

// load writes and reads until the script ends, one key more than all others.
async function load(redis, hot) {
  for (let i = 0; ; i++) {
    const batch = redis.pipeline().incr(hot).get(hot).get(hot).hset('cart:' + (i % 7), 'item:' + i, 1);
    for (let n = 0; n < 8 + 5 * Math.sin(Date.now() / 4000); n++) batch.set('session:' + ((i * 13 + n) % 3000), 'x'.repeat(200));
    await Promise.all([batch.exec(), sleep(100)]);
  }
}

// plant leaves a large key, and a command with it in the slow log.
const plant = (redis, key) => redis.multi().set(key, 'x'.repeat(200000))
  .config('SET', 'slowlog-log-slower-than', 0).strlen(key).config('SET', 'slowlog-log-slower-than', 1000000).exec();

const run = main => main().then(() => process.exit(0), error => {
  console.error(error);
  process.exit(1);
});

module.exports = { api, cli, connect, dir, endpoints, eventually, load, patience, plant, run, shell, sleep };
