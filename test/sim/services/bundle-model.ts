/** Bundles a model with a private copy of the product, which runs several times faster than the test runner's modules. */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { compileFunction } from 'node:vm';
import { build, type Plugin } from 'esbuild';
import { applyChanges, type SourceChange } from '../../harness/planted.js';

const SOURCES = join(import.meta.dirname, '../../../src');
/** The URL of every bundled module. The product finds its package.json from there. */
const MODULE_URL = new URL('../../../src/base/system/bundle.js', import.meta.url);

/**
 * Returns the function `play` of the module `entry`, with a second parameter that switches on one of the `bugs`. Each bug
 * replaces an expression. They share one bundle, because building and warming it up takes seconds.
 */
export async function bundleModel<Scenario, Outcome>(
  entry: string,
  bugs: readonly SourceChange[],
  changes: readonly SourceChange[] = [],
): Promise<(scenario: Scenario, bug?: SourceChange) => Outcome> {
  const planted = bugs.map((bug, i) => ({ ...bug, to: `(linked.bug === ${i} ? ${bug.to} : ${bug.from})` }));
  const changed = applyChanges([...changes, ...planted]);
  const plugin: Plugin = {
    name: 'changed-sources',
    setup: (bundler) =>
      bundler.onLoad({ filter: new RegExp(`/src/(${[...changed.keys()].join('|')})$`) }, ({ path }) => ({
        contents: changed.get(path.slice(SOURCES.length + 1)) ?? readFileSync(path),
        loader: 'ts',
      })),
  };
  const { outputFiles } = await build({
    entryPoints: [entry],
    bundle: true,
    write: false,
    format: 'cjs',
    platform: 'node',
    target: 'node26',
    supported: { 'object-rest-spread': false },
    packages: 'external',
    logLevel: 'error',
    define: { 'Date.now': 'linked.now', 'import.meta.url': JSON.stringify(MODULE_URL) },
    plugins: [plugin],
  });
  // `{ ...a, b }` can give each result a hidden class of its own, which slows down all code that reads it.
  const code = (outputFiles[0]?.text ?? '').replaceAll(/\b__spread(Values|Props)\(/g, 'Object.assign(');
  const module = { exports: {} as { play(scenario: Scenario): Outcome } };
  const run = compileFunction(code, ['module', 'require', 'linked'], { filename: 'model' });
  const linked = { now: Date.now, bug: -1 };
  run(module, createRequire(import.meta.url), linked);
  return (scenario, bug) => {
    linked.bug = bug === undefined ? -1 : bugs.indexOf(bug);
    return module.exports.play(scenario);
  };
}
