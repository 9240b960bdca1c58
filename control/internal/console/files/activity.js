// Events and operations, of one cluster or of all.

import { get } from './api.js';
import { h } from './dom.js';
import { ago, badge, bar, card, empty } from './parts.js';

const most = 30;
const tones = { pending: 'info', running: 'info', done: 'good', failed: 'bad' };

export class Activity {
  #query = `?limit=${most}`;
  #events = null;
  #operations = null;
  #newest = null;

  constructor(cluster) {
    if (cluster) this.#query += '&resource=' + encodeURIComponent('clusters/' + cluster);
  }

  // To find one cluster's, the API may have to read all. So it is asked only when something can have changed.
  async load() {
    const newest = (await get('events?limit=1')).items?.[0]?.id;
    if (newest === this.#newest && this.#operations.every(o => o.ended)) return;
    [this.#events, this.#operations] = await Promise.all(['events', 'operations'].map(async kind => (await get(kind + this.#query)).items ?? []));
    this.#newest = newest;
  }

  // draw adds the terms that nodes tell of: no control plane records those of a cluster that it does not run.
  draw(figures) {
    if (!this.#events) return empty('Loading…');
    const terms = figures.flatMap(f => [...f.terms.values()].map(t => ({
      time: t.began, resource: 'clusters/' + f.cluster.name, message: `${t.id} became primary, in epoch ${t.epoch}`,
    })));
    const events = [...this.#events, ...terms].sort((a, b) => Date.parse(b.time) - Date.parse(a.time)).slice(0, most);
    return h('div.halves',
      card('Events', 'newest first', events.length ? h('ol.feed', events.map(event)) : empty('No events yet.')),
      card('Operations', 'requested through the API', this.#operations.length ? h('ol.feed', this.#operations.map(operation)) : empty('No operations yet.')));
  }
}

const event = e => h('li', h('div', h('p', e.type === 'Warning' && [badge('warning', 'warn'), ' '], e.message), h('p.muted', e.resource)), ago(e.time));

const operation = o => h('li',
  h('div',
    h('p', badge(o.state, tones[o.state]), ` ${o.kind} ${o.resource}`),
    h('p.muted', o.error || (!o.ended && o.progress.text) || 'by ' + o.by),
    !o.ended && o.progress.total > 0 && bar(o.progress.done / o.progress.total)),
  ago(o.started));
