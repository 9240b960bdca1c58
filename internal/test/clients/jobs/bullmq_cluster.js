// An application with BullMQ in cluster mode. The hash tag in the prefix keeps a queue's keys in one slot.
'use strict';

const { Cluster } = require('ioredis');
const { Queue, Worker } = require('bullmq');
const { config, produce, done, failed } = require('./produce.js');

const { host, port, username, password, prefix } = config;
const connect = () => new Cluster([{ host, port }], { redisOptions: { username, password } });

const worker = new Worker('jobs', async (job) => done(job.data.id), { connection: connect(), prefix, concurrency: 4 });
worker.on('error', failed);

const queue = new Queue('jobs', { connection: connect(), prefix });
queue.on('error', failed);
produce((id, kind) => queue.add('job', { id }, { delay: kind === 'later' ? config.later_ms : 0 }));
