// The machines of `redoubt server`.

import { conditionNotice, conditionsOf, loadReport, outage, report, severityTone } from './conditions.js';
import { h } from './dom.js';
import { bytes, date, plural } from './format.js';
import { ago, badge, bar, empty, facts, notice } from './parts.js';

export const machinesPath = '_machines'; // no cluster can have this name

export class Machines {
  title = 'Machines';

  loads() {
    return { health: loadReport };
  }

  draw() {
    if (!report) return null;
    const { machines, checked } = report;
    const conditions = conditionsOf();
    const otherwise = machines.length
      ? notice(`No problems on ${plural(machines.length, 'machine')}.`, 'good')
      : empty('This page shows the machines of "redoubt server", to tokens for all clusters.');
    return [
      h('div.row', h('h1', 'Machines'), h('span.muted', 'Checked ', ago(checked))),
      h('div.stack', { 'aria-label': 'Health' }, conditions.length ? conditions.map(conditionNotice) : !outage && otherwise),
      h('div.clusters', machines.map(machine)),
    ];
  }
}

const machine = m => h('article.card', { 'aria-label': 'Machine ' + m.name },
  h('div.row', h('h2', m.name), badge(m.state, severityTone[m.state])),
  h('p.muted', [m.address, 'zone ' + m.az, m.version].filter(Boolean).join(' · ')),
  facts(['Role', m.role], ['Status', m.status], ['Certificates until', date(m.certificates_expire).slice(0, 10)]),
  m.disks?.map(d => h('div', bar(1 - d.free_bytes / d.total_bytes), h('p.muted', `${d.path}: ${d.read_only ? 'read-only' : d.error ?? `${bytes(d.free_bytes)} of ${bytes(d.total_bytes)} free`}`))));
