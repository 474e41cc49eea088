/** What a context forbids: commands that change the cluster, where it is read-only. */

import { MesoError } from '../../base/error.js';
import { sh } from '../../base/text/shell-word.js';
import { type ClusterFlags, chooseCluster } from './choose-cluster.js';
import type { Context } from './contexts.js';

/** A command that changes the cluster: always, or unless a flag is given with which it only looks. */
export type Changes = true | `unless --${string}`;

/** Throws REFUSED before anything is asked or sent. Of a cluster that is none the command tells itself, if it has nothing more important to say. */
export async function refuseReadonly(
  changes: Changes,
  flags: ClusterFlags & Readonly<Record<string, unknown>>,
  env: NodeJS.ProcessEnv,
): Promise<void> {
  if (changes !== true && flags[changes.slice('unless --'.length)] === true) return;
  const cluster = await chooseCluster(flags, env).catch(() => undefined);
  const context = cluster?.context;
  if (context?.readonly !== true) return;
  throw new MesoError('REFUSED', readonlyText(context), {
    details: { context: context.name },
    suggestions: [sh`mesoctl context add ${context.name} --force --no-readonly`],
  });
}

export function readonlyText({ name }: Context): string {
  return `the context ${name} is read-only: nothing is changed there`;
}
