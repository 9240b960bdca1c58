// Hot keys, large keys and the slow log, of all nodes together.

import { h } from './dom.js';
import { bytes, count, exact, plural, seconds } from './format.js';
import { ago, bar, card, notice, table } from './parts.js';

const most = 20;

export function keys({ named, nodes }) {
  const top = (list, by) => nodes.flatMap(n => (list(n.keys ?? {}) ?? []).map(x => ({ ...x, node: n.id }))).sort((a, b) => by(b) - by(a)).slice(0, most);
  const uses = k => k.reads + k.writes;
  const hot = top(k => k.hot, uses);
  const large = top(k => k.large?.keys, k => k.bytes);
  const slow = top(k => k.slow, s => Date.parse(s.time));
  const name = (k, share) => [named ? h('code', k.name ?? '""') : h('span.muted', 'hidden'), k.db > 0 && h('span.muted', ` in database ${k.db}`), bar(share)];
  const searches = nodes.map(n => n.keys?.large).filter(Boolean);
  const seen = plural(searches.reduce((n, s) => n + s.seen, 0), 'key');
  const ended = searches.every(s => s.ended) && searches[0]?.ended;
  const limit = nodes.find(n => n.keys)?.keys.slower_than;
  const silent = nodes.filter(n => n.error).map(n => n.id);
  return [
    h('div.stack',
      !named && notice('Key names, arguments and clients are shown only to tokens with the operate or admin role.', 'info'),
      silent.length > 0 && notice('Omitted because they did not respond: ' + silent.join(', '))),
    card('Slow log', limit < 0 ? 'disabled: see slowlog-log-slower-than' : `commands that ran for ${seconds(limit)} or more`, table(slow, 'No slow commands.',
      ['Command', 'grow', s => h('code', h('b', s.command), (s.arguments ?? []).map(a => [' ', h('span.argument', a || '""')]))],
      ['Client', 'wide client', s => s.client ?? (!named && h('span.muted', 'hidden'))], ['Node', 'wide', s => s.node],
      ['When', '', s => ago(s.time)], ['Duration', 'number', s => seconds(s.took)])),
    h('div.halves',
      card('Hot keys', 'estimated over the last 10 s', table(hot, 'No hot keys yet. Nodes sample keys while this view is open.',
        ['Key', 'grow', k => name(k, uses(k) / uses(hot[0]))], ['Node', 'wide', k => k.node],
        ['Reads/s', 'number', k => count(k.reads)], ['Writes/s', 'number', k => count(k.writes)])),
      card('Large keys', ended ? [`of ${seen}, `, ago(ended)] : `scanning, ${seen} so far`, table(large, ended ? 'There are no keys.' : 'None so far.',
        ['Key', 'grow', k => name(k, k.bytes / large[0].bytes)], ['Type', '', k => k.type],
        ['Elements', 'number wide', k => exact(k.elements)], ['Size', 'number', k => bytes(k.bytes)]))),
  ];
}
