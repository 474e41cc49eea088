/**
 * Builds the command that makes `process.execPath` run one of mesoctl's files. The single executable (src/cli/tools/single-executable)
 * always runs its embedded script, and accepts Node flags only through the environment.
 */
import { isSea } from 'node:sea';
import { fileURLToPath } from 'node:url';

/**
 * Environment variable that makes the single executable run the file in its first argument. The value is the program's
 * root directory.
 */
export const WORKER_ROOT_ENV = 'MESOCTL_WORKER_OF';

type Environment = Readonly<Record<string, string>>;

/**
 * Returns the arguments and environment that run `file`. `flags` must be allowed in NODE_OPTIONS and contain no spaces.
 */
export function buildNodeArgsAndEnv(
  file: URL,
  flags: readonly string[],
  environment: Environment,
): { readonly args: readonly string[]; readonly environment: Environment } {
  const path = fileURLToPath(file);
  // Copy the environment, because Node mutates the object that it receives.
  if (!isSea()) return { args: [...flags, path], environment: { ...environment } };
  const root = fileURLToPath(new URL('../../..', import.meta.url));
  const NODE_OPTIONS = [environment.NODE_OPTIONS ?? '', ...flags].join(' ').trim();
  return { args: [path], environment: { ...environment, NODE_OPTIONS, [WORKER_ROOT_ENV]: root } };
}
