/**
 * Starts worker threads from compiled JavaScript or, under the test runner, from TypeScript sources that Node cannot
 * load directly.
 */
import { createRequire } from 'node:module';
import { pathToFileURL } from 'node:url';
import { Worker, type WorkerOptions } from 'node:worker_threads';

/**
 * Starts the worker file `name` (without extension) in the directory of `moduleUrl`, the caller's `import.meta.url`.
 */
export function openWorker(moduleUrl: string, name: string, options: WorkerOptions = {}): Worker {
  if (!moduleUrl.endsWith('.ts')) return new Worker(new URL(`./${name}.js`, moduleUrl), options);
  // This path only runs from source, where dev dependencies are installed. The thread registers their loader itself,
  // because its parent may have been started without one.
  const loader = pathToFileURL(
    createRequire(moduleUrl)
      .resolve('tsx/esm/api')
      .replace(/\.cjs$/, '.mjs'),
  ).href;
  const file = new URL(`./${name}.ts`, moduleUrl).href;
  const bootstrap = `import('${loader}').then((tsx) => { tsx.register(); return import('${file}'); })`;
  return new Worker(bootstrap, { ...options, eval: true });
}
