// LangGraph's own validation of a checkpointer, for the one that uses Redis.
import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { RedisSaver } from '@langchain/langgraph-checkpoint-redis';
import { validate } from '@langchain/langgraph-checkpoint-validation';

let created = 0;

validate({
  checkpointerName: '@langchain/langgraph-checkpoint-redis',
  // The test's planned failover happens between the 5th and the 25th checkpointer. The last of them waits for it.
  async createCheckpointer() {
    const saver = await RedisSaver.fromUrl(process.env.REDIS_URL);
    if (++created === 5) console.log('ready for the failover');
    while (created === 25 && !existsSync('failed-over')) await sleep(10);
    if (created === 25) console.log('continuing on the next primary');
    return saver;
  },
  async destroyCheckpointer(saver) {
    await saver.client.flushDb();
    await saver.end();
  },
});
