/** CLI entry point. Loads the other modules from the code cache, because compiling takes longer than most commands. */

import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { setUserEnvDefaults } from '../base/system/account.js';
import { CachedCodeLoader } from '../base/system/cached-code.js';
import { isMasterStart, resetHeapFlags } from '../base/system/heap-flags.js';
import { beforeFirstV8FlagChange } from '../base/system/v8-flags.js';
import { redactProcessTitle } from './cluster/daemon/hide-token.js';
import type { CompiledModuleLoader } from './known-config.js';
import type * as program from './main.js';
import type * as completion from './tools/completion/main.js';

// The entry point of the npm package calls this (packaging/npm-bin.cjs).
export { restartMasterWithHeapFlags } from '../base/system/heap-flags.js';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
/** When a daemon saves its code cache. Later, V8 would have discarded the code that ran only at the start. */
const SAVE_CACHE_AFTER_MS = 5_000;

let loadFile: CompiledModuleLoader | undefined;

/** Runs the CLI and exits the process. */
export async function start(): Promise<never> {
  if (isMasterStart()) resetHeapFlags(process.execArgv);
  redactProcessTitle();
  setUserEnvDefaults(process.env);
  loadFile ??= createLoader();
  const load = loadFile;
  if (process.argv[2] === '__complete') {
    // Completion must respond between keystrokes, so it skips loading oclif.
    const { completeMain } = load('cli/tools/completion/main.cjs') as typeof completion;
    return completeMain(process.argv.slice(3));
  }
  const { buildOclifLoadOptions, main } = load('cli/main.cjs') as typeof program;
  return main((argv) => buildOclifLoadOptions(ROOT, load, argv));
}

function createLoader(): CompiledModuleLoader {
  const loader = new CachedCodeLoader(join(ROOT, 'dist'), process.env);
  const save = (status = 0) => loader.save({ isComplete: status === 0 });
  process.once('exit', save);
  setTimeout(save, SAVE_CACHE_AFTER_MS).unref();
  beforeFirstV8FlagChange(save);
  return (path) => loader.load(path);
}
