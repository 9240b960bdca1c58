// The commands that a cluster has run, by name.

import { h } from './dom.js';
import { count, percent } from './format.js';
import { bar, card, table } from './parts.js';

const most = 12;

// commandsByName averages the rates of all nodes over the sampled times.
export function commandsByName(figures, times, range) {
  const sums = new Map();
  const sampled = new Set();
  let total = 0;
  for (const { samples } of figures.nodes.values()) {
    for (const sample of times.map(t => samples.get(t)).filter(s => s?.hits != null)) {
      sampled.add(sample.time);
      total += sample.commands;
      for (const [name, rate] of Object.entries(sample.by_command ?? {})) sums.set(name, (sums.get(name) ?? 0) + rate);
    }
  }
  const rows = [...sums].sort((a, b) => b[1] - a[1]).slice(0, most);
  return card('Commands by name', 'average over the last ' + range, table(rows, 'No commands in this range.',
    ['Command', 'first', ([name]) => h('code', name.toUpperCase().replace('|', ' '))], ['', 'grow', ([, sum]) => bar(sum / rows[0][1])],
    ['Per second', 'number', ([, sum]) => count(sum / sampled.size)], ['Share', 'number', ([, sum]) => percent(Math.min(1, sum / total))]));
}
