/**
 * Bundles the model with a private copy of the product, in which `boundary.ts` replaces sockets, files, processes and
 * the clock. The commands therefore run unchanged, and need no hooks for tests.
 */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { compileFunction } from 'node:vm';
import { build, type Plugin } from 'esbuild';
import { applyChanges, type SourceChange } from '../../../harness/planted.js';
import type { Boundary } from './boundary.js';
import type { Scenario } from './scenario.js';
import type { Outcome } from './session.js';

/** Plays a scenario, with at most one of the planted bugs switched on. */
export type Play = (scenario: Scenario, bug?: SourceChange) => Promise<Outcome>;

const SOURCES = join(import.meta.dirname, '../../../../src');
/** The URL of every bundled module. The product finds its package.json from there. */
const MODULE_URL = new URL('../../../../src/base/system/bundle.js', import.meta.url);

/** Replaces an exported declaration. `keyword` is the text between `export` and its name. */
function replace(file: string, keyword: string, name: keyof Boundary): SourceChange {
  const to = `export const ${name} = (...args) => linked.boundary.${name}(...args);\n${keyword} replaced`;
  return { file, from: `export ${keyword} ${name}`, to };
}

function replaceMethod(file: string, method: string, parameter: string, name: keyof Boundary): SourceChange {
  const to = `  ${method}(...args) { return linked.boundary.${name}(...args); }\n  replaced(${parameter}`;
  return { file, from: `  ${method}(${parameter}`, to };
}

const BOUNDARY: readonly SourceChange[] = [
  replace('cli/cluster/session.ts', 'async function', 'withSession'),
  replace('cli/image/call-agents.ts', 'async function', 'findAgents'),
  replace('cli/sandbox/save-file.ts', 'async function', 'saveFile'),
  replace('client/http-request.ts', 'async function', 'sendRequest'),
  replace('client/within-timeout.ts', 'async function', 'withinTimeout'),
  replace('base/system/pause.ts', 'function', 'pause'),
  replaceMethod('services/api/connection/scheduler-connection.ts', 'request', 'request:', 'callScheduler'),
  replaceMethod('runtime/volumes/backup/restic.ts', '#start', 'args:', 'startRestic'),
  {
    file: 'cli/volume/import-volume.ts',
    from: "import { createReadStream } from 'node:fs';",
    to: 'const createReadStream = (path) => linked.boundary.openFile(path);',
  },
  { file: 'cli/input/interrupts.ts', from: 'process.on(name, handler)', to: '' },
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
  return { file: `services/spec/native/${file}`, from: `export function ${name}(`, to };
}

const CACHES = [
  memoize('parse-document.ts', 'parseDocument'),
  memoize('print-document.ts', 'toNativeDocument'),
  memoize('read-document.ts', 'readNativeDocument'),
  memoize('read-project.ts', 'readProjectDocument'),
];

/** Each of the `bugs` replaces an expression. They share one bundle, because building and warming it up takes seconds. */
export async function loadModel(bugs: readonly SourceChange[] = []): Promise<Play> {
  const planted = bugs.map((bug, i) => ({ ...bug, to: `(linked.bug === ${i} ? ${bug.to} : ${bug.from})` }));
  const changed = applyChanges([...BOUNDARY, ...CACHES, ...planted]);
  const plugin: Plugin = {
    name: 'changed-sources',
    setup: (bundler) =>
      bundler.onLoad({ filter: new RegExp(`/src/(${[...changed.keys()].join('|')})$`) }, ({ path }) => ({
        contents: changed.get(path.slice(SOURCES.length + 1)) ?? readFileSync(path),
        loader: 'ts',
      })),
  };
  const { outputFiles } = await build({
    entryPoints: [join(import.meta.dirname, 'session.ts')],
    bundle: true,
    write: false,
    format: 'cjs',
    platform: 'node',
    target: 'node20',
    supported: { 'object-rest-spread': false },
    packages: 'external',
    logLevel: 'error',
    define: { 'Date.now': 'linked.now', 'import.meta.url': JSON.stringify(MODULE_URL) },
    plugins: [plugin],
  });
  // In Node 20, `{ ...a, b }` gives each result a hidden class of its own, which slows down all code that reads it.
  const code = (outputFiles[0]?.text ?? '').replaceAll(/\b__spread(Values|Props)\(/g, 'Object.assign(');
  const module = { exports: {} as { play: Play } };
  const run = compileFunction(code, ['module', 'require', 'linked'], { filename: 'data-model' });
  const linked = { now: Date.now, bug: -1 };
  run(module, createRequire(import.meta.url), linked);
  return (scenario, bug) => {
    linked.bug = bug === undefined ? -1 : bugs.indexOf(bug);
    return module.exports.play(scenario);
  };
}
