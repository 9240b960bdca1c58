// The changes of a key, newest first, and the command that restores it to any of them.

import { lines } from './api.js';
import { bytesOf, percentEncoded, readable } from './bytes.js';
import { h, redraw } from './dom.js';
import { isSharded } from './figures.js';
import { date, exact, plural } from './format.js';
import { empty, notice } from './parts.js';
import { Query } from './query.js';
import { entryOf, restoreCommand } from './restore.js';

const perPage = 25;

export class History {
  #at;
  #page = new Query();
  #progress = '';
  #chosen = null; // {position, after}
  #copied = null; // {command, text}

  constructor(at) {
    this.#at = at;
    this.#load([]);
  }

  cancel() {
    this.#page.cancel();
  }

  // load reads the changes before the last of some positions. The others lead back.
  #load(positions) {
    const { path, db, key } = this.#at;
    const before = positions.length ? '&before=' + encodeURIComponent(positions.at(-1)) : '';
    this.#progress = '';
    this.#page.run(async signal => {
      const changes = [];
      for await (const line of lines(`${path}/history?db=${db}&key=${percentEncoded(key)}&last=${perPage}${before}`, signal)) {
        if (line.end) return { ...line, changes, positions };
        if (line.position) changes.unshift(line);
        if (line.search) {
          this.#progress = ` ${exact(line.search.checked)} of ${plural(line.search.segments, 'segment')} checked, ${exact(line.search.read)} of ${exact(line.search.matching)} read`;
          redraw();
        }
      }
      throw new Error('The connection to the control plane was lost');
    });
  }

  draw(cluster) {
    const { result, error, busy } = this.#page;
    return h('section.card', { 'aria-label': 'History' },
      h('div.row',
        h('div.chips', h('h2', 'History'), h('span.muted', { role: 'status' }, busy ? 'Searching the log…' + this.#progress : 'newest first')),
        h('button', { disabled: busy, onclick: () => this.#load([]) }, 'Reload')),
      error && notice(error, 'bad'),
      result && this.#changes(cluster, result, busy));
  }

  #changes(cluster, { changes, positions, earlier, oldest }, busy) {
    return [
      changes.length ? h('ol.feed.changes', { class: busy && 'stale' }, changes.map(c => this.#change(cluster, c))) : empty('The retained log has no changes to this key.'),
      !earlier && oldest && h('p.muted', isSharded(cluster) ? 'Older changes are no longer retained.' : `The log before entry ${exact(oldest)} is no longer retained.`),
      (earlier || positions.length > 0) && h('div.row',
        h('span.muted', earlier && plural(earlier, 'older change')),
        h('div.chips',
          h('button', { disabled: !positions.length, onclick: () => this.#load(positions.slice(0, -1)) }, 'Newer'),
          h('button', { disabled: !earlier, onclick: () => this.#load([...positions, changes.at(-1).position]) }, 'Older'))),
    ];
  }

  #change(cluster, change) {
    const chosen = this.#chosen?.position === change.position ? this.#chosen : null;
    const choice = (after, label) => {
      const pressed = chosen?.after === after;
      const onclick = () => {
        this.#chosen = pressed ? null : { position: change.position, after };
        redraw();
      };
      return h('button', { 'aria-pressed': String(pressed), 'aria-label': `Restore to ${label} entry ${entryOf(change)}`, onclick }, label);
    };
    return h('li',
      h('div',
        change.effects.map(({ command: [name, ...rest] }) => h('p', h('code', h('b', name), rest.map(a => [' ', h('span.argument.bytes', readable(bytesOf(a)))])))),
        h('p.muted', h('time', { datetime: change.time }, date(change.time)), ` · entry ${entryOf(change)} · ${author(change)}`)),
      this.#at.key.length > 0 && h('div.chips', h('span.muted', 'Restore to'), choice(false, 'before'), choice(true, 'after')),
      chosen && this.#restore(cluster, change, chosen.after));
  }

  #restore(cluster, change, after) {
    const command = restoreCommand({ cluster, ...this.#at, change, after });
    const copy = async () => {
      const text = await navigator.clipboard.writeText(command).then(() => 'Copied', () => 'Select the command to copy it');
      this.#copied = { command, text };
      redraw();
    };
    return h('div.restore',
      h('pre', { 'aria-label': 'Restore command' }, command),
      h('div.row',
        h('span.muted',
          'It shows a plan and asks before it writes. ',
          cluster.status ? 'Set REDOUBT_TOKEN to an operate token, and REDOUBT_API_CA for a private CA.' : 'Run it where you started redoubt dev, or add --dir.'),
        h('button.primary', { onclick: copy }, this.#copied?.command === command ? this.#copied.text : 'Copy')));
  }
}

function author({ cause, user, client, address, effects }) {
  if (effects.every(e => e.expired)) return 'by expiry';
  if (cause !== 'client') return 'by ' + cause;
  return ['by ' + (user || 'a client'), client && `(${client})`, address && 'from ' + address].filter(Boolean).join(' ');
}
