// Asking the API. The token stays in this tab, and leaves it in the Authorization header only.

export const token = {
  get: () => sessionStorage.getItem('token'),
  set: text => sessionStorage.setItem('token', text),
  forget: () => sessionStorage.removeItem('token'),
};

let skew = 0;

// now is the control plane's time: the browser's clock may be wrong.
export const now = () => Date.now() + skew;

// An error has health if etcd has no quorum.
const errorOf = problem => Object.assign(new Error(`${problem.title}: ${problem.detail}`), { status: problem.status, health: problem.health });

async function request(path, signal) {
  let answer;
  try {
    answer = await fetch('../v1/' + path, { headers: { Authorization: 'Bearer ' + token.get(), 'Redoubt-Fail-Fast': 'true' }, signal });
  } catch {
    throw new Error('The control plane is not responding');
  }
  const off = Date.parse(answer.headers.get('Date')) + 500 - Date.now();
  if (Math.abs(off - skew) > 2000) skew = off;
  if (answer.ok) return answer;
  const problem = await answer.json().catch(() => ({ title: 'The control plane is not responding', detail: `status ${answer.status}` }));
  throw errorOf({ ...problem, status: answer.status });
}

export const get = async (path, ...signals) => (await request(path, AbortSignal.any([AbortSignal.timeout(20000), ...signals]))).json();

// lines yields the objects of a streamed response as they arrive, and throws the error in its last line.
export async function* lines(path, signal) {
  const reader = (await request(path, signal)).body.pipeThrough(new TextDecoderStream()).getReader();
  for (let rest = '', chunk; !(chunk = await reader.read()).done; ) {
    const whole = (rest + chunk.value).split('\n');
    rest = whole.pop();
    for (const line of whole.map(text => JSON.parse(text))) {
      if (line.error) throw errorOf(line.error);
      yield line;
    }
  }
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
