// A cluster's nodes by zone, and its figures over time.

import { chart, timesOf } from './chart.js';
import { commandsByName } from './commands.js';
import { clientLimit, connection } from './connection.js';
import { h, redraw } from './dom.js';
import { isPrimary, sum } from './figures.js';
import { bytes, count, date, percent, plural, seconds } from './format.js';
import { searchIndexes } from './indexes.js';
import { badge, bar, card, empty, facts, roleTone, since, tiles } from './parts.js';
import { chosenShards, hotSlots, migrations, shardTable } from './shards.js';

let minutes = 5;

// axis is what all charts of a cluster share.
export const axis = figures => ({ times: timesOf(minutes * 60000, figures.end), marks: [...figures.terms.values()].map(t => Date.parse(t.began)) });

export function overview(f) {
  const choose = m => () => {
    minutes = m;
    redraw();
  };
  const shared = axis(f);
  return [
    tiles(
      ['Commands/s', count(f.current('commands', sum)), `${count(f.current('errors', sum))} errors/s`],
      ['Hit rate', percent(hitRate(f.current('hits', sum), f.current('misses', sum))), `${count(f.current('evicted', sum))} evictions/s`],
      ['Commit latency, p99', seconds(f.current('commit_p99', Math.max)), `median ${seconds(f.current('commit_p50', Math.max))}`],
      ['Data', bytes(f.current('data_bytes', sum, isPrimary)), plural(f.current('keys', sum, isPrimary), 'key')],
      ['Clients', count(f.current('clients', sum)), clientLimit(f.cluster)]),
    connection(f.cluster),
    h('div.stack', migrations(f.cluster)),
    f.sharded && shardTable(f),
    chosenShards(f).map(s => shard(f, s)),
    f.sharded && hotSlots(f.cluster),
    searchIndexes(f.cluster),
    h('div.row',
      h('div', h('h2', 'Metrics'), h('p.muted', 'A dashed line marks a new primary.')),
      h('div.chips', { role: 'group', 'aria-label': 'Range' }, [1, 5, 15].map(m => h('button', { 'aria-pressed': String(m === minutes), onclick: choose(m) }, `${m} min`)))),
    h('div.charts', charts(f).map(c => chart({ ...c, ...shared }))),
    commandsByName(f, shared.times, `${minutes} min`),
  ];
}

const hitRate = (hits, misses) => (hits + misses > 0 ? hits / (hits + misses) : undefined);

function charts(f) {
  const [hits, misses] = [f.over('hits', sum), f.over('misses', sum)];
  const pair = (combine, fields) => Object.entries(fields).map(([name, field], i) => ({ name, colour: ['c4', 'c5'][i], at: f.over(field, combine) }));
  return [
    { title: 'Commands', note: 'per second', format: count, series: f.byNode(s => s.commands, sum) },
    { title: 'Commit latency', note: 'until etcd commits a log entry', format: seconds, least: 1e-3, series: pair(Math.max, { p99: 'commit_p99', median: 'commit_p50' }) },
    { title: 'Command latency', note: 'excluding the commit', format: seconds, least: 1e-5, series: pair(Math.max, { p99: 'command_p99', median: 'command_p50' }) },
    { title: 'Replica lag', note: 'log entries not yet applied', format: count, series: f.byNode(s => (s.primary ? null : s.lag), Math.max) },
    { title: 'Hit rate', note: 'reads that found their key', format: percent, least: 1, series: [{ name: 'all nodes', colour: 'c4', at: t => hitRate(hits(t), misses(t)) }] },
    { title: 'Evictions and expiries', note: 'keys per second', format: count, series: pair(sum, { evicted: 'evicted', expired: 'expired' }) },
    { title: 'Clients', note: 'connected', format: count, series: f.byNode(s => s.clients, sum) },
    { title: 'Network', note: 'per second', format: bytes, series: pair(sum, { in: 'bytes_in', out: 'bytes_out' }) },
    { title: 'Data', note: 'in memory', format: bytes, series: [{ name: 'keys and values', colour: 'c4', at: f.over('data_bytes', sum, s => s.primary) }] },
  ];
}

function shard(f, s) {
  const began = f.terms.get(`${s.shard}/${s.epoch}`)?.began;
  const lead = s.primary ? `${s.primary} ${began ? 'has been' : 'is'} primary${began ? ' since ' + date(began) : ''}, epoch ${s.epoch}` : 'No primary';
  const zones = [...new Set(s.nodes.map(n => n.zone))].sort();
  return card(`Shard ${s.shard}`, !s.error && lead, h('div.zones',
    !zones.length && empty(s.error ?? 'No nodes are running.'),
    zones.map(zone => h('div.zone',
      h('h3.muted', zone ? 'Zone ' + zone : 'No zone'),
      h('div.nodes', s.nodes.filter(n => n.zone === zone).map(n => node(f, s, n, began)))))));
}

function node(f, s, n, began) {
  const latest = f.latest(n);
  const limit = n.report?.max_memory;
  const behind = n.report ? plural(Math.max(0, s.tail - n.report.applied), 'entry', 'entries') : '–';
  return h('article.node', { class: isPrimary(n) && 'leads', 'aria-label': n.id },
    h('div.row',
      h('h4', h('i.dot', { class: f.nodes.get(n.id).colour }), n.id),
      h('div.chips', n.error && badge('no metrics', 'warn'), n.snapshotting && badge('snapshotting'), badge(n.role, roleTone[n.role]))),
    h('p.muted', [n.address, n.version].filter(Boolean).join(' · ')),
    facts(isPrimary(n) ? ['Primary for', since(began)] : ['Lag', behind], ['Commands/s', count(latest?.commands)], ['Uptime', since(n.started)]),
    latest && limit > 0 && h('div', bar(latest.data_bytes / limit), h('p.muted', `${bytes(latest.data_bytes)} of ${bytes(limit)}`)));
}
