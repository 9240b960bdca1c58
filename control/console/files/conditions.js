// The health that the control plane reports, which all views share.

import { get } from './api.js';
import { h } from './dom.js';
import { ago, badge } from './parts.js';

export const severityTone = { ok: 'good', unknown: 'warn', warning: 'warn', critical: 'bad' };

export let report = null; // null: unknown

export let outage = null; // the conditions that the control plane gives while etcd has no quorum

export const forgetReport = () => (report = outage = null);

// noteFailure keeps the last report, unless the error has a newer one of the machines. That has no clusters.
export function noteFailure({ health }) {
  outage = health?.conditions ?? null;
  if (!health?.machines.length) return;
  const ofClusters = report?.conditions.filter(c => c.cluster) ?? [];
  report = { ...health, conditions: [...health.conditions, ...ofClusters], clusters: report?.clusters ?? [] };
}

export async function loadReport() {
  try {
    report = await get('health');
    outage = null;
  } catch (error) {
    noteFailure(error);
    throw error;
  }
}

// conditionsOf returns those of a cluster or, without a name, those of the installation and its machines.
// The frame shows those of an outage.
export const conditionsOf = name => report?.conditions.filter(c => c.cluster === name && !outage?.includes(c)) ?? [];

const withCommands = text => text.split('`').map((part, i) => (i % 2 ? h('code', part) : part));

// The console serves its own copy of the runbooks, with the anchors of the documentation.
const runbookLink = c => c.runbook && h('a.link', { href: 'runbooks.html#' + c.runbook.split('#')[1], target: '_blank' }, 'Runbook');

export const describe = c => h('div.condition',
  h('p', badge(c.code, severityTone[c.severity]), ' ', withCommands(c.message)),
  h('p.chips.muted', h('span', 'Began ', ago(c.since)), runbookLink(c)),
  h('p.muted', withCommands(c.advice)));

export const conditionNotice = c => h('div.notice', { class: severityTone[c.severity] }, describe(c));
