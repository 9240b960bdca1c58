// The console of three servers, while a voter stops and returns.
const assert = require('node:assert/strict');
const { endpoints, run } = require('./dev');
const { complaints, look, named, press, see, visit } = require('./page');

let page;

const signal = name => process.env.VOTER_PIDS.split(' ').forEach(pid => process.kill(Number(pid), name));
const openMachines = () => page.getByRole('link', { name: 'Machines' }).click();

const steps = {
  async 'all machines are ready'() {
    await page.goto(`${endpoints.api.url}/console/`);
    await page.getByLabel('Or load it from a file').setInputFiles(endpoints.api.token_file);
    await openMachines();
    for (const name of 'abc') await see(named('Machine ' + name), /RolevoterStatusready.* of .* free/);
    await look('machines');
  },

  async 'a voter stops'() {
    signal('SIGSTOP');
    try {
      await see(named('Machine c'), /^cwarning.*Statusdown/);
      await see(named('Health'), /MachineDown voter c does not answer.*redoubt server remove c/);
      await look('voter-down');
      await press('c');
      await see(named('Installation'), 'voter c does not answer');
      await see('.cluster', /shop.*Commands\/s/);
      assert.doesNotMatch(await page.innerText('main'), /No problems/);
    } finally {
      signal('SIGCONT');
    }
  },

  async 'it returns'() {
    await openMachines();
    await see(named('Machine c'), 'Statusready');
    await page.getByText('voter c does not answer').waitFor({ state: 'detached' });
    assert.deepEqual(complaints, []);
  },
};

run(() => visit(steps, opened => (page = opened)));
