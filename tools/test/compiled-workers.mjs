// A Vite plugin that makes source modules under test start their worker threads and helper processes from dist/.
// Starting one from TypeScript costs more than a second of CPU time, and tests start several hundred.
import { join, relative } from 'node:path';
import { pathToFileURL } from 'node:url';

const root = join(import.meta.dirname, '../..');
const sources = join(root, 'src/');

/** A module finds its worker relative to `import.meta.url`, and dist/ mirrors src/ (tools/bundle.mjs). */
export const compiledWorkers = {
  name: 'compiled-workers',
  enforce: 'pre',
  transform(code, path) {
    if (!path.startsWith(sources) || !/Worker\w*\(import\.meta\.url/.test(code)) return undefined;
    const compiled = join(root, 'dist', relative(sources, path).replace(/\.ts$/, '.js'));
    const url = JSON.stringify(pathToFileURL(compiled).href);
    return { code: code.replace(/(?<=Worker\w*\()import\.meta\.url/g, () => url), map: null };
  },
};
