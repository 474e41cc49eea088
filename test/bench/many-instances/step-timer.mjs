// Loaded into a master with `--import FILE?path=PATH`. Its scheduler then appends the duration of each turn of its
// `CoreLoop` to PATH, in ms. A turn is one step with its effects, or several that begin within 20 ms. Turns are
// recognized by their callback, so that released builds can be measured too.
import { appendFileSync } from 'node:fs';
import { isMainThread } from 'node:worker_threads';
import { passToScheduler } from './pass-to-scheduler.mjs';

const { searchParams } = new URL(import.meta.url);

if (!searchParams.has('scheduler')) passToScheduler(`${import.meta.url}&scheduler`);
else if (isMainThread) {
  const { setImmediate } = globalThis;
  const lines = [];
  const time = (turn) => {
    const startMs = performance.now();
    turn();
    lines.push(`${(performance.now() - startMs).toFixed(2)}\n`);
  };
  globalThis.setImmediate = (callback, ...args) =>
    String(callback).includes('#runSteps') ? setImmediate(time, callback) : setImmediate(callback, ...args);
  setInterval(() => appendFileSync(searchParams.get('path'), lines.splice(0).join('')), 250).unref();
}
