// Events and operations, of one cluster or of all.

import { get, now } from './api.js';
import { h } from './dom.js';
import { ago, badge, bar, card, empty } from './parts.js';

const most = 30;
const mostOfAll = 10; // on the first page, where they must not hide the clusters' health
const warningsFor = 24 * 3600000;
const tones = { pending: 'info', running: 'info', done: 'good', failed: 'bad' };
const newestFirst = (a, b) => Date.parse(b.time) - Date.parse(a.time);

export class Activity {
  #most;
  #query;
  #cluster;
  #events = null;
  #warnings = null;
  #operations = null;
  #newest = null;

  constructor(cluster) {
    this.#cluster = cluster;
    this.#most = cluster ? most : mostOfAll;
    this.#query = `limit=${this.#most}` + (cluster ? '&resource=' + encodeURIComponent('clusters/' + cluster) : '');
  }

  // To find one cluster's, the API may have to read all. So it is asked only when something can have changed.
  async load() {
    const newest = (await get('events?limit=1')).items?.[0]?.id;
    if (newest === this.#newest && this.#operations.every(o => o.ended)) return;
    const lists = ['events?type=Warning&', 'events?', 'operations?'].map(async path => (await get(path + this.#query)).items ?? []);
    const [warnings, events, operations, ofMachines] = await Promise.all([...lists, this.#machineWarnings()]);
    this.#warnings = [...warnings, ...ofMachines].sort(newestFirst);
    [this.#events, this.#operations, this.#newest] = [events, operations, newest];
  }

  // A lost machine explains a cluster's failover, but is no event of that cluster.
  async #machineWarnings() {
    if (!this.#cluster) return [];
    const { items } = await get(`events?type=Warning&limit=${most}`);
    return items?.filter(e => e.resource.startsWith('hosts/')) ?? [];
  }

  // draw adds the terms that nodes tell of: no control plane records those of a cluster that it does not run.
  draw(figures) {
    if (!this.#events) return empty('Loading…');
    const terms = figures.flatMap(f => [...f.terms.values()].map(t => ({
      time: t.began, resource: 'clusters/' + f.cluster.name, message: `${t.id} became primary${f.sharded ? ' of shard ' + t.shard : ''}, in epoch ${t.epoch}`,
    })));
    const warnings = this.#warnings.filter(e => now() - Date.parse(e.time) < warningsFor);
    const routine = this.#events.filter(e => !warnings.some(w => w.id === e.id));
    const events = [...routine, ...terms].sort(newestFirst).slice(0, this.#most);
    return [
      warnings.length > 0 && card('Warnings', 'in the last 24 hours', h('ol.feed', warnings.map(event))),
      h('div.halves',
        card('Events', 'newest first', events.length ? h('ol.feed', events.map(event)) : empty('No events yet.')),
        card('Operations', 'requested through the API', this.#operations.length ? h('ol.feed', this.#operations.map(operation)) : empty('No operations yet.'))),
    ];
  }
}

const event = e => h('li', h('div', h('p', e.type === 'Warning' && [badge('warning', 'warn'), ' '], e.message), h('p.muted', e.resource)), ago(e.time));

const operation = o => h('li',
  h('div',
    h('p', badge(o.state, tones[o.state]), ` ${o.kind} ${o.resource}`),
    h('p.muted', o.error || (!o.ended && o.progress.text) || 'by ' + o.by),
    !o.ended && o.progress.total > 0 && bar(o.progress.done / o.progress.total)),
  ago(o.started));
