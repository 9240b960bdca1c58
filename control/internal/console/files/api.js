// Asking the API. The token stays in this tab, and leaves it in the Authorization header only.

export const token = {
  get: () => sessionStorage.getItem('token'),
  set: text => sessionStorage.setItem('token', text),
  forget: () => sessionStorage.removeItem('token'),
};

let skew = 0;

// now is the control plane's time: the browser's clock may be wrong.
export const now = () => Date.now() + skew;

export async function get(path) {
  let answer;
  try {
    answer = await fetch('../v1/' + path, { headers: { Authorization: 'Bearer ' + token.get() }, signal: AbortSignal.timeout(20000) });
  } catch {
    throw new Error('The control plane is not responding');
  }
  const off = Date.parse(answer.headers.get('Date')) + 500 - Date.now();
  if (Math.abs(off - skew) > 2000) skew = off;
  if (answer.ok) return answer.json();
  const problem = await answer.json().catch(() => ({ title: 'The control plane is not responding', detail: `status ${answer.status}` }));
  throw Object.assign(new Error(`${problem.title}: ${problem.detail}`), { status: answer.status });
}

export async function getAll(path) {
  const items = [];
  for (let after = ''; after != null; ) {
    const page = await get(`${path}?after=${encodeURIComponent(after)}`);
    items.push(...page.items);
    after = page.next;
  }
  return items;
}
