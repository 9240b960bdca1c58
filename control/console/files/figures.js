// What is known of a cluster, and what follows from it. The past of a node that has died is kept here.

import { get, now } from './api.js';
import { conditionsOf } from './conditions.js';

export const step = 2000;
const colours = 6;
const kept = 15 * 60000;

export class Figures {
  cluster = null;
  nodes = new Map(); // by id: {id, shard, colour, samples by time}
  terms = new Map(); // by shard and epoch
  end; // the time of the newest sample that the nodes have in common: tiles and charts show the same one
  chosen; // the number of the shard whose details are shown
  #since;

  constructor(name, back = kept) {
    this.path = 'live/' + encodeURIComponent(name);
    this.#since = Math.floor(now() - back);
  }

  get sharded() {
    return isSharded(this.cluster);
  }

  async load() {
    this.cluster = await get(`${this.path}?since=${this.#since}`);
    const ends = [];
    for (const { shard, nodes } of this.cluster.shards) {
      for (const { id, report } of nodes) {
        if (!this.nodes.has(id)) this.nodes.set(id, { id, shard, colour: colourOf(this.sharded ? shard : this.nodes.size), samples: new Map() });
        const node = this.nodes.get(id);
        for (const s of report?.samples ?? []) node.samples.set(s.time, (node.last = s));
        for (const t of report?.terms ?? []) this.terms.set(`${shard}/${t.epoch}`, { ...t, shard, id });
        if (node.last) ends.push(node.last.time);
      }
    }
    const heard = nodesOf(this.cluster).filter(answers).map(n => this.nodes.get(n.id).last?.time).filter(Boolean);
    this.end = combined(heard.filter(t => t >= Math.max(...heard) - step), Math.min) ?? Math.floor(now() / step) * step;
    // A node that is silent for a while has its gap filled. One that stays away must not make answers grow.
    if (ends.length) this.#since = Math.max(Math.min(...ends), Math.min(...heard, this.end) - 60000);
    for (const { samples } of this.nodes.values()) {
      for (const time of samples.keys()) if (time < now() - kept - step) samples.delete(time);
    }
  }

  // latest is a node's newest sample, unless that says nothing about the present.
  latest(node) {
    if (!answers(node)) return undefined;
    const { samples, last } = this.nodes.get(node.id);
    return samples.get(this.end) ?? last;
  }

  // current combines a field of the newest samples of some nodes.
  current(field, combine, which = () => true) {
    return combined(nodesOf(this.cluster).filter(which).map(n => this.latest(n)?.[field]), combine);
  }

  // over is a function of time that combines a field of all nodes' samples, or of some.
  over(field, combine, which = () => true) {
    const nodes = [...this.nodes.values()];
    return time => combined(nodes.filter(n => n.samples.has(time) && which(n.samples.get(time), n)).map(n => n.samples.get(time)[field]), combine);
  }

  // byNode is a series of a chart for each node, or in a sharded cluster for each shard. Many shards get one series.
  byNode(value, combine) {
    if (this.sharded) {
      const nodes = [...this.nodes.values()];
      const at = some => time => combined(some.map(n => n.samples.get(time)).filter(Boolean).map(value), combine);
      if (this.cluster.shards.length > colours) return [{ name: 'all shards', colour: 'c4', at: at(nodes) }];
      return this.cluster.shards.map(({ shard }) => ({ name: `shard ${shard}:`, colour: colourOf(shard), at: at(nodes.filter(n => n.shard === shard)) }));
    }
    return [...this.nodes.values()].filter(n => n.samples.size).map(n => ({
      name: n.id, colour: n.colour, at: time => n.samples.get(time) && value(n.samples.get(time)),
    }));
  }
}

const answers = node => node?.report && !node.report.busy;

function combined(values, combine) {
  const known = values.filter(v => v != null);
  return known.length ? combine(...known) : undefined;
}

export const sum = (...values) => values.reduce((a, b) => a + b, 0);
export const nodesOf = cluster => cluster.shards.flatMap(s => s.nodes);
export const colourOf = number => 'c' + (number % colours);
export const isSharded = cluster => Boolean(cluster.shards[0]?.membership);
export const isPrimary = node => node.role === 'primary';

// troubles are what somebody should know first.
export function troubles(cluster) {
  const ofNode = n => [
    n.error, n.role === 'absent' && cluster.status !== 'creating' && 'it is not running, or cannot reach etcd',
    n.report?.busy && 'it is busy with a slow command', n.snapshot_error, ...(n.report?.troubles ?? []),
  ].filter(Boolean).map(text => `${n.id}: ${text}`);
  const outages = [...new Set(cluster.shards.map(s => s.error).filter(Boolean))]
    .map(error => `${error}. Affected shards: ${cluster.shards.filter(s => s.error === error).map(s => s.shard).join(', ')}`);
  const reason = !conditionsOf(cluster.name).some(c => c.message === cluster.reason) && cluster.reason;
  return [cluster.error, reason, cluster.region?.problem && `Mirror: ${cluster.region.problem}`, ...outages, ...nodesOf(cluster).flatMap(ofNode)].filter(Boolean);
}

// health is a word and its tone.
export function health(cluster) {
  const { status = 'available', shards, error } = cluster;
  if (error) return ['unknown', 'bad'];
  if (status === 'create-failed') return [status, 'bad'];
  if (status === 'creating' || status === 'deleting') return [status, 'info'];
  if (shards.some(s => s.error)) return ['etcd unavailable', 'bad'];
  if (shards.some(s => !s.primary && (s.membership?.slots ?? s.shard === 0))) return ['no primary', 'bad'];
  if (conditionsOf(cluster.name).some(c => c.severity === 'critical')) return ['critical', 'bad'];
  if (conditionsOf(cluster.name).length || troubles(cluster).length || nodesOf(cluster).some(n => n.role === 'deposed')) return ['needs attention', 'warn'];
  return [status, status === 'available' ? 'good' : 'info'];
}
