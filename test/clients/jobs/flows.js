// An application with BullMQ's flows and its default settings. A flow is added by a transaction of scripts.
'use strict';

const { FlowProducer, Worker } = require('bullmq');
const { config, produce, done, failed } = require('./produce.js');

const { host, port, username, password, db } = config;
const connection = { host, port, username, password, db };

const worker = new Worker('flows', async (job) => done(job.data.id), { connection });
worker.on('error', failed);
worker.on('failed', (job, err) => failed(err));

const flows = new FlowProducer({ connection });
flows.on('error', failed);
const job = (id, more) => ({ name: 'job', queueName: 'flows', data: { id }, ...more });

produce(async (id, kind) => {
  const opts = { delay: kind === 'later' ? config.later_ms : 0 };
  await flows.add(job(id, { children: [job(`${id}a`), job(`${id}b`, { opts })] }));
  return [id, `${id}a`, `${id}b`];
});
