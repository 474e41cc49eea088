/** Refuses commands that modify the cluster when the context is read-only. */

import { MesoError } from '../../base/error.js';
import { sh } from '../../base/text/shell-word.js';
import { type ClusterFlags, chooseCluster } from './choose-cluster.js';
import type { ClusterContext } from './contexts.js';

/** Declares that a command modifies the cluster: always, or unless the named flag makes it read-only. */
export type MutatesCluster = true | `unless --${string}`;

/**
 * Throws REFUSED for a read-only context, before any prompt or request. Cluster selection errors are left to the
 * command, which may have a more important error to report.
 */
export async function requireWritableContext(
  changes: MutatesCluster,
  flags: ClusterFlags & Readonly<Record<string, unknown>>,
  env: NodeJS.ProcessEnv,
): Promise<void> {
  if (changes !== true && flags[changes.slice('unless --'.length)] === true) return;
  const cluster = await chooseCluster(flags, env).catch(() => undefined);
  const context = cluster?.context;
  if (context?.readonly !== true) return;
  throw new MesoError('REFUSED', readonlyContextMessage(context), {
    details: { context: context.name },
    suggestions: [sh`mesoctl context add ${context.name} --force --no-readonly`],
  });
}

export function readonlyContextMessage({ name }: ClusterContext): string {
  return `the context ${name} is read-only: changes are not allowed`;
}
