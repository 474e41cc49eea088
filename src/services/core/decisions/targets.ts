/**
 * Derives how many instances each configuration of an app should have now. Nothing is stored, so a takeover computes the
 * same counts. Pure.
 *
 * The share of the old configurations is reserved first, so a failing version cannot fill the capacity. An update still
 * progresses, because `maxRunning` exceeds `minReady`.
 */
import type { Phase } from './phases.js';

/** The instances of one configuration, without those that are draining, replaced or stopping for good. */
export interface InstanceCounts {
  readonly ready: number;
  /** Running instances that have been ready, and may just be awaiting their next check. */
  readonly proven: number;
  /** All other instances that are not ready. */
  readonly unproven: number;
}

/** Values by configuration id. */
export type ByConfiguration<Value> = ReadonlyMap<string, Value>;

const NO_INSTANCES: InstanceCounts = { ready: 0, proven: 0, unproven: 0 };

/**
 * Returns the target instance count of each configuration in `counts`, and of the previous and current configurations.
 * The current configuration is the last entry.
 */
export function targets(phase: Phase, counts: ByConfiguration<InstanceCounts>): ByConfiguration<number> {
  const current = counts.get(phase.current) ?? NO_INSTANCES;
  const old = new Map([...counts].filter(([id]) => id !== phase.current));
  // Subtract ready new instances from the restore limit, so that scaling up during an update launches no old ones.
  const restoreUpTo = phase.maxRestored - (phase.name === 'moving' ? current.ready : 0);
  const result = divideOldShare(phase, old, oldShareOf(phase, current, old), restoreUpTo);
  return result.set(phase.current, Math.max(0, currentTargetOf(phase, current, sum([...result.values()]))));
}

function oldShareOf(phase: Phase, current: InstanceCounts, old: ByConfiguration<InstanceCounts>): number {
  const { maxRestored, minReady, previous, wanted } = phase;
  switch (phase.name) {
    case 'moving':
      // A task in a crash loop is briefly ready after each start, which must not stop an old instance. One place stays
      // free for it, so that it can recover.
      if (phase.isInCrashLoop)
        return Math.max(minReady - current.ready, Math.min(countUsable(phase, old), wanted, phase.maxRunning - 1));
      return minReady - current.ready;
    case 'canary':
      return maxRestored;
    case 'halted': {
      if (previous === undefined) return sum(Array.from(old.values(), totalOf));
      const existing = countUsable(phase, old);
      const forMinimum = neededWhileHalted(phase, current);
      return Math.min(maxRestored, Math.max(existing, phase.total - keptWhileHalted(phase, current), forMinimum));
    }
    case 'ended':
      // Keep the ready old instances. Keep unready old instances only if they displace no ready new instance.
      return Math.min(wanted, Math.max(sum(Array.from(old.values(), ({ ready }) => ready)), wanted - current.ready));
  }
}

/** Counts the old instances that have been ready, or that run the previous configuration. */
function countUsable({ previous }: Phase, old: ByConfiguration<InstanceCounts>): number {
  return sum(Array.from(old, ([id, { proven, ready, unproven }]) => ready + proven + (id === previous ? unproven : 0)));
}

function currentTargetOf(phase: Phase, current: InstanceCounts, old: number): number {
  const { maxRunning, previous, wanted } = phase;
  switch (phase.name) {
    case 'moving':
      return Math.min(wanted, maxRunning - old);
    case 'canary':
      return phase.startsCanaries ? phase.canaries : Math.min(phase.canaries, totalOf(current));
    case 'halted': {
      const kept = keptWhileHalted(phase, current);
      // Without a previous configuration, the current one replaces lost instances.
      return previous === undefined ? Math.max(kept, phase.total - old) : kept;
    }
    case 'ended':
      return wanted - old;
  }
}

/** Returns how many old instances a halted rollout needs to keep the minimum number of instances ready. */
function neededWhileHalted({ maxRestored, minReady }: Phase, current: InstanceCounts): number {
  return Math.max(0, Math.min(minReady, maxRestored) - current.ready);
}

function keptWhileHalted(phase: Phase, current: InstanceCounts): number {
  return Math.min(totalOf(current), phase.wanted, phase.maxRunning - neededWhileHalted(phase, current));
}

/**
 * Divides `share` instances among the old configurations, keeping the most useful instances first. The remainder
 * becomes launches of the previous configuration, if allowed.
 */
function divideOldShare(
  { maxRestored, previous, replacesUnproven }: Phase,
  old: ByConfiguration<InstanceCounts>,
  share: number,
  restoreUpTo: number,
): Map<string, number> {
  // Sort the other configurations newest first. Their ids are timestamps.
  const others = [...old.keys()].filter((id) => id !== previous).sort((a, b) => (a < b ? 1 : -1));
  const ids = previous === undefined ? others : [previous, ...others];
  const result = new Map(ids.map((id) => [id, 0]));
  let left = Math.max(0, share);
  const give = (id: string, count: number): void => {
    const given = Math.max(0, Math.min(left, count));
    result.set(id, (result.get(id) ?? 0) + given);
    left -= given;
  };
  for (const id of ids) give(id, old.get(id)?.ready ?? 0);
  for (const id of ids) give(id, old.get(id)?.proven ?? 0);
  if (previous !== undefined && maxRestored > 0) {
    give(previous, old.get(previous)?.unproven ?? 0);
    give(previous, restoreUpTo - sum([...result.values()]));
  } else if (replacesUnproven !== true) for (const id of ids) give(id, old.get(id)?.unproven ?? 0);
  return result;
}

function totalOf({ proven, ready, unproven }: InstanceCounts): number {
  return ready + proven + unproven;
}

export function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
