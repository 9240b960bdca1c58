// An application with BullMQ.
'use strict';

const { Queue, Worker } = require('bullmq');
const { config, produce, work, done } = require('./produce.js');

const { host, port, username, password } = config;
const connection = { host, port, username, password, maxRetriesPerRequest: null };

const worker = new Worker('jobs', async (job) => {
  if (job.data.kind === 'fails' && job.attemptsMade === 0) throw new Error('the first try');
  await work();
  done(job.data.id);
}, { connection, ...(!config.defaults && { concurrency: 4, stalledInterval: 2000, lockDuration: 2000 }) });
worker.on('error', () => {}); // of connections, which BullMQ makes anew

const queue = new Queue('jobs', { connection });
queue.on('error', () => {});
produce((id, kind) => queue.add('job', { id, kind }, {
  delay: kind === 'later' ? config.later_ms : 0, attempts: 20, backoff: { type: 'fixed', delay: 100 },
}));
