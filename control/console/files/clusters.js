// The first view: all clusters that the token sees. What needs attention comes first.

import { Activity } from './activity.js';
import { getAll } from './api.js';
import { sparkline, timesOf } from './chart.js';
import { conditionNotice, conditionsOf, describe, loadReport, outage, report } from './conditions.js';
import { h, redraw } from './dom.js';
import { Figures, health, isPrimary, isSharded, nodesOf, sum, troubles } from './figures.js';
import { bytes, count, plural, seconds } from './format.js';
import { badge, card, empty, facts, notice, roleTone } from './parts.js';
import { regionBadges } from './region.js';

const range = 2 * 60000;
const urgency = ['bad', 'warn', 'info', 'good'];
const withFigures = 12; // the nodes of further clusters are asked when the filter brings them up

export class Clusters {
  title = 'Clusters';
  #all = null;
  #reported = false; // the nodes have been asked
  #filter = '';
  #figures = new Map();
  #activity = new Activity();

  loads() {
    return { list: () => this.#load(), activity: () => this.#activity.load(), health: loadReport };
  }

  // byUrgency is all clusters, with their nodes' reports where those were asked for.
  #byUrgency() {
    const rank = cluster => urgency.indexOf(health(cluster)[1]);
    return this.#all.map(c => this.#figures.get(c.name)?.cluster ?? c).sort((a, b) => rank(a) - rank(b));
  }

  #matching() {
    return this.#byUrgency().filter(c => c.name.includes(this.#filter));
  }

  async #load() {
    this.#all = await getAll('live');
    const first = this.#matching().slice(0, withFigures);
    this.#figures = new Map(first.map(({ name }) => [name, this.#figures.get(name) ?? new Figures(name, range)]));
    redraw();
    await Promise.all([...this.#figures].map(([name, f]) => f.load().catch(() => this.#figures.delete(name))));
    this.#reported = true;
  }

  draw() {
    if (!this.#all) return null;
    const oninput = e => {
      this.#filter = e.target.value.trim().toLowerCase();
      redraw();
    };
    const cards = this.#matching().map(c => summary(c, this.#figures.get(c.name)));
    return [
      h('div.row', h('h1', 'Clusters'), h('input', { type: 'search', placeholder: 'Filter by name', 'aria-label': 'Filter by name', oninput })),
      h('div.stack', { 'aria-label': 'Installation' }, conditionsOf().map(conditionNotice)),
      this.#all.length > 0 && !outage && overallHealth(this.#byUrgency(), this.#reported && report),
      h('div.clusters', cards.length ? cards : empty(this.#all.length ? 'No cluster matches the filter.' : 'No clusters are visible to this token. Create one with "redoubt cluster create".')),
      this.#activity.draw([...this.#figures.values()]),
    ];
  }
}

const linkTo = cluster => '#/' + encodeURIComponent(cluster.name);

function overallHealth(clusters, reported) {
  const unwell = clusters.filter(c => ['bad', 'warn'].includes(health(c)[1]));
  if (!unwell.length && !reported) return notice('Checking the nodes…', 'info');
  if (!unwell.length) return !conditionsOf().length && h('p.notice.good', { 'aria-label': 'Health' }, `No problems in ${plural(clusters.length, 'cluster')}.`);
  const problem = c => h('li', h('div', h('p', h('a.action', { href: linkTo(c) }, c.name), ' ', badge(...health(c))), conditionsOf(c.name).map(describe), troubles(c).map(text => h('p', text))));
  return card('Health', `problems in ${unwell.length} of ${plural(clusters.length, 'cluster')}`, h('ol.feed', unwell.map(problem)));
}

function summary(cluster, figures) {
  const nodes = nodesOf(cluster);
  return h('a.card.cluster', { href: linkTo(cluster) },
    h('div.row', h('h2', cluster.name), badge(...health(cluster))),
    h('p.muted', `${plural(cluster.shards.length, 'shard')}, ${plural(nodes.length, 'node')} in ${plural(new Set(nodes.map(n => n.zone)).size, 'zone')}`),
    figures?.cluster && [
      sparkline(timesOf(range, figures.end), figures.over('commands', sum)),
      facts(
        ['Commands/s', count(figures.current('commands', sum))], ['Commit p99', seconds(figures.current('commit_p99', Math.max))],
        ['Data', bytes(figures.current('data_bytes', sum, isPrimary))]),
    ],
    h('div.chips', regionBadges(cluster), isSharded(cluster) ? roleCounts(nodes) : nodes.map(n => badge(`${n.zone} · ${n.role}`, roleTone[n.role]))));
}

const roleCounts = nodes => [...new Set(nodes.map(n => n.role))].sort().map(role => badge(`${nodes.filter(n => n.role === role).length} × ${role}`, roleTone[role]));
