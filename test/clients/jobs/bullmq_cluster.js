// An application with BullMQ in cluster mode. The hash tag in the prefix keeps a queue's keys in one slot.
'use strict';

const { Cluster } = require('ioredis');
const { Queue, Worker } = require('bullmq');
const { config, produce, done, failed } = require('./produce.js');

const { host, port, username, password, prefix } = config;

// ioredis gives its first connection one second and then tries again, which a busy machine may need.
const connect = () => new Promise((resolve) => {
  const retrying = () => {};
  const cluster = new Cluster([{ host, port }], { redisOptions: { username, password } });
  cluster.on('error', retrying).once('ready', () => resolve(cluster.off('error', retrying)));
});

Promise.all([connect(), connect()]).then(([forWorker, forQueue]) => {
  const worker = new Worker('jobs', async (job) => done(job.data.id), { connection: forWorker, prefix, concurrency: 4 });
  worker.on('error', failed);

  const queue = new Queue('jobs', { connection: forQueue, prefix });
  queue.on('error', failed);
  produce((id, kind) => queue.add('job', { id }, { delay: kind === 'later' ? config.later_ms : 0 }));
});
