/** Predicts when the pieces of a claim become free on a chosen agent. */
import { Resources } from '../resources/resources.js';
import type { AllocatorClaims, ClaimedAgent, ClaimKey, RunningUse } from './types.js';

export interface TimedUse {
  readonly resources: Resources;
  /** The latest time at which the resources are released. Infinity if there is no deadline. */
  readonly endsAtMs: number;
}

export function toRunningUse(
  use: TimedUse & { readonly frameworkId: string; readonly startedAtMs: number },
  nowMs: number,
): RunningUse {
  const { endsAtMs, frameworkId, resources, startedAtMs } = use;
  return { frameworkId, resources, ageMs: nowMs - startedAtMs, leftMs: endsAtMs - nowMs };
}

/** Returns the uses that terminate until the pieces fit, in that order, or undefined if all of them do not suffice. */
export function findAwaited<Use extends TimedUse>(
  claims: AllocatorClaims,
  key: ClaimKey,
  { agentId, missing, pieces }: ClaimedAgent,
  uses: readonly Use[],
): readonly Use[] | undefined {
  if (missing.size === 0) return [];
  const relevant = uses.filter(({ resources }) => resources.entries.some(({ kind }) => missing.has(kind.name)));
  let freed = Resources.empty;
  for (const [index, { resources }] of relevant.sort((a, b) => a.endsAtMs - b.endsAtMs || 0).entries()) {
    freed = freed.add(resources);
    if (claims.countFitting(key, agentId, freed) >= pieces) return relevant.slice(0, index + 1);
  }
  return undefined;
}
