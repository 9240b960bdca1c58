// A cluster's role between two regions, and the lag of its mirror.

import { span } from './format.js';
import { badge } from './parts.js';

// The protocol's phases in an operator's terms. A settled pair has no label.
const switching = ['switching over', 'warn'];
const phases = {
  primary: null, following: null,
  requested: switching, switching, ready: switching, released: switching,
  'taking-over': ['taking over', 'warn'],
  detached: ['detached'], left: ['detached'],
};

export function regionBadges({ region }) {
  if (!region) return null;
  const { role, phase, problem, lag_seconds: lag } = region;
  const label = phase in phases ? phases[phase] : phase && [phase, 'warn'];
  return [
    badge(`${role} region`, role === 'standby' ? 'info' : 'good'),
    label && badge(...label),
    lag !== undefined && badge(`mirror lag ${lag < 10 ? lag.toFixed(1) + ' s' : span(lag * 1000)}`, problem && 'warn'),
  ];
}
