// Adds jobs with BullMQ, processes them, and prints what the server has stored of them and the time taken.
// Arguments: host, port, number of jobs.
'use strict';

const { createHash } = require('node:crypto');
const { performance } = require('node:perf_hooks');
const { Queue, Worker } = require('bullmq');

const [host, port, count] = process.argv.slice(-3);
const connection = { host, port: Number(port), maxRetriesPerRequest: null };
const jobs = Number(count);
const concurrency = 50;

function fail(err) {
  console.error(err);
  process.exit(1);
}

async function add(queue) {
  let next = 0;
  await Promise.all(Array.from({ length: concurrency }, async () => {
    while (next < jobs) {
      const n = next++;
      await queue.add('mail', { n, to: `user${n}@example.com` }, { attempts: 3, backoff: { type: 'fixed', delay: 100 } });
    }
  }));
}

async function work() {
  const worker = new Worker('bench', async (job) => ({ sent: job.data.n }), { connection, concurrency });
  worker.on('error', fail).on('failed', (job, err) => fail(err));
  let completed = 0;
  await new Promise((resolve) => worker.on('completed', () => ++completed === jobs && resolve()));
  const finished = performance.now();
  await worker.close();
  return finished;
}

async function main() {
  const queue = new Queue('bench', { connection }).on('error', fail);
  await queue.waitUntilReady();
  const began = performance.now();
  await add(queue);
  const elapsed = (await work()) - began;
  const stored = (await queue.getCompleted()).map((job) => JSON.stringify([job.data, job.returnvalue, job.attemptsMade]));
  if (stored.length !== jobs) throw new Error(`${stored.length} of ${jobs} jobs are completed`);
  console.log(JSON.stringify(await queue.getJobCounts()), createHash('sha256').update(stored.sort().join()).digest('hex'));
  console.log(`elapsed ${elapsed.toFixed(3)}ms`);
  await queue.close();
}

main().catch(fail);
