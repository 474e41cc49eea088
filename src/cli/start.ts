/** CLI entry point. Loads the other modules from the code cache, because compiling takes longer than most commands. */
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { setUserEnvDefaults } from '../base/system/account.js';
import { loadFile } from '../base/system/cached-code.js';
import type * as completion from './completion/main.js';
import { redactProcessTitle } from './daemon/hide-token.js';
import type * as program from './main.js';

// The build writes the code cache with these (tools/code-cache.mjs).
export { compile, scripts } from '../base/system/cached-code.js';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));

/** Runs the CLI and exits the process. */
export async function start(): Promise<never> {
  if (process.argv[2] === 'master' && process.argv[3] === 'start') resetHeapFlags();
  redactProcessTitle();
  setUserEnvDefaults(process.env);
  const load = (path: string) => loadFile(join(ROOT, 'dist', path));
  if (process.argv[2] === '__complete') {
    // Completion must respond between keystrokes, so it skips loading oclif.
    const { completeMain } = load('cli/completion/main.cjs') as typeof completion;
    return completeMain(process.argv.slice(3));
  }
  const { buildOclifLoadOptions, main } = load('cli/main.cjs') as typeof program;
  return main(buildOclifLoadOptions(ROOT, load));
}

/**
 * Restores the defaults of the flags of bin/heap-flags.sh, because V8 accepts code caches only under the flags that wrote
 * them. The main thread keeps its limits, and worker threads get Node's.
 */
function resetHeapFlags(): void {
  for (const flag of ['--max-old-space-size=', '--max-semi-space-size='])
    if (process.execArgv.some((arg) => arg.startsWith(flag)))
      process.getBuiltinModule('node:v8').setFlagsFromString(`${flag}0`);
}
