// The form that asks for a token.

import { h } from './dom.js';
import { notice } from './parts.js';

const longest = 16000; // a header may have no more

export function signInForm(submit, refusal) {
  const onsubmit = e => {
    e.preventDefault();
    submit(e.target.elements.token.value.trim());
  };
  const onchange = async ({ target }) => {
    const text = await target.files[0]?.slice(0, longest).text();
    target.value = '';
    if (text != null) submit(text.trim());
  };
  return h('form.card.signin', { onsubmit },
    h('h1', 'Sign in'),
    h('p.muted', 'The console is read-only. The token is stored in this browser tab only.'),
    h('label', 'Token', h('input', { name: 'token', type: 'password', placeholder: 'rdt_…', autocomplete: 'off', required: true, autofocus: true })),
    h('button.primary', 'Sign in'),
    h('div.stack', { role: 'alert' }, refusal && notice(refusal, 'bad')),
    h('label', 'Or load it from a file', h('input', { type: 'file', onchange })),
    h('p.muted', h('code', 'redoubt dev'), ' writes one to the file ', h('code', 'token'), ' in its directory. Create others with ', h('code', 'redoubt token create'), '.'));
}
