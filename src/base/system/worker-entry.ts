/**
 * The entry point of each worker thread and worker process. The build (tools/bundle.mjs) writes it to NAME-worker.js, and
 * the worker itself to NAME-worker.cjs, which starts faster because it has a code cache.
 */
import { fileURLToPath } from 'node:url';
import { isMainThread } from 'node:worker_threads';
import { CachedCodeLoader } from './cached-code.js';
import { resetHeapFlags } from './heap-flags.js';

if (isMainThread) resetHeapFlags([...process.execArgv, ...(process.env.NODE_OPTIONS ?? '').split(' ')]);
const dist = fileURLToPath(import.meta.url.slice(0, import.meta.url.lastIndexOf('/dist/') + '/dist/'.length));
// A worker process may act for a task, so it uses only the program's cache, and no directory from its environment.
const loader = new CachedCodeLoader(dist, isMainThread ? {} : process.env);
loader.load(fileURLToPath(import.meta.url).replace(/\.js$/, '.cjs'));
// A worker may drop its privileges at its first message, and most workers are killed instead of exiting.
loader.save({ isComplete: true });
