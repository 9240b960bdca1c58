// A LangGraph agent that keeps its checkpoints and its vector memory at REDIS_URL. In each turn the model calls a
// tool that stores one fact.
//
//   agent.mjs          starts the conversation, and runs until it is killed or loses its connection
//   agent.mjs TURN     resumes it, expects that nothing before TURN is lost, and recalls every fact
import assert from 'node:assert/strict';
import { AIMessage, HumanMessage } from '@langchain/core/messages';
import { tool } from '@langchain/core/tools';
import { MessagesAnnotation, START, StateGraph } from '@langchain/langgraph';
import { ToolNode, toolsCondition } from '@langchain/langgraph/prebuilt';
import { RedisSaver } from '@langchain/langgraph-checkpoint-redis';
import { RedisStore } from '@langchain/langgraph-checkpoint-redis/store';
import { dims, WordEmbeddings } from './embeddings.mjs';

const reached = process.argv[2] === undefined ? undefined : Number(process.argv[2]);
const lastTurn = reached === undefined ? Infinity : reached + 3;
const memories = ['memories', 'ada'];
const fact = (turn) => `parcel${turn} is on shelf${turn * 7}`;

const checkpointer = await RedisSaver.fromUrl(process.env.REDIS_URL);
const store = await RedisStore.fromConnString(process.env.REDIS_URL, { index: { dims, embed: new WordEmbeddings() } });

const remember = tool(async ({ key, text }, config) => {
  await config.store.put(memories, key, { text });
  return `stored ${key}`;
}, {
  name: 'remember',
  description: 'Stores a fact',
  schema: { type: 'object', properties: { key: { type: 'string' }, text: { type: 'string' } }, required: ['key', 'text'] },
});

const turnsRun = [];

async function model({ messages }, config) {
  const turn = messages.filter((m) => m.type === 'tool').length;
  turnsRun.push(turn);
  console.log(`turn ${turn}`); // the checkpoint with all earlier turns has been acknowledged
  if (turn < lastTurn) {
    const call = { id: `call${turn}`, name: 'remember', args: { key: `fact${turn}`, text: fact(turn) } };
    return { messages: [new AIMessage({ content: '', tool_calls: [call] })] };
  }
  const [nearest] = await config.store.search(memories, { query: messages[0].content, limit: 1 });
  return { messages: [new AIMessage(nearest.value.text)] };
}

const agent = new StateGraph(MessagesAnnotation)
  .addNode('model', model)
  .addNode('tools', new ToolNode([remember], { handleToolErrors: false }))
  .addEdge(START, 'model')
  .addConditionalEdges('model', toolsCondition)
  .addEdge('tools', 'model')
  .compile({ checkpointer, store });

const config = { configurable: { thread_id: 'warehouse-1' }, durability: 'sync', recursionLimit: 1e6 };
const { messages } = await agent.invoke(reached === undefined ? { messages: [new HumanMessage('parcel2 shelf14?')] } : null, config);

assert(turnsRun[0] >= reached, `resumed at turn ${turnsRun[0]}`);
assert.equal(messages.at(-1).content, fact(2));
const turns = [...Array(lastTurn).keys()];
assert.deepEqual(messages.filter((m) => m.type === 'tool').map((m) => m.content), turns.map((turn) => `stored fact${turn}`));
for (const turn of turns) {
  const [nearest] = await store.search(memories, { query: fact(turn), limit: 1 });
  assert.equal(nearest.key, `fact${turn}`);
}
assert.equal((await store.search(memories, { limit: 2 * lastTurn })).length, lastTurn);
const steps = [];
for await (const state of agent.getStateHistory(config, { limit: 10 * lastTurn })) {
  steps.push(state.metadata.step);
}
assert.deepEqual([...new Set(steps)].sort((a, b) => a - b), [...Array(2 * lastTurn + 3).keys()].map((i) => i - 1));
await Promise.all([checkpointer.end(), store.close()]);
console.log('ok');
