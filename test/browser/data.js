// The data that the key browser is tested with.
const markup = '<img src=x onerror=alert(1)>';

// Names that a shell, a glob pattern or a URL would misread. Each has a neighbour that a mistake would restore too.
const awkward = [
  { name: Buffer.from('odd:it\'s "$(exit 3)" `x` #&?=/%41 [a]*\\'), neighbour: 'odd:it\'s "$(exit 3)" `x` #&x=/%41 a-\\' },
  { name: Buffer.from('odd:\x00\xff\n"\\*', 'latin1'), neighbour: Buffer.from('odd:\x00\xff\n"\\-', 'latin1') },
];

async function fill(redis) {
  const batch = redis.pipeline()
    .set('user:42:bio', `${markup}\nsecond line`, 'EX', 86400)
    .hset('user:42', 'name', 'Ada', 'plan', 'free', markup, 'x').hset('user:42', 'plan', 'pro').call('HEXPIRE', 'user:42', 7200, 'FIELDS', 1, 'plan')
    .zadd('user:scores', 'inf', 'ada', 7.5, 'grace')
    .xadd('user:events', '1-1', 'kind', 'login').xadd('user:events', '1-2', 'kind', 'order', 'total', '17.90')
    .xgroup('CREATE', 'user:events', 'billing', '0').xreadgroup('GROUP', 'billing', 'worker-1', 'COUNT', 1, 'STREAMS', 'user:events', '>');
  for (let i = 0; i < 130; i++) batch.rpush('user:queue', 'job-' + i);
  for (const [error] of await batch.exec()) if (error) throw error;
  for (const value of ['good', 'bad']) await redis.mset(awkward.flatMap(k => [k.name, value, k.neighbour, value]));
}

module.exports = { awkward, fill, markup };
