// The key browser: a search, and the key that the address selects (#/cluster/data?db=0&key=name).

import { get } from './api.js';
import { bytesOf, percentDecoded, percentEncoded, shown } from './bytes.js';
import { h } from './dom.js';
import { bytes, exact, plural, ttl } from './format.js';
import { History } from './history.js';
import { card, empty, notice, table } from './parts.js';
import { Query } from './query.js';
import { Value } from './value.js';

const types = ['string', 'hash', 'list', 'set', 'zset', 'stream', 'ReJSON-RL'];
const mostKeys = 2000; // on the page; further results replace the first

export class Data {
  #path;
  #link;
  #asked = { match: '', type: '', db: '0' };
  #search = new Query();
  #selected = null; // {query, value, history}

  constructor(cluster, link) {
    this.#path = 'clusters/' + encodeURIComponent(cluster);
    this.#link = link;
  }

  // open shows the key that a query selects, if any.
  open(query) {
    const [, db, key] = query.match(/^db=(\d+)&key=(.*)$/) ?? [];
    if (!this.#search.result && !this.#search.busy) {
      this.#asked.db = db ?? this.#asked.db;
      this.#find();
    }
    if (query === this.#selected?.query) return;
    this.close();
    if (db == null) return;
    const at = { path: this.#path, db: Number(db), key: percentDecoded(key) };
    this.#selected = { query, value: new Value(at), history: new History(at) };
  }

  close() {
    this.#selected?.history.cancel();
    this.#selected = null;
  }

  // find starts a search, or continues the one that has found earlier.
  #find(earlier) {
    const asked = earlier?.asked ?? { ...this.#asked };
    this.#search.run(async signal => {
      const page = await get(`${this.#path}/keys?${new URLSearchParams({ ...asked, cursor: earlier?.next ?? '' })}`, signal);
      const items = [...(earlier?.items ?? []), ...page.items];
      return { ...page, asked, databases: (earlier ?? page).databases, items: items.slice(-mostKeys), found: (earlier?.found ?? 0) + page.items.length };
    });
  }

  #linkTo(db, key) {
    return `${this.#link}?db=${Number(db)}&key=${percentEncoded(key)}`;
  }

  draw(cluster) {
    const selected = this.#selected;
    return h('div.browser',
      card('Keys', 'every read is audited', this.#form(), this.#results()),
      h('div.stack', selected ? [selected.value.draw(), selected.history.draw(cluster)] : h('div.card', empty('Select a key to see its value and history.'))));
  }

  #form() {
    const asked = this.#asked;
    const oninput = e => (asked[e.target.name] = e.target.value);
    const onsubmit = e => {
      e.preventDefault();
      this.#find();
    };
    return h('form.search', { role: 'search', onsubmit, oninput },
      h('label.pattern', 'Pattern or key name', h('input', { name: 'match', value: asked.match, placeholder: 'user:*', autocomplete: 'off', spellcheck: 'false' })),
      h('label', 'Type', h('select', { name: 'type' }, h('option', { value: '' }, 'any'), types.map(type => h('option', { selected: type === asked.type }, type)))),
      h('label', 'Database', h('input', { name: 'db', type: 'number', min: 0, required: true, value: asked.db })),
      h('button.primary', 'Search'));
  }

  #results() {
    const { result, error, busy } = this.#search;
    if (!result) return error ? notice(error, 'bad') : empty('Searching…');
    const { items, next, found, databases, asked: { db, match } } = result;
    const name = k => {
      if (k.name.omitted) return shown(k.name);
      const href = this.#linkTo(db, bytesOf(k.name));
      return h('a', { href, 'aria-current': href === `${this.#link}?${this.#selected?.query}` && 'true' }, shown(k.name));
    };
    const count = plural(found, 'key') + (next ? ' so far' : '') + (found > items.length ? `, the last ${exact(items.length)} shown` : '');
    return [
      h('p.muted', databases.map(d => `Database ${d.db}: ${plural(d.keys, 'key')}`).join(' · ') || 'The cluster has no keys.'),
      error && notice(error, 'bad'),
      h('div.scroll', { class: busy && 'stale' }, table(items, next ? 'No matches so far.' : 'No key matches.',
        ['Key', 'grow', name], ['Type', '', k => k.type], ['TTL', 'number', k => ttl(k.ttl_ms)], ['Memory', 'number wide', k => k.type && bytes(k.memory)])),
      h('div.row',
        h('span.muted', { role: 'status' }, busy ? 'Searching…' : count),
        next && h('button', { disabled: busy, onclick: () => this.#find(result) }, 'Find more'),
        !found && !next && match && h('a.action', { href: this.#linkTo(db, bytesOf(match)) }, 'Show the history of a deleted key with this name')),
    ];
  }
}
