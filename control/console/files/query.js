// A request that the user starts. Unlike metrics it is never repeated automatically, because each one is audited.

import { redraw } from './dom.js';

export class Query {
  result = null;
  error = null;
  busy = false;
  #running = null;

  // run replaces the request in progress. The previous result stays until request(signal) returns.
  async run(request) {
    this.cancel();
    const { signal } = (this.#running = new AbortController());
    Object.assign(this, { busy: true, error: null });
    redraw();
    const outcome = await request(signal).then(result => ({ result }), error => ({ error: error.message }));
    if (signal.aborted) return;
    Object.assign(this, outcome, { busy: false });
    redraw();
  }

  cancel() {
    this.#running?.abort();
    this.busy = false;
  }
}
