// A cluster's search indexes, added up over the primaries of its shards.

import { h } from './dom.js';
import { isPrimary } from './figures.js';
import { bytes, exact, percent, plural } from './format.js';
import { badge, card, table } from './parts.js';

const total = (parts, field) => parts.reduce((n, part) => n + part[field], 0);

// state is that of the shard which is worst off.
function state(parts, shards) {
  const any = name => parts.some(part => part.state === name);
  const vectors = total(parts, 'pending_vectors');
  if (any('unreadable')) return badge('needs an upgrade', 'bad');
  if (any('failed')) return badge('out of memory', 'bad');
  if (any('building')) return badge(`building, ${percent(Math.min(...parts.map(part => part.progress)))}`, 'info');
  if (parts.length < shards) return badge(`${parts.length} of ${shards} shards`, 'warn');
  if (any('reverted')) return badge('FT.ALTER undone', 'warn');
  return [badge('ready', 'good'), vectors > 0 && h('p.muted', `${plural(vectors, 'vector')} pending`)];
}

export function searchIndexes(cluster) {
  const shards = cluster.shards.filter(s => s.error || !s.membership || s.membership.slots);
  const parts = shards.flatMap(s => s.nodes.find(isPrimary)?.report?.indexes ?? []);
  const rows = [...Map.groupBy(parts, part => part.name).values()];
  return rows.length > 0 && card('Search indexes', 'on the primaries', table(rows, '',
    ['Index', 'grow', row => h('code', row[0].name || '""')], ['State', '', row => state(row, shards.length)],
    ['Documents', 'number', row => exact(total(row, 'documents'))], ['Indexing errors', 'number wide', row => exact(total(row, 'failures'))],
    ['Memory', 'number', row => bytes(total(row, 'bytes'))]));
}
