/**
 * The entry point of each worker thread and worker process. The build (tools/bundle.mjs) writes it to NAME-worker.js, and
 * the worker itself to NAME-worker.cjs, which starts faster because it has a code cache.
 */
import { fileURLToPath } from 'node:url';
import { isMainThread } from 'node:worker_threads';
import { loadFile } from './cached-code.js';
import { resetHeapFlags } from './heap-flags.js';

if (isMainThread) resetHeapFlags([...process.execArgv, ...(process.env.NODE_OPTIONS ?? '').split(' ')]);
loadFile(fileURLToPath(import.meta.url).replace(/\.js$/, '.cjs'));
