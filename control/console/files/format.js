// Numbers and times for people. What is not known is a dash.

const known = format => value => (value == null || Number.isNaN(value) ? '–' : format(value));
const short = n => String(n >= 100 ? Math.round(n) : Number(n.toPrecision(3)));

function scaled(value, base, units) {
  let i = 0;
  for (; value >= base && i < units.length - 1; i++) value /= base;
  return short(value) + units[i];
}

export const exact = known(n => n.toLocaleString('en'));
export const count = known(n => scaled(n, 1000, ['', 'k', 'M', 'G']));
export const bytes = known(n => scaled(n, 1024, [' B', ' KiB', ' MiB', ' GiB', ' TiB']));
export const seconds = known(s => (s ? scaled(s * 1e6, 1000, [' µs', ' ms', ' s']) : '0'));
export const percent = known(share => Number((100 * share).toFixed(1)) + '%');
export const plural = (n, one, many = one + 's') => `${exact(n)} ${n === 1 ? one : many}`;

export const span = known(ms => {
  const s = Math.max(0, Math.floor(ms / 1000));
  if (s < 60) return `${s} s`;
  if (s < 3600) return `${Math.floor(s / 60)} min`;
  if (s < 86400) return `${Math.floor(s / 3600)} h ${Math.floor(s / 60) % 60} min`;
  return `${Math.floor(s / 86400)} d ${Math.floor(s / 3600) % 24} h`;
});

export const ttl = ms => (ms ? span(ms) : 'none');

// Swedish dates are written as ISO 8601 has them.
const local = new Intl.DateTimeFormat('sv', { dateStyle: 'short', timeStyle: 'medium' });
export const date = known(t => local.format(new Date(t)));
export const clock = t => date(t).slice(-8);
