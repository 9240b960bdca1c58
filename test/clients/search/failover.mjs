// What the programs share that keep running while the test kills the primary.
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { createClient } from 'redis';

export function connect() {
  return createClient({ url: process.env.REDIS_URL }).on('error', () => {}).connect();
}

// Asks the test to kill the primary, and returns when the client has reached the next one.
export async function failover(client) {
  const keepAlive = setInterval(() => {}, 1000);
  const done = once(process, 'SIGUSR2');
  console.log('ready for the failover');
  await done;
  clearInterval(keepAlive);
  while (!(await client.dbSize().then(() => true, () => false))) {
    await sleep(10);
  }
}
