// The console of one of two paired regions, through a switchover and the end of the pair.
const assert = require('node:assert/strict');
const { cli, endpoints, eventually, run } = require('./dev');
const { complaints, look, named, press, see, visit } = require('./page');

let page;

const badges = pattern => eventually(async () => assert.match((await page.locator('.chips:has(h1) .badge').allTextContents()).join(' | '), pattern));

// report replaces the region and the upgrade in the API's replies, for states that are brief or take long to reach.
const report = (region, upgrade) => page.route(/\/v1\/live(\/[^/?]+)?(\?|$)/, async route => {
  const json = await (await route.fetch()).json();
  for (const cluster of json.items ?? [json]) Object.assign(cluster, { region, upgrade });
  await route.fulfill({ json });
});

const steps = {
  async 'the primary region'() {
    await page.goto(`${endpoints.api.url}/console/#/${endpoints.cluster}`);
    await page.getByLabel('Or load it from a file').setInputFiles(endpoints.api.token_file);
    await badges(/^available \| primary region \| mirror lag \d\.\d s$/);
    await look('primary-region');
  },

  async 'it becomes the standby'() {
    await cli('switchover');
    await badges(/^available \| standby region \| mirror lag \d\.\d s$/);
    await look('standby-region');
  },

  async 'it leaves the pair'() {
    await cli('standby', 'detach');
    await badges(/ \| standby region \| detached/);
  },

  async 'a switchover waits for a failing mirror'() {
    await report({ role: 'primary', generation: 3, phase: 'requested', lag_seconds: 4000, problem: '<b>access denied</b>' }, { waiting: 'level 12 waits' });
    await badges(/^needs attention \| primary region \| switching over \| mirror lag 1 h 6 min$/);
    await see('.notice', 'Mirror: <b>access denied</b>');
    await see('.notice', 'Upgrade: level 12 waits');
    await press('c');
    await see('.cluster .badge.warn', 'mirror lag 1 h 6 min');
    await see(named('Health'), 'access denied');
    await look('mirror-problem');
    await page.unrouteAll({ behavior: 'ignoreErrors' });
    assert.deepEqual(complaints, []);
  },
};

run(() => visit(steps, opened => (page = opened)));
