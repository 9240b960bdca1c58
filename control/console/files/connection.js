// What an application needs to connect to a cluster.

import { h } from './dom.js';
import { nodesOf } from './figures.js';
import { card } from './parts.js';

export function connection({ name, url, ca_certificate: ca }) {
  const file = `${name}-ca.pem`;
  return url && card('Connection', ['For its users and the sidecar command, run ', h('code', `redoubt cluster connection ${name}`)], h('dl.connection',
    h('div', h('dt', 'URL'), h('dd', h('code', url))),
    h('div', h('dt', 'CA'), h('dd', ca ? h('a.link', { download: file, href: 'data:application/x-pem-file,' + encodeURIComponent(ca) }, file) : 'None'))));
}

// clientLimit describes the lowest maxclients, because any node may become the primary.
export function clientLimit(cluster) {
  const limits = nodesOf(cluster).map(n => n.max_clients).filter(Boolean);
  return limits.length ? `in total; limit ${Math.min(...limits).toLocaleString('en')} per node` : 'on all nodes';
}
