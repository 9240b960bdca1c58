// What the API tells of keys, by the token's role and scope.
const assert = require('node:assert/strict');
const { api, connect, endpoints, eventually, load, plant, run } = require('./dev');

run(async () => {
  const redis = connect(endpoints.primary, { connectionName: 'secret-client' });
  await plant(redis, 'secret-large');
  load(redis, 'secret-hot');
  const path = 'live/' + endpoints.cluster;
  const as = async body => ({ token: (await api('POST', 'tokens', { body })).token });
  const keys = by => eventually(async () => {
    const text = JSON.stringify(await api('GET', path + '/keys', by));
    for (const found of [/STRLEN/, /"hot":/, /"bytes":2\d{5}/]) assert.match(text, found);
    return text;
  });

  const operator = await as({ role: 'operate', clusters: [endpoints.cluster] });
  await eventually(async () => {
    const named = await keys(operator);
    for (const found of [/"arguments":\["secret-large"/, /"name":"secret-large"/, /secret-hot/, /secret-client/]) assert.match(named, found);
  });

  const reader = await as({ role: 'read' });
  assert.doesNotMatch(await keys(reader), /secret|session|cart|"client"/);
  assert.doesNotMatch(JSON.stringify(await api('GET', path, reader)), /secret/);

  const value = `clusters/${endpoints.cluster}/value?key=secret-large`;
  await api('GET', value, { ...reader, status: 403 });
  const dataReader = await as({ role: 'read-data', clusters: [endpoints.cluster] });
  const { length, items, next } = await api('GET', value, dataReader);
  assert.deepEqual([length, items[0].value.text, next], [200000, 'x'.repeat(16384), 'string:16384']);
  assert.doesNotMatch(await keys(dataReader), /secret/); // the slow log is not audited

  const stranger = await as({ role: 'operate', clusters: ['other'] });
  for (const part of ['', '/keys', '/storage']) await api('GET', path + part, { ...stranger, status: 403 });
  await api('GET', value, { ...stranger, status: 403 });
  assert.deepEqual((await api('GET', 'live', stranger)).items, []);
});
