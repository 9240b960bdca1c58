// A key's value, page by page.

import { get } from './api.js';
import { bytesOf, escaped, percentEncoded, readable, shown, textOf } from './bytes.js';
import { h } from './dom.js';
import { bytes, date, exact, plural, span, ttl } from './format.js';
import { badge, empty, facts, notice, table } from './parts.js';
import { Query } from './query.js';

const units = { string: ['byte'], hash: ['field'], list: ['element'], set: ['member'], zset: ['member'], stream: ['entry', 'entries'] };

export class Value {
  #at;
  #page = new Query();

  constructor(at) {
    this.#at = at;
    this.#load(['']);
  }

  // load reads the page of the last cursor. The others lead back.
  #load(cursors) {
    const { path, db, key } = this.#at;
    this.#page.run(async signal => ({
      ...(await get(`${path}/value?db=${db}&key=${percentEncoded(key)}&cursor=${encodeURIComponent(cursors.at(-1))}`, signal)), cursors,
    }));
  }

  draw() {
    const { result: v, error, busy } = this.#page;
    const exists = v && v.type !== 'none';
    return h('section.card', { 'aria-label': 'Value' },
      h('div.row',
        h('div.chips', h('h2', h('code.bytes', readable(this.#at.key))), exists && badge(v.type, 'info'), h('span.muted', 'database ' + this.#at.db)),
        h('button', { disabled: busy, onclick: () => this.#load(['']) }, 'Reload')),
      error && notice(error, 'bad'),
      exists ? this.#content(v, busy) : !error && empty(v ? 'This key does not exist.' : 'Loading…'));
  }

  #content(v, busy) {
    const { cursors, next } = v;
    const isText = v.type === 'string' || v.type === 'ReJSON-RL';
    return [
      facts(['Length', plural(v.length, ...(units[v.type] ?? ['element']))], ['Memory', bytes(v.memory)], ['TTL', ttl(v.ttl_ms)]),
      h('div.scroll', { class: busy && 'stale', tabindex: 0 }, isText ? string(v.items[0]) : table(v.items, 'This page is empty.', ...columns(v))),
      (next || cursors.length > 1) && h('div.row',
        h('span.muted', `Page ${cursors.length}`, isText && `, from byte ${exact(v.items[0].index)}`),
        h('div.chips',
          h('button', { disabled: cursors.length === 1, onclick: () => this.#load(cursors.slice(0, -1)) }, 'Previous'),
          h('button', { disabled: !next, onclick: () => this.#load([...cursors, next]) }, 'Next'))),
      v.type === 'stream' && groups(v),
    ];
  }
}

// Text keeps its lines. Anything else is escaped.
function string(item) {
  if (!item) return empty('This document is too large to show. Read parts of it with JSON.GET.');
  const all = bytesOf(item.value);
  const text = textOf(all);
  return h('pre', text && !/[^\P{Cc}\n]/u.test(text) ? text.split('\n').map(line => h('span.text-line', line)) : `"${escaped(all)}"`);
}

function columns({ type, items }) {
  const index = heading => [heading, 'first muted', i => exact(i.index)];
  const value = heading => [heading, 'grow', i => shown(i.value)];
  const entry = i => [i.fields.map(f => h('p', h('b', shown(f.field)), ' ', shown(f.value))), i.omitted_fields && h('p.muted', `… ${plural(i.omitted_fields, 'more field')}`)];
  return {
    list: [index('Index'), value('Element')],
    set: [value('Member')],
    zset: [index('Rank'), value('Member'), ['Score', 'number', i => i.score]],
    hash: [['Field', 'first field', i => shown(i.field)], value('Value'), ...(items.some(i => i.ttl_ms) ? [['TTL', 'number', i => ttl(i.ttl_ms)]] : [])],
    stream: [['ID', 'first field', i => h('code', { title: timeOfID(i.id) }, i.id)], ['Fields', 'grow', entry]],
  }[type] ?? [];
}

function timeOfID(id) {
  const time = new Date(parseInt(id));
  return !Number.isNaN(time.getTime()) && date(time);
}

function groups({ groups = [], omitted_groups: omitted }) {
  const consumers = ({ consumers = [], consumer_count: all }) => [
    consumers.map(c => h('p.muted', shown(c.name), `: ${exact(c.pending)} pending, idle for ${span(c.idle_ms)}`)),
    all > consumers.length && h('p.muted', `… ${plural(all - consumers.length, 'more consumer')}`),
  ];
  return h('div', { 'aria-label': 'Consumer groups' },
    h('h3', 'Consumer groups'),
    table(groups, 'This stream has no consumer groups.',
      ['Group and consumers', 'grow', g => [h('b', shown(g.name)), consumers(g)]], ['Last delivered', 'wide', g => h('code', g.last_delivered)],
      ['Pending', 'number', g => exact(g.pending)], ['Lag', 'number', g => exact(g.lag)]),
    omitted && h('p.muted', `… ${plural(omitted, 'more group')}`));
}
