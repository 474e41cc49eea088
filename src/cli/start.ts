/** CLI entry point. Loads the other modules from the code cache, because compiling takes longer than most commands. */

import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { setUserEnvDefaults } from '../base/system/account.js';
import { loadFile } from '../base/system/cached-code.js';
import { isMasterStart, resetHeapFlags } from '../base/system/heap-flags.js';
import { redactProcessTitle } from './cluster/daemon/hide-token.js';
import type * as program from './main.js';
import { normalizeDashes } from './shared/args/arguments.js';
import type * as completion from './tools/completion/main.js';

// The build writes the code cache with these (tools/code-cache.mjs).
export { compile, loadFile, scripts } from '../base/system/cached-code.js';
// The entry point of the npm package calls this (packaging/npm-bin.cjs).
export { restartMasterWithHeapFlags } from '../base/system/heap-flags.js';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));

/** Runs the CLI and exits the process. */
export async function start(): Promise<never> {
  if (isMasterStart()) resetHeapFlags(process.execArgv);
  redactProcessTitle();
  setUserEnvDefaults(process.env);
  const load = (path: string) => loadFile(join(ROOT, 'dist', path));
  if (process.argv[2] === '__complete') {
    // Completion must respond between keystrokes, so it skips loading oclif.
    const { completeMain } = load('cli/tools/completion/main.cjs') as typeof completion;
    return completeMain(process.argv.slice(3));
  }
  const [noun, verb, ...flags] = process.argv.slice(2);
  // `app list` runs from a separate bundle (tools/app-list-main.mjs), except with `--help`, which that bundle lacks.
  if (noun === 'app' && verb === 'list' && !normalizeDashes(flags).some((flag) => flag === '--help' || flag === '-h'))
    return (load('cli/app-list-main.cjs') as { runAppList(root: string): Promise<never> }).runAppList(ROOT);
  const { buildOclifLoadOptions, main } = load('cli/main.cjs') as typeof program;
  return main((argv) => buildOclifLoadOptions(ROOT, load, argv));
}
