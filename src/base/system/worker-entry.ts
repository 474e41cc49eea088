/**
 * The entry point of each worker thread and worker process. The build (tools/bundle.mjs) writes it to NAME-worker.js, and
 * the worker itself to NAME-worker.cjs, which starts faster because it has a code cache.
 */
import { fileURLToPath } from 'node:url';
import { loadFile } from './cached-code.js';

loadFile(fileURLToPath(import.meta.url).replace(/\.js$/, '.cjs'));
