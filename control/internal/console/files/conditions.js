// The health that the control plane reports, which all views share.

import { get } from './api.js';
import { h } from './dom.js';
import { ago, badge } from './parts.js';

export const severityTone = { ok: 'good', unknown: 'warn', warning: 'warn', critical: 'bad' };

export let report = null; // null: unknown

export const forgetReport = () => (report = null);

export async function loadReport() {
  try {
    report = await get('health');
  } catch (error) {
    forgetReport();
    throw error;
  }
}

// conditionsOf returns those of a cluster or, without a name, those of the installation and its machines.
export const conditionsOf = name => report?.conditions.filter(c => c.cluster === name) ?? [];

const withCommands = text => text.split('`').map((part, i) => (i % 2 ? h('code', part) : part));

// The console serves its own copy of the runbooks, with the anchors of the documentation.
const runbookLink = c => c.runbook && h('a.link', { href: 'runbooks.html#' + c.runbook.split('#')[1], target: '_blank' }, 'Runbook');

export const describe = c => h('div.condition',
  h('p', badge(c.code, severityTone[c.severity]), ' ', withCommands(c.message)),
  h('p.chips.muted', h('span', 'Began ', ago(c.since)), runbookLink(c)),
  h('p.muted', withCommands(c.advice)));

export const conditionNotice = c => h('div.notice', { class: severityTone[c.severity] }, describe(c));
