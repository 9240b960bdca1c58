// What an application in Node.js with a queue does: add jobs until it is told to stop, and write a line
// for each that was taken and each that was done.
'use strict';

const { existsSync } = require('node:fs');
const config = JSON.parse(process.env.JOBS);
const say = (what, id) => process.stdout.write(`\n${what} ${id}\n`);
const failed = (err) => say('error', err.message);
const pause = (ms) => new Promise((over) => setTimeout(over, ms));

// produce adds jobs with add(id, kind); kind is "now", "later" or "fails", which is the first try.
// If add makes several jobs, it returns an array of their ids.
async function produce(add) {
  for (let id = 0; !existsSync(config.stop); id++) {
    while (existsSync(config.hold)) {
      say('stopped', 'holding');
      await pause(config.pause_ms);
    }
    try {
      const added = await add(id, config.kinds[id % config.kinds.length]);
      for (const each of Array.isArray(added) ? added : [id]) say('queued', each);
    } catch (err) {
      failed(err);
    }
    await pause(config.pause_ms);
  }
  say('stopped', 'all');
}

async function work() {
  if (existsSync(config.slow)) await pause(2 * config.pause_ms);
}

module.exports = { config, produce, work, failed, done: (id) => say('done', id) };
