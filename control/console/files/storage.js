// Where a cluster's data is: snapshots, segments and the head, and how far back that lets one go.

import { now } from './api.js';
import { chart } from './chart.js';
import { h } from './dom.js';
import { isPrimary } from './figures.js';
import { bytes, clock, date, exact, plural } from './format.js';
import { axis } from './overview.js';
import { ago, badge, card, empty, notice, since, table, tiles } from './parts.js';
import { chosenShards, shardButton } from './shards.js';

export function storage({ snapshots = [], logs = [], error }, f) {
  const usable = snapshots.filter(s => !s.error);
  return [
    h('div.stack', error && notice('Object storage cannot be read: ' + error, 'bad')),
    f.sharded && h('div.chips', { role: 'group', 'aria-label': 'Shard' }, h('h2', 'Shard'), f.cluster.shards.map(s => shardButton(f, s))),
    chosenShards(f).map(s => (s.error ? empty(s.error) : shard(f, s, logs.find(l => l.shard === s.shard), usable))),
    card('Snapshots', 'newest first', table(snapshots, error ? 'Unknown.' : 'No snapshots yet. Create one with "redoubt snapshot create".',
      ['Name', 'grow', s => [h('code', s.name), s.error && h('p', badge('unusable', 'bad'), ' ', s.error)]],
      ['Source', 'wide', s => s.source], ['Taken', '', s => ago(s.time)],
      ['Keys', 'number wide', s => exact(s.keys)], ['Size', 'number', s => bytes(s.bytes)])),
  ];
}

function shard(f, s, log, snapshots) {
  const primary = s.nodes.find(isPrimary);
  // Rounded up, so that the second which is shown can be restored.
  const from = log?.restorable_from && new Date(Math.ceil(Date.parse(log.restorable_from) / 1000) * 1000).toISOString();
  const none = log && !f.cluster.shards.some(other => other.error) ? 'none yet' : 'unknown';
  const head = [{ name: 'in etcd', colour: 'c4', at: f.over('head_bytes', Math.max, (sample, n) => sample.primary && n.shard === s.shard) }];
  return [
    chosenShards(f).length > 1 && h('h2', `Shard ${s.shard}`),
    tiles(
      ['Recovery window', since(from), from ? 'since ' + date(from) : none],
      ['Newest snapshot', ago(snapshots[0]?.time), snapshots[0]?.name ?? none],
      ['Sealed', ago(s.sealed && s.sealed_at), `up to entry ${exact(s.sealed)} of ${exact(s.tail)}`],
      ['Log head', bytes(f.latest(primary)?.head_bytes), `${plural(s.tail - s.sealed, 'entry', 'entries')}, limit ${bytes(primary?.report?.head_limit)}`]),
    from && reach(Date.parse(from), s, snapshots, now()),
    h('div.halves.even',
      chart({ title: 'Log head', note: 'committed, not yet sealed', format: bytes, series: head, ...axis(f) }),
      card('Segments', log && `${exact(log.segments)} totalling ${bytes(log.bytes)}${snapshots.length ? ' since the newest snapshot' : ''}`,
        log?.newest ? segments(log.newest) : empty(log ? 'None yet.' : 'Unknown.'))),
  ];
}

function reach(from, s, snapshots, until) {
  const share = t => Math.max(0, Math.min(100, (100 * (Date.parse(t) - from)) / (until - from) || 0));
  const sealed = s.sealed ? share(s.sealed_at) : 0;
  const band = (colour, x, width) => h('rect', { class: colour, x: x + '%', width: width + '%', y: 12, height: 16 });
  const pin = ({ name, time }) => h('rect.c1', { x: share(time) + '%', width: 4, height: 40, rx: 2 }, h('title', `${name}, ${date(time)}`));
  return card('Point-in-time recovery', 'you can restore to any time in this range',
    h('svg.reach', { role: 'img', 'aria-label': `From ${date(from)} until now` },
      band('c0', 0, sealed), band('c4', sealed, 100 - sealed), snapshots.filter(x => Date.parse(x.time) >= from).map(pin)),
    h('div.x', h('span', date(from)), h('span', 'now')),
    h('ul.legend', Object.entries({ c0: 'segments', c4: 'head', c1: 'snapshot' }).map(([colour, name]) => h('li', h('i.dot', { class: colour }), name))));
}

function segments(all) {
  const top = Math.max(...all.map(s => s.bytes));
  const slot = 100 / Math.max(all.length, 20);
  const column = (s, i) => {
    const height = Math.max(1, (100 * s.bytes) / top);
    return h('rect.c0', { x: i * slot + '%', width: 0.75 * slot + '%', y: 100 - height + '%', height: height + '%', rx: 2 },
      h('title', `Entries ${exact(s.first)} to ${exact(s.last)}, ${bytes(s.bytes)}, ${date(s.time)}`));
  };
  return h('div.plot',
    h('div.y', [top, top / 2, 0].map(v => h('span', bytes(v)))),
    h('svg', { role: 'img', 'aria-label': 'Sizes of the newest segments' }, all.map(column)),
    h('div.x', `sealed from ${clock(all[0].time)} to ${clock(all.at(-1).time)}`));
}
