// Small things that several views are made of.

import { now } from './api.js';
import { h } from './dom.js';
import { date, span } from './format.js';

export const badge = (text, tone) => h('span.badge', { class: tone }, text);
export const notice = (text, tone = 'warn') => h('p.notice', { class: tone }, text);
export const empty = text => h('p.empty', text);
export const since = t => (t ? span(now() - Date.parse(t)) : '–');
export const ago = t => (t ? h('time', { datetime: t, title: date(t) }, since(t) + ' ago') : '–');
export const facts = (...pairs) => h('dl.facts', pairs.map(([name, value]) => h('div', h('dt', name), h('dd', value))));
export const tiles = (...all) => h('dl.tiles', all.map(([name, value, note]) => h('div', h('dt', name), h('dd.big', value), h('dd.muted', note))));

export const card = (title, note, ...body) =>
  h('section.card', { 'aria-label': title }, h('div.row', h('h2', title), h('span.muted', note)), body);

// bar shows a share that the text beside it says too.
export const bar = share => h('svg.bar', { 'aria-hidden': 'true' }, h('rect', { width: Math.min(100, 100 * share || 0) + '%', height: '100%' }));

// table takes columns as [heading, class, cell of a row].
export function table(rows, none, ...columns) {
  if (!rows.length) return empty(none);
  return h('table',
    h('thead', h('tr', columns.map(([name, kind]) => h('th', { scope: 'col', class: kind }, name)))),
    h('tbody', rows.map(row => h('tr', columns.map(([, kind, cell]) => h('td', { class: kind }, cell(row)))))));
}

export const roleTone = { primary: 'info', loading: 'warn', deposed: 'bad', absent: 'bad' };
