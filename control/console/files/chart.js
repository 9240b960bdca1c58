// Charts over time. A series is {name, colour, at(time)}; where that has no value the line has a gap.

import { h, redraw } from './dom.js';
import { step } from './figures.js';
import { bytes, clock } from './format.js';

const width = 1000;
const height = 100;
const canvas = { viewBox: `0 0 ${width} ${height}`, preserveAspectRatio: 'none' };

let pointed = null; // the time whose values all charts show; null: the newest

function point(time) {
  if (time === pointed) return;
  pointed = time;
  redraw();
}

// timesOf are those of the samples in a range.
export function timesOf(range, end) {
  return Array.from({ length: range / step + 1 }, (_, i) => end - range + i * step);
}

// ceiling is a round number that has a round half and is not below a value.
function ceiling(value, format) {
  if (format === bytes) return 2 ** Math.ceil(Math.log2(Math.max(value, 1024)));
  const unit = 10 ** Math.floor(Math.log10(value));
  return unit * ([1, 2, 3, 4, 6, 8].find(n => n * unit >= value) ?? 10);
}

function draw(values, top, colour) {
  let line = '';
  let area = '';
  values.forEach((v, i) => {
    if (v == null) return;
    const x = ((i * width) / (values.length - 1)).toFixed(1);
    const to = `${x} ${(height * (1 - v / top)).toFixed(1)}`;
    const first = values[i - 1] == null;
    line += first ? `M${to}h0` : `L${to}`;
    area += (first ? `M${x} ${height}` : '') + `L${to}` + (values[i + 1] == null ? `V${height}Z` : '');
  });
  return [h('path.area', { d: area, class: colour }), h('path.line', { d: line, class: colour })];
}

const highest = values => Math.max(0, ...values.filter(v => v != null));

export function sparkline(times, at) {
  const values = times.map(at);
  return h('svg.spark', { ...canvas, 'aria-hidden': 'true' }, draw(values, highest(values) || 1, 'c0'));
}

// chart has a dashed line at each of marks, and a scale that reaches least.
export function chart({ title, note, format, series, times, marks = [], least = 2 }) {
  const [start, end] = [times[0], times.at(-1)];
  const values = series.map(s => times.map(s.at));
  const top = ceiling(Math.max(least, ...values.map(highest)), format);
  const index = times.indexOf(pointed);
  const shown = values.map(v => format(v.at(index)));
  const upright = (kind, time) => {
    const x = (width * (time - start)) / (end - start);
    return x >= 0 && x <= width && h('line', { class: kind, x1: x, x2: x, y1: 0, y2: height });
  };
  const pointAt = i => point(times[Math.max(0, Math.min(times.length - 1, Math.round(i)))]);
  const here = index < 0 ? times.length - 1 : index;
  const follow = e => {
    const box = e.currentTarget.getBoundingClientRect();
    pointAt(((e.clientX - box.left) / box.width) * (times.length - 1));
  };
  const slider = {
    tabindex: 0, role: 'slider', 'aria-label': title, 'aria-valuemax': times.length - 1, 'aria-valuenow': here,
    'aria-valuetext': `${clock(times[here])}: ${series.map((s, i) => `${s.name} ${shown[i]}`).join(', ')}`,
    onpointermove: follow, onpointerdown: follow, onpointerleave: () => point(null), onblur: () => point(null),
    onkeydown(e) {
      const by = { ArrowLeft: -1, ArrowRight: 1, Home: -Infinity, End: Infinity }[e.key];
      if (e.key === 'Escape') point(null);
      if (!by || e.altKey || e.metaKey) return;
      e.preventDefault();
      pointAt(here + by * (e.shiftKey ? 10 : 1));
    },
  };
  return h('figure.card.chart',
    h('figcaption.row', h('h3', title), h('span.muted', index < 0 ? note : 'at ' + clock(pointed))),
    h('div.plot',
      h('div.y', [top, top / 2, 0].map(v => h('span', format(v)))),
      h('div', slider, h('svg', canvas,
        [0, height / 2, height].map(y => h('line.rule', { x1: 0, x2: width, y1: y, y2: y })),
        series.map((s, i) => draw(values[i], top, s.colour)),
        marks.map(t => upright('mark', t)), upright('cursor', pointed))),
      h('div.x', [start, (start + end) / 2, end].map(t => h('span', clock(t))))),
    h('ul.legend', series.map((s, i) => h('li', h('i.dot', { class: s.colour }), s.name, h('b', shown[i])))));
}
