// An application with Bull and its default settings. Every second call adds jobs in bulk, which is a
// transaction of scripts.
'use strict';

const Queue = require('bull');
const { config, produce, done, failed } = require('./produce.js');

const { host, port, username, password, db } = config;
const queue = new Queue('jobs', { redis: { host, port, username, password, db } });
queue.on('error', failed);
queue.on('failed', (job, err) => failed(err));
queue.process(async (job) => done(job.data.id));

produce(async (id, kind) => {
  const opts = { delay: kind === 'later' ? config.later_ms : 0 };
  if (id % 2) {
    await queue.add({ id }, opts);
    return [id];
  }
  const ids = [`${id}a`, `${id}b`];
  await queue.addBulk(ids.map((each) => ({ data: { id: each }, opts })));
  return ids;
});
