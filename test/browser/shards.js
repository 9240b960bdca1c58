// The console on a managed sharded cluster, while shard 0 is replaced by a shard on a second etcd.
const assert = require('node:assert/strict');
const Redis = require('ioredis');
const { api, cli, endpoints, eventually, run, sleep } = require('./dev');
const { button, complaints, linger, look, named, openKey, press, runCopiedCommand, search, see, visit } = require('./page');

let page, redis;

const shardRow = text => see(named('Shards') + ' tbody tr', text);

async function showsEveryKey() {
  await press('5');
  await search('*');
  await see(named('Keys') + ' [role=status]', /^22 keys$/);
  await see(named('Keys'), 'Database 0: 22 keys');
  for (const key of ['foo', 'bar']) { // in slots 12182 and 5061
    await openKey(key);
    await see(named('Value') + ' pre', 'second ' + key);
  }
}

const steps = {
  async 'shards, slots and hot slots'() {
    await page.goto(endpoints.api.url);
    await page.getByLabel('Or load it from a file').setInputFiles(endpoints.api.token_file);
    await page.locator('a.cluster', { hasText: '2 shards' }).click();
    await shardRow(/^0active8,192 0-8191main/);
    await shardRow(/^1active8,192 8192-16383second/);
    await see('.tiles', '22 keys');
    await see(named('Hot slots') + ' tbody tr:first-child', /^121821.*100%$/);
  },

  async 'the data of the shards adds up to that of the cluster'() {
    const sizeIn = text => {
      const [, n, unit] = text.match(/([\d.]+) (B|KiB|MiB)/);
      return n * 1024 ** ['B', 'KiB', 'MiB'].indexOf(unit);
    };
    await eventually(async () => {
      const [first, second] = (await page.locator(named('Shards') + ' tbody td:nth-child(7)').allTextContents()).map(sizeIn);
      const total = sizeIn(await page.locator('.tiles').textContent());
      assert.ok(Math.abs(first + second - total) <= total / 100, `${first} + ${second} is not ${total}`);
    });
  },

  async 'a search index is added up over the shards'() {
    const [node] = redis.nodes('master');
    await node.call('FT.CREATE', '<b>prices</b>', 'SCHEMA', 'n', 'NUMERIC');
    const documents = { '{foo}1': 1, '{bar}1': 2, '{bar}2': 'no number' };
    for (const [key, n] of Object.entries(documents)) await redis.hset(key, 'n', n);
    await see(named('Search indexes') + ' tbody tr', /^<b>prices<\/b>ready21\d+ B$/);
    await look('indexes');
    await node.call('FT.DROPINDEX', '<b>prices</b>');
    for (const key of Object.keys(documents)) await redis.del(key);
    await page.locator(named('Search indexes')).waitFor({ state: 'detached' });
  },

  async 'one shard fails over'() {
    await button('Show shard 1');
    const replica = await page.locator(named('Shard 1') + ' .node:not(.leads)').getAttribute('aria-label');
    await api('POST', 'clusters/shop/failover', { body: { shard: 1 } });
    await see('.node.leads', replica);
    await press('4');
    await see(named('Events'), `${replica} became primary of shard 1`);
  },

  'the key browser covers both shards': showsEveryKey,

  async 'a migration is shown, and its keys stay readable'() {
    await press('1');
    await linger(20);
    await cli('etcd', 'drain', 'main');
    let moving = true;
    const read = async () => {
      for (; moving; await sleep(100)) assert.equal((await api('GET', 'clusters/shop/value?key=bar')).items[0].value.text, 'second bar');
    };
    const watch = async () => {
      await see(named('Resharding'), 'slots from shard 0 to shard 2');
      await look('resharding');
      await shardRow(/^2active8,192 0-8191second/);
      await page.getByLabel('Show shard 0').waitFor({ state: 'detached' });
      moving = false;
    };
    await Promise.all([read(), watch()]);
  },

  'the key browser works without shard 0': showsEveryKey,

  async 'a key is restored from the log of the removed shard'() {
    await see(named('History') + ' li:first-child', /SET bar second bar.*entry 0:\d+/);
    await button('Restore to before');
    assert.match(await runCopiedCommand(), / --at-seq 0:\d+ /);
    assert.equal(await redis.get('bar'), 'first bar');
  },

  async 'storage'() {
    await press('2');
    await button('Show shard 2');
    await see('.tiles', /Recovery window.*since/);
    await look('sharded-storage');
  },

  async 'an unavailable etcd is named'() {
    await press('1');
    process.kill(Number(process.env.ETCD_PID), 'SIGSTOP');
    try {
      await see('.notice', /etcd second is unavailable.*shards: 1, 2/);
      await shardRow(/^2unavailable–second/);
      await look('etcd-down');
    } finally {
      process.kill(Number(process.env.ETCD_PID), 'SIGCONT');
    }
    assert.deepEqual(complaints, []);
  },
};

run(async () => {
  await cli('etcd', 'add', 'second', process.env.ETCD_URL);
  await api('POST', 'clusters', { body: { name: 'shop', node_memory: '128MiB', acl_name: 'open-access', num_shards: 2, num_replicas_per_shard: 1, tls_enabled: false } });
  await eventually(async () => {
    const { status, reason, cluster_endpoint: at } = (await api('GET', 'clusters/shop')).status;
    assert.equal(status, 'available', reason);
    redis = new Redis.Cluster([{ host: at.address, port: at.port }]).on('error', () => {});
  });
  for (let i = 0; i < 20; i++) await redis.set('item:' + i, 'x'.repeat(100 * i));
  for (const version of ['first', 'second']) for (const key of ['foo', 'bar']) await redis.set(key, `${version} ${key}`);
  setInterval(() => redis.get('foo').catch(() => {}), 50);
  await visit(steps, opened => (page = opened));
});
