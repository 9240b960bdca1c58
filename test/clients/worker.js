// What the workers of an application in Node.js do: count at a key, read it, write a line of JSON
// for each answer and each error.
'use strict';

const config = JSON.parse(process.argv[2]);
const pause = () => new Promise((done) => setTimeout(done, config.pause_ms));

async function work(worker, count, read) {
  const key = `${config.key}:${worker}`;
  for (let i = 0; ; i++) {
    const reads = read && i % 2;
    const said = { worker, op: reads ? 'read' : 'count' };
    try {
      said.value = Number(await (reads ? read(key) : count(key)));
    } catch (err) {
      said.error = `${err.name}: ${err.message}`;
    }
    said.at = performance.timeOrigin + performance.now();
    process.stdout.write(JSON.stringify(said) + '\n');
    await pause();
  }
}

exports.config = config;
exports.workers = (count, read) => {
  for (let i = 0; i < config.workers; i++) work(i, count, read);
};
