// The command line that restores one key, for a POSIX shell.

import { escaped, textOf } from './bytes.js';

const quoted = word => (/^[\w@%+:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`);

const globCharacters = new Set(new TextEncoder().encode('*?[]\\'));

// Other characters may be invisible, or be changed on their way through a clipboard and a terminal.
const safeToPaste = /^[ -~\p{L}\p{N}]+$/u;

// entryOf names a log entry as --at-seq takes it. Only a sharded cluster's changes have a shard.
export const entryOf = ({ shard, seq }) => (shard == null ? seq : `${shard}:${seq}`);

// pointOf is the flags for the place just before or after a change. A position ends with -uN within a log entry.
function pointOf({ shard, seq, index, position }, after) {
  if (after && !position.includes('-u')) return ['--at-seq', entryOf({ shard, seq })];
  const units = after ? index + 1 : index;
  return ['--at-seq', entryOf({ shard, seq: seq - 1 }), ...(units ? ['--at-units', units] : [])];
}

// restoreCommand makes a key what it was before or after a change. No control plane manages the cluster of
// `redoubt dev`, which the command finds by itself.
export function restoreCommand({ cluster, db, key, change, after }) {
  const pattern = Uint8Array.from([...key].flatMap(b => (globCharacters.has(b) ? [0x5c, b] : [b])));
  const text = textOf(pattern) ?? '';
  const match = safeToPaste.test(text) ? ['--match', text] : ['--escaped', '--match', escaped(pattern)];
  const target = cluster.status ? ['--api', new URL('..', location.href).href.replace(/\/$/, ''), '--cluster', cluster.name] : [];
  return ['redoubt', 'restore', ...target, '--db', db, ...match, ...pointOf(change, after), '--exact'].map(word => quoted(String(word))).join(' ');
}
