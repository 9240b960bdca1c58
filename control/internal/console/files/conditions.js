// The health that the control plane reports, which all views share.

import { get } from './api.js';
import { h } from './dom.js';
import { badge, since } from './parts.js';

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

export const describe = c => h('div',
  h('p', badge(c.code, severityTone[c.severity]), ' ', withCommands(c.message), ' ', h('span.muted', `for ${since(c.since)}`)),
  h('p.muted', withCommands(c.advice)));

export const conditionNotice = c => h('div.notice', { class: severityTone[c.severity] }, describe(c));
