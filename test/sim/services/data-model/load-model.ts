/**
 * Bundles the model with a private copy of the product, in which `boundary.ts` replaces sockets, files, processes and
 * the clock. The commands therefore run unchanged, and need no hooks for tests.
 */
import { join } from 'node:path';
import type { SourceChange } from '../../../harness/planted.js';
import { bundleModel } from '../bundle-model.js';
import type { Boundary } from './boundary.js';
import type { ObservedScenario, Outcome } from './session.js';

/** Plays a scenario, with at most one of the planted bugs switched on. */
export type Play = (scenario: ObservedScenario, bug?: SourceChange) => Promise<Outcome>;

/** Replaces an exported declaration. `keyword` is the text between `export` and its name. */
function replace(file: string, keyword: string, name: keyof Boundary): SourceChange {
  const to = `export const ${name} = (...args) => linked.boundary.${name}(...args);\n${keyword} replaced`;
  return { file, from: `export ${keyword} ${name}`, to };
}

function replaceMethod(file: string, method: string, parameter: string, name: keyof Boundary): SourceChange {
  const to = `  ${method}(...args) { return linked.boundary.${name}(...args); }\n  replaced(${parameter}`;
  return { file, from: `  ${method}(${parameter}`, to };
}

export const BOUNDARY: readonly SourceChange[] = [
  replace('cli/shared/sessions/session.ts', 'async function', 'withSession'),
  replace('cli/workloads/image/call-agents.ts', 'async function', 'findAgents'),
  replace('cli/workloads/sandbox/save-file.ts', 'async function', 'saveFile'),
  replace('client/http-request.ts', 'async function', 'sendRequest'),
  replace('client/within-timeout.ts', 'async function', 'withinTimeout'),
  replace('base/system/pause.ts', 'function', 'pause'),
  replaceMethod('services/api/connection/scheduler-connection.ts', 'request', 'request:', 'callScheduler'),
  replaceMethod('runtime/volumes/backup/restic.ts', '#start', 'args:', 'startRestic'),
  {
    file: 'cli/workloads/volume/import-volume.ts',
    from: "import { createReadStream } from 'node:fs';",
    to: 'const createReadStream = (path) => linked.boundary.openFile(path);',
  },
  { file: 'cli/shared/input/interrupts.ts', from: 'process.on(name, handler)', to: '' },
  { file: 'services/http/native/router.ts', from: 'verdictFeedOf(request.services);', to: '' },
];

/** Caches a pure function by its arguments. Seeds deploy similar files, and would spend a third of their time parsing. */
function memoize(file: string, name: string): SourceChange {
  const to = `const resultsOf${name} = new Map();
    export function ${name}(...args) {
      const [results, key] = [resultsOf${name}, JSON.stringify(args)];
      if (results.size > 5000) results.clear();
      if (!results.has(key)) results.set(key, uncached${name}(...args));
      return results.get(key);
    }
    function uncached${name}(`;
  return { file: `services/formats/native/${file}`, from: `export function ${name}(`, to };
}

export const CACHES = [
  memoize('parse-document.ts', 'parseDocument'),
  memoize('print-document.ts', 'toNativeDocument'),
  memoize('read-document.ts', 'readNativeDocument'),
  memoize('read-project.ts', 'readProjectDocument'),
];

export function loadModel(bugs: readonly SourceChange[] = []): Promise<Play> {
  return bundleModel(join(import.meta.dirname, 'session.ts'), bugs, [...BOUNDARY, ...CACHES]);
}
