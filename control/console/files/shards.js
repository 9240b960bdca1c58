// The shards of a sharded cluster: their slots, balance, hot slots and migrations.

import { h, redraw } from './dom.js';
import { colourOf, isPrimary, sum } from './figures.js';
import { bytes, count, exact, percent, plural } from './format.js';
import { badge, bar, card, table } from './parts.js';

const slotCount = 16384;
const mostHotSlots = 8;

// rangesOf parses "0-99,120" into [first, length] pairs.
const rangesOf = (slots = '') => slots.split(',').filter(Boolean).map(range => {
  const [first, last = first] = range.split('-').map(Number);
  return [first, last - first + 1];
});
const sizeOf = slots => sum(...rangesOf(slots).map(([, length]) => length));

// chosenShards are the shards whose details are shown: one, if the cluster is sharded.
export function chosenShards(f) {
  const { shards } = f.cluster;
  return f.sharded ? [shards.find(s => s.shard === f.chosen) ?? shards[0]] : shards;
}

export function shardButton(f, { shard }) {
  const onclick = () => {
    f.chosen = shard;
    redraw();
  };
  return h('button', { 'aria-label': `Show shard ${shard}`, 'aria-pressed': String(shard === chosenShards(f)[0].shard), onclick }, shard);
}

export function shardTable(f) {
  const { shards } = f.cluster;
  // Not usage.bytes, which omits hash tables: the shards must add up to the cluster's figure.
  const data = s => f.current('data_bytes', sum, n => isPrimary(n) && s.nodes.includes(n));
  const sizes = shards.filter(s => s.membership.slots).map(data).filter(Number.isFinite);
  const [largest, mean] = [Math.max(...sizes), sum(...sizes) / sizes.length];
  const balance = mean > 0 && sizes.length > 1 && `the largest has ${percent(largest / mean - 1)} more data than the mean`;
  return card('Shards', balance, slotMap(shards), h('div.scroll', table(shards, '',
    ['Shard', 'first', s => [h('i.dot', { class: colourOf(s.shard) }), shardButton(f, s)]],
    ['State', 'first', state], ['Slots', 'grow slots', slots], ['etcd', '', s => s.etcd], ['Primary', 'wide', s => s.primary ?? '–'],
    ['Keys', 'number wide', s => exact(s.usage?.keys)],
    ['Data', 'number', s => [bytes(data(s)), data(s) > 0 && bar(data(s) / largest)]],
    ['Commands/s', 'number wide', s => count(f.current('commands', sum, n => s.nodes.includes(n)))])));
}

function state({ error, primary, membership }) {
  if (error) return badge('unavailable', 'bad');
  if (!primary && membership.slots) return badge('no primary', 'bad');
  if (membership.recovering) return badge('recovering', 'warn');
  return badge(membership.state ?? 'not joined', membership.state === 'active' ? 'good' : 'info');
}

function slots({ error, membership }) {
  if (error) return '–';
  const ranges = membership.slots.split(',');
  return [exact(sizeOf(membership.slots)), ' ', h('span.muted.wide', { title: membership.slots }, ranges.slice(0, 4).join(', '), ranges.length > 4 && ', …')];
}

function slotMap(shards) {
  const share = n => (100 * n) / slotCount + '%';
  return h('svg.slot-map', { role: 'img', 'aria-label': 'Slots by shard' }, shards.map(s => rangesOf(s.membership.slots).map(([first, length]) =>
    h('rect', { class: colourOf(s.shard), x: share(first), width: share(length), height: '100%' }, h('title', `Slots ${first} to ${first + length - 1}: shard ${s.shard}`)))));
}

export function hotSlots({ shards }) {
  const all = shards.flatMap(({ shard, usage }) => (usage?.load?.busiest_slots ?? []).map(s => ({ ...s, shard, share: s.commands_per_second / usage.load.commands_per_second })));
  const hot = all.sort((a, b) => b.commands_per_second - a.commands_per_second).slice(0, mostHotSlots);
  return card('Hot slots', 'the busiest of each primary', table(hot, shards.some(s => s.usage?.load) ? 'No commands on keys at the moment.' : 'No primary has reported its load.',
    ['Slot', 'grow', s => [s.slot, bar(s.commands_per_second / hot[0].commands_per_second)]], ['Shard', 'number', s => s.shard],
    ['Data', 'number wide', s => bytes(s.bytes)], ['Commands/s', 'number', s => count(s.commands_per_second)], ['Of shard', 'number', s => percent(s.share)]));
}

export function migrations({ shards, resharding: job }) {
  const moves = shards.flatMap(s => s.migrations ?? []);
  if (!job && !moves.length) return null;
  return card('Resharding', job && `to ${plural(job.target_shards, 'shard')}`,
    job?.slots_total > 0 && h('div', h('p', `${exact(job.slots_moved)} of ${plural(job.slots_total, 'slot')} moved`), bar(job.slots_moved / job.slots_total)),
    job?.waiting_for && h('p.muted', 'Waiting for ' + job.waiting_for),
    moves.length > 0 && h('ol.feed', moves.map(migration)));
}

function migration(m) {
  const copying = m.phase === 'copying' && m.total_bytes > 0;
  const notes = [copying && `${bytes(m.bytes ?? 0)} of ${bytes(m.total_bytes)}`, m.attempts > 1 && `attempt ${m.attempts}`, m.waiting, m.reason];
  return h('li',
    h('div',
      h('p', `${plural(sizeOf(m.slots), 'slot')} from shard ${m.source} to shard ${m.target}`),
      h('p.muted', notes.filter(Boolean).join(' · ')), copying && bar(m.bytes / m.total_bytes)),
    h('p', badge(m.phase, m.phase === 'aborted' ? 'warn' : 'info')));
}
