// The console of three servers, while voters stop and return.
const assert = require('node:assert/strict');
const fs = require('node:fs');
const { api, endpoints, run } = require('./dev');
const { complaints, look, named, press, see, visit } = require('./page');

let page;

const signal = (name, machine = 'c') => process.env['PIDS_' + machine].split(' ').forEach(pid => process.kill(Number(pid), name));
const openMachines = () => page.getByRole('link', { name: 'Machines' }).click();

// The age stands apart from the text, and the link opens the condition's own runbook.
async function checkCondition(condition) {
  const gap = await condition.evaluate(c => c.querySelector('time').getBoundingClientRect().left - c.firstChild.getBoundingClientRect().right);
  assert.ok(gap > 0, 'the age is inside the text');
  const [runbook] = await Promise.all([page.waitForEvent('popup'), condition.getByRole('link', { name: 'Runbook' }).click()]);
  assert.match(await runbook.innerText(':target li:first-child'), /On SERVER, run systemctl start redoubt-server/);
  await runbook.close();
}

// Every view says what is wrong, and so does a page that is opened during the outage.
async function loseQuorum() {
  signal('SIGSTOP', 'b');
  await see(named('Outage'), /NoQuorum.*reaches no quorum of etcd/);
  await see('main', 'voter c does not answer');
  await see(named('Outage'), /MachineDown voter b does not answer/);
  await openMachines();
  await see(named('Machine b'), 'Statusdown');
  assert.doesNotMatch(await page.innerText('main'), /No problems|server remove/);
  await look('no-quorum');
  await page.reload();
  await see(named('Outage'), /NoQuorum.*voter b does not answer/);
}

const steps = {
  async 'all machines are ready'() {
    await page.goto(`${endpoints.api.url}/console/`);
    await page.getByLabel('Or load it from a file').setInputFiles(endpoints.api.token_file);
    await openMachines();
    for (const name of 'abc') await see(named('Machine ' + name), /RolevoterStatusready.* of .* free/);
    await look('machines');
  },

  async 'the overview says how to connect'() {
    await press('c');
    await page.click('.cluster[href="#/shop"]');
    const { cluster_endpoint: at, ca_certificate: ca } = (await api('GET', 'clusters/shop')).status;
    await see(named('Connection'), `rediss://${at.address}:${at.port}`);
    await see('.tiles', /limit \S+ per node/);
    const [download] = await Promise.all([page.waitForEvent('download'), page.getByRole('link', { name: 'shop-ca.pem' }).click()]);
    assert.equal(fs.readFileSync(await download.path(), 'utf8'), ca);
    await look('connection');
    await openMachines();
  },

  async 'a voter stops'() {
    signal('SIGSTOP');
    try {
      await see(named('Machine c'), /^cwarning.*Statusdown/);
      await see(named('Health'), /MachineDown voter c does not answer.*redoubt server remove c/);
      await look('voter-down');
      await checkCondition(page.locator(named('Health') + ' .condition', { hasText: 'voter c does not answer' }));
      await press('c');
      await see(named('Installation'), 'voter c does not answer');
      await see('.cluster', /shop.*Commands\/s/);
      assert.doesNotMatch(await page.innerText('main'), /No problems/);
      await see('.feed li', /voter c does not answer.*hosts\/c/);
      await page.click('.cluster[href="#/shop"]');
      await page.getByRole('link', { name: 'Activity' }).click();
      await see('.feed li', /voter c does not answer.*hosts\/c/);
      await loseQuorum();
    } finally {
      signal('SIGCONT');
      signal('SIGCONT', 'b');
    }
  },

  async 'they return'() {
    await openMachines();
    await see(named('Machine c'), 'Statusready');
    await page.getByText('voter c does not answer').waitFor({ state: 'detached' });
    await press('c');
    await see('.feed li', 'server a reached no quorum of etcd');
    await see('.feed li', 'server c answers again');
    assert.deepEqual(complaints, []);
  },
};

run(() => visit(steps, opened => (page = opened)));
