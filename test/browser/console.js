// A visit to the console. The steps run in order, on one page.
/* global document, getComputedStyle */
const assert = require('node:assert/strict');
const fs = require('node:fs');
const { awkward, fill, markup } = require('./data');
const { api, cli, connect, dir, endpoints, eventually, load, plant, run } = require('./dev');
const { button, complaints, linger, look, named, openKey, press, primary, runCopiedCommand, search, see, typeToken, visit } = require('./page');

let page, redis, shop;

const steps = {
  async 'signing in'() {
    await page.goto(endpoints.api.url);
    await typeToken('rdt_wrong');
    await see('[role=alert]', 'does not accept');
    await look('signin');
    await page.getByLabel('Or load it from a file').setInputFiles(endpoints.api.token_file);
    await page.locator(`a[href="#/${endpoints.cluster}"]`).press('Enter');
  },

  async 'keys are shown as text'() {
    await see('.node.leads');
    await press('3');
    await see(named('Slow log'), `STRLEN ${markup}\\u202e`);
    await see(named('Large keys') + ' tbody tr:first-child', markup);
    await see(named('Hot keys') + ' tbody tr:first-child', '<b>visits</b>');
    assert.equal(await page.locator('main img').count(), 0);
    await look('keys');
  },

  async 'the key browser shows each type'() {
    await press('5');
    await search('user:*');
    await see(named('Keys') + ' [role=status]', /^5 keys$/);
    await see(named('Keys') + ' tr', /user:42:biostring2\d h/);
    await openKey('user:42:bio');
    await see(named('Value') + ' .text-line', markup);
    await openKey('user:scores');
    await see(named('Value') + ' tbody', '0grace7.51adainf');
    await openKey('user:events');
    await see(named('Value') + ' tr', '1-2kind ordertotal 17.90');
    await see(named('Consumer groups') + ' tr', /billingworker-1: 1 pending.*1-111$/);
    await look('stream');
    await openKey('user:queue');
    await see(named('Value') + ' tr:last-child', 'job-99');
    await button('Next');
    await see(named('Value') + ' tr:last-child', 'job-129');
    await see(named('History') + ' li:first-child', 'job-129');
    await button('Older');
    await see(named('History') + ' li:first-child', 'job-104');
    await look('list');
    await openKey('user:42');
    await see(named('Value') + ' tr', /planpro1 h/);
    await see(named('History') + ' li', /HSET user:42 plan pro.*by default \(loader\) from 127\.0\.0\.1/);
    await button('Restore to before');
    await see(named('Restore command'), /^redoubt restore --db 0 --match user:42 --at-seq \d+( --at-units \d+)? --exact$/);
    assert.equal(await page.locator('main img').count(), 0);
    await look('data');
    await page.locator(named('History') + ' li', { hasText: 'plan pro' }).getByRole('button', { name: 'before' }).click();
    await runCopiedCommand();
    assert.equal(await redis.hget('user:42', 'plan'), 'free'); // the pipeline's changes share a log entry
  },

  async 'a JSON document is shown as text'() {
    await redis.call('JSON.SET', 'doc:small', '$', JSON.stringify({ note: markup, tags: ['a'] }));
    await redis.call('JSON.SET', 'doc:large', '$', JSON.stringify(['x'.repeat(5 << 20)]));
    await search('doc:*');
    await see(named('Keys') + ' tr', 'doc:smallReJSON-RL');
    await openKey('doc:small');
    await see(named('Value') + ' .text-line', `"note": ${JSON.stringify(markup)},`);
    assert.equal(await page.locator('main img').count(), 0);
    await look('document');
    await openKey('doc:large');
    await see(named('Value'), 'too large to show');
    await redis.del('doc:large');
  },

  async 'a deleted key has a history'() {
    await redis.del('user:scores');
    await search('user:scores');
    await page.getByRole('link', { name: 'history of a deleted key' }).click();
    await see(named('Value'), 'does not exist');
    await see(named('History') + ' li:first-child', 'DEL user:scores');
  },

  async 'the restore command selects one key'() {
    await search('odd:*');
    for (const link of [awkward[0].name.toString(), '"odd:\\x00\\xff\\x0a\\"\\\\*"']) {
      await openKey(link);
      await see(named('Value') + ' h2', link);
      await see(named('Value') + ' pre', 'bad');
      await button('Restore to before');
      await runCopiedCommand();
    }
    for (const { name, neighbour } of awkward) assert.deepEqual(await redis.mget(name, neighbour), ['good', 'bad']);
    await look('binary');
  },

  async 'storage'() {
    await linger(20);
    await cli('snapshot', 'create', '--name', 'before-the-sale');
    await linger(30);
    await press('2');
    await see(named('Snapshots'), 'before-the-sale');
    await see(named('Point-in-time recovery'));
    await see('.tiles', /Recovery window\d+ (s|min)/);
    await see('.tiles', /Sealed\d+ \w+ ago/);
    await look('storage');
  },

  async "a planned failover of dev's own cluster"() {
    await press('1');
    const before = await primary();
    await cli('failover', '--timeout', '90s');
    await see(named(before), 'replica');
    const after = await primary();
    await see(named('Shard 0'), `${after} has been primary since 2`);
    await see('.tiles', /Hit rate100%0 evictions/);
    await see(named('Commands by name') + ' tbody tr:first-child', /^SET/);
    await look('dev');
    await press('4');
    await see(named('Events'), `${after} became primary`);
  },

  async 'the primary of a cluster with TLS is killed'() {
    await press('c');
    await see(named('Operations'), 'done create clusters/shop');
    await see('a[href="#/shop"]', /3 nodes in 3 zones.*Commit p99\d/);
    await see(named('Health'), 'No problems in 2 clusters');
    await look('clusters');
    await page.click('a[href="#/shop"]');
    await see('main', markup);
    await page.getByRole('button', { name: '1 min' }).click();
    const before = await primary();
    const file = ['a', 'b', 'c'].map(zone => `${dir}/hosts/${zone}/nodes/${before}/pid`).find(fs.existsSync);
    const { pid } = JSON.parse(fs.readFileSync(file));
    process.kill(pid, 'SIGSTOP'); // first, or its agent would have it back before the page has looked
    try {
      await press('c');
      await see(named('Health') + ' li', before);
      await see('.clusters > :first-child', 'shop');
      await look('unhealthy');
      await page.click('.cluster[href="#/shop"]');
      await see(`.node.leads:not(${named(before)})`, /Primary for\d/);
      await look('failover');
    } finally {
      try {
        process.kill(pid, 'SIGKILL');
      } catch {
        // its agent may have done so
      }
    }
    await see(`.node.leads:not(${named(before)})`, /Commands\/s[1-9]/);
    await linger(20);
    await look('overview');
    await press('4');
    await see(named('Events'), 'became primary');
    await look('activity');
  },

  async 'a key of a managed cluster is restored with a token'() {
    await shop.set(awkward[1].name, 'good');
    await shop.set(awkward[1].name, 'bad');
    await press('5');
    await search('odd:*');
    await see(named('Keys') + ' [role=status]', /^1 key$/); // until then, the page lists all keys
    await page.click(named('Keys') + ' td a');
    await button('Restore to before');
    assert.ok((await runCopiedCommand()).startsWith(`redoubt restore --api ${endpoints.api.url} --cluster shop `));
    assert.equal(await shop.get(awkward[1].name), 'good');
    await page.locator(named('History')).getByRole('button', { name: 'Reload' }).click();
    await see(named('History') + ' li:first-child', 'by (token:');
    await look('restored');
  },

  async 'the keyboard'() {
    await press('1');
    const chart = page.getByRole('slider', { name: 'Commands' });
    await chart.press('End');
    await eventually(async () => {
      await press('ArrowLeft');
      assert.match(await chart.getAttribute('aria-valuetext'), /shop-\S+ [1-9]/);
    });
    const background = () => page.evaluate(() => getComputedStyle(document.body).backgroundColor);
    const light = await background();
    for (const key of 'ttp') await press(key);
    assert.notEqual(await background(), light);
    await see('header', 'paused');
    for (const key of 'tp') await press(key);
    assert.ok(await chart.evaluate(e => e === document.activeElement), 'the focus was lost');
  },

  async 'the network goes and comes'() {
    await page.context().setOffline(true);
    await see('[role=alert]', 'is not responding');
    await page.context().setOffline(false);
    await see('header .good', 'live');
  },

  async 'a reader of one cluster, until it is revoked'() {
    const { id, token } = await api('POST', 'tokens', { body: { role: 'read', clusters: [endpoints.cluster] } });
    await page.getByRole('button', { name: 'Sign out' }).click();
    await typeToken(token);
    await see('[role=alert]', 'scope');
    assert.equal(await page.locator('.node').count(), 0);
    await page.goto(`${endpoints.api.url}/console/#/${endpoints.cluster}/keys`);
    await see(named('Slow log'), 'STRLEN');
    assert.doesNotMatch(await page.innerText('main'), /onerror|visits/);
    await press('5');
    await see('.notice', 'needs the role read-data');
    await api('DELETE', 'tokens/' + id);
    await see('[role=alert]', 'revoked');
    assert.equal(await page.evaluate(() => sessionStorage.length), 0);
  },

  async 'the policy holds'() {
    assert.deepEqual(complaints, []);
    await assert.rejects(page.evaluate(() => (document.body.innerHTML = '<b>')), /TrustedHTML/);
  },
};

async function startShop() {
  await api('POST', 'clusters', { body: { name: 'shop', description: 'Carts and sessions ' + markup, node_memory: '256MiB', acl_name: 'open-access', num_replicas_per_shard: 2 } });
  await eventually(async () => {
    const { status, cluster_endpoint: at, ca_certificate: ca } = (await api('GET', 'clusters/shop')).status;
    assert.equal(status, 'available');
    shop = connect(`${at.address}:${at.port}`, { tls: { ca } });
    load(shop, 'orders');
  });
}

run(async () => {
  redis = connect(endpoints.primary, { connectionName: 'loader' });
  await fill(redis);
  await plant(redis, markup + '\u202e' + 'long'.repeat(50));
  load(redis, '<b>visits</b>');
  await api('GET', `live/${endpoints.cluster}/keys`); // so that nodes count while the browser starts
  await visit(steps, opened => (page = opened), startShop);
});
