// The frame: who is signed in, which view is open, and when it is refreshed. A view has a title, loads()
// by name, and draw(), which is null until it has something to show.

import { get, now, token } from './api.js';
import { Cluster, tabs } from './cluster.js';
import { Clusters } from './clusters.js';
import { conditionNotice, forgetReport, noteFailure, outage, report } from './conditions.js';
import { h, render } from './dom.js';
import { step } from './figures.js';
import { clock } from './format.js';
import { Machines, machinesPath } from './machines.js';
import { badge, empty, notice } from './parts.js';
import { signInForm } from './signin.js';

const [header, main, footer] = document.body.children;

let self = null; // the token as the API knows it
let refusal = '';
let awaitsQuorum = false; // the token cannot be checked until then
let paused = false;
let open = null; // {view, at, loading, errors}; null: nobody is signed in

async function signIn(text) {
  if (!/^[!-~]+$/.test(text)) return signOut('That is not a valid token: tokens start with rdt_ and contain no spaces.');
  token.set(text);
  awaitsQuorum = false;
  try {
    self = await get('tokens/self');
  } catch (error) {
    if (!error.health) return signOut(error.status === 401 ? 'This control plane does not accept that token.' : error.message);
    noteFailure(error);
    awaitsQuorum = true;
    refusal = 'The sign-in continues when etcd has a quorum again.';
    return draw();
  }
  forgetReport();
  navigate();
}

function signOut(why) {
  token.forget();
  forgetReport();
  open?.view.close?.();
  self = open = null;
  awaitsQuorum = false;
  refusal = why;
  draw();
}

function navigate() {
  if (!self) return;
  const [path, query = ''] = location.hash.split('?');
  const [, name, tab] = path.split('/');
  if (!(open?.view instanceof Cluster && open.view.title === name)) {
    open?.view.close?.();
    const view = name === machinesPath ? new Machines() : name ? new Cluster(name, self.role) : new Clusters();
    open = { view, at: now(), loading: new Set(), errors: new Map() };
    main.focus();
    scrollTo(0, 0);
  }
  open.view.show?.(tab, query);
  pause(false);
}

// Each load goes at its own pace: object storage that is away must not hold up the nodes' figures.
function refresh() {
  if (awaitsQuorum) return signIn(token.get());
  if (!open || paused || document.hidden) return;
  const mine = open;
  Object.entries(mine.view.loads()).filter(([name]) => !mine.loading.has(name)).forEach(async ([name, load]) => {
    mine.loading.add(name);
    try {
      await load();
      mine.errors.delete(name);
      mine.at = now();
    } catch (error) {
      mine.errors.set(name, error.message);
      if (error.status === 401 && mine === open) signOut('The token has expired or was revoked.');
    }
    mine.loading.delete(name);
    draw();
  });
}

function pause(on = !paused) {
  paused = on;
  refresh();
  draw();
}

const themes = ['auto', 'light', 'dark'];
const theme = () => localStorage.getItem('theme') ?? 'auto';

function nextTheme() {
  localStorage.setItem('theme', themes[(themes.indexOf(theme()) + 1) % themes.length]);
  draw();
}

function draw() {
  document.documentElement.dataset.theme = theme();
  document.title = open ? `${open.view.title} · Redoubt` : 'Redoubt';
  const errors = open ? [...new Set(Object.keys(open.view.loads()).map(name => open.errors.get(name)))].filter(Boolean) : [];
  const state = paused ? badge('paused', 'warn') : errors.length ? badge('not live', 'bad') : badge('live', 'good');
  render(header,
    h('nav.chips', h('a.brand', { href: '#/' }, h('img', { src: 'icon.svg', alt: '' }), 'Redoubt'),
      open && !(open.view instanceof Clusters) && h('a', { href: '#/' }, 'All clusters'),
      open && report?.machines.length > 0 && h('a', { href: '#/' + machinesPath }, 'Machines')),
    h('div.chips',
      open && [state, h('button', { onclick: () => pause() }, paused ? 'Resume' : 'Pause')],
      h('button', { onclick: nextTheme }, 'Theme: ' + theme()),
      open && h('button', { onclick: () => signOut('') }, 'Sign out')));
  render(footer, open && [
    h('span', `Role ${self.role}, ${self.clusters ? 'for ' + self.clusters.join(', ') : 'all clusters'}. Times are local.`),
    h('span.chips.wide', Object.entries({ c: 'clusters', '1–5': 'views', '← →': 'in a chart', p: 'pause', t: 'theme' }).map(([key, what]) => h('span', h('kbd', key), ' ', what))),
  ]);
  const causes = h('div.stack', { 'aria-label': 'Outage' }, outage?.map(conditionNotice));
  if (!open) return render(main, outage && causes, signInForm(signIn, refusal));
  const body = open.view.draw();
  render(main,
    h('div.stack', { role: 'alert' }, errors.map(text => notice(text + (body ? `. Retrying; last updated at ${clock(open.at)}.` : ''), 'bad')), outage && causes),
    h('div.stack', { class: errors.length > 0 && 'stale' }, body ?? (!errors.length && empty('Loading…'))));
}

function onKey(e) {
  if (!open || e.ctrlKey || e.metaKey || e.altKey || e.target.matches('input, select')) return;
  const tab = Object.keys(tabs)[e.key - 1];
  if (tab && open.view instanceof Cluster) location.hash = open.view.link(tab);
  else if (e.key === 'c') location.hash = '#/';
  else if (e.key === 'p') pause();
  else if (e.key === 't') nextTheme();
}

addEventListener('hashchange', navigate);
addEventListener('redraw', draw);
addEventListener('keydown', onKey);
addEventListener('online', refresh);
addEventListener('offline', refresh);
document.addEventListener('visibilitychange', refresh);
setInterval(refresh, step);
token.get() ? signIn(token.get()) : draw();
