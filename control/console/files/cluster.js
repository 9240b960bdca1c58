// One cluster, with its tabs. Only what the open tab shows is asked for.

import { Activity } from './activity.js';
import { get } from './api.js';
import { conditionNotice, conditionsOf, loadReport } from './conditions.js';
import { Data } from './data.js';
import { h } from './dom.js';
import { Figures, health, troubles } from './figures.js';
import { keys } from './keys.js';
import { overview } from './overview.js';
import { badge, empty, notice } from './parts.js';
import { regionBadges } from './region.js';
import { storage } from './storage.js';

export const tabs = { overview: 'Overview', storage: 'Storage', keys: 'Hot keys', activity: 'Activity', data: 'Data' };

export class Cluster {
  tab = 'overview';
  #answers = {}; // by tab
  #figures;
  #activity;
  #data; // null: the token's role may not read data

  constructor(name, role) {
    this.title = name;
    this.#figures = new Figures(name);
    this.#activity = new Activity(name);
    this.#data = role === 'read' ? null : new Data(name, this.link('data'));
  }

  // show opens a tab; query is the rest of the address.
  show(tab, query) {
    this.tab = Object.hasOwn(tabs, tab) ? tab : 'overview';
    if (this.tab === 'data') this.#data?.open(query);
    else this.close();
  }

  close() {
    this.#data?.close();
  }

  link(tab) {
    return `#/${encodeURIComponent(this.title)}/${tab}`;
  }

  loads() {
    const { tab } = this;
    const all = { figures: () => this.#figures.load(), health: loadReport };
    if (tab === 'activity') all[tab] = () => this.#activity.load();
    else if (tab === 'keys' || tab === 'storage') all[tab] = async () => (this.#answers[tab] = await get(`${this.#figures.path}/${tab}`));
    return all;
  }

  draw() {
    const { cluster } = this.#figures;
    if (!cluster) return null;
    return [
      h('div',
        h('div.row', h('div.chips', h('h1', cluster.name), h('span', { role: 'status' }, badge(...health(cluster))), regionBadges(cluster)), h('code.muted', cluster.endpoint)),
        h('p.muted', cluster.description)),
      h('nav.tabs', { 'aria-label': 'Views' }, Object.entries(tabs).map(([tab, name]) => h('a', { href: this.link(tab), 'aria-current': tab === this.tab && 'page' }, name))),
      h('div.stack', conditionsOf(cluster.name).map(conditionNotice), troubles(cluster).map(text => notice(text)), cluster.upgrade?.waiting && notice(`Upgrade: ${cluster.upgrade.waiting}`)),
      this.#body(),
    ];
  }

  #body() {
    if (this.tab === 'overview') return overview(this.#figures);
    if (this.tab === 'activity') return this.#activity.draw([this.#figures]);
    if (this.tab === 'data') return this.#data?.draw(this.#figures.cluster) ?? notice('Reading keys and values needs the role read-data. Create such a token with "redoubt token create --role read-data".', 'info');
    const answer = this.#answers[this.tab];
    return answer ? { keys, storage }[this.tab](answer, this.#figures) : empty('Loading…');
  }
}
