/**
 * How `process.execPath` is made to run a file of the program. The one file of a release (src/cli/one-file) is a Node that runs its own script
 * whatever it is given, and takes flags from its environment only.
 */
import { isSea } from 'node:sea';
import { fileURLToPath } from 'node:url';

/** Tells the one file that its first argument is a file to run, of the program in this directory. */
export const WORKER_OF = 'MESOCTL_WORKER_OF';

type Environment = Readonly<Record<string, string>>;

/** `flags`: for Node, such as NODE_OPTIONS allows, without blanks. */
export function nodeCommand(
  file: URL,
  flags: readonly string[],
  environment: Environment,
): { readonly args: readonly string[]; readonly environment: Environment } {
  const path = fileURLToPath(file);
  // A copy: Node adds to the environment that it is given.
  if (!isSea()) return { args: [...flags, path], environment: { ...environment } };
  const root = fileURLToPath(new URL('../../..', import.meta.url));
  const NODE_OPTIONS = [environment.NODE_OPTIONS ?? '', ...flags].join(' ').trim();
  return { args: [path], environment: { ...environment, NODE_OPTIONS, [WORKER_OF]: root } };
}
