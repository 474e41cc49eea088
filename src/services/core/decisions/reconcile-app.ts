/**
 * Decides what to launch and stop for one app: `phaseOf` reads the rollout, `targets` gives each configuration a count,
 * and `converge` meets the counts. Pure and stateless. `test/sim/services/reconciler` checks the invariants.
 */

import type { App } from '../../records/apps.js';
import type { Instance } from '../../records/instances.js';
import type { Reservation } from '../../records/reservations.js';
import { neverRunsTwice } from '../../spec/app-traits.js';
import type { KillReason, ReconcileDecision } from '../model/records.js';
import type { InstanceIndex, InstancesByStatus } from '../state/instance-index.js';
import { countLive } from '../state/instance-index.js';
import type { Target } from './converge.js';
import { converge, countRestarting } from './converge.js';
import type { Phase } from './phases.js';
import type { ByConfiguration, InstanceCounts } from './targets.js';
import { sum, targets } from './targets.js';
import { chooseReplaced, chooseVictims, createAgeComparator } from './victims.js';

export interface ReconcileInput {
  readonly app: App;
  readonly phase: Phase;
  readonly instanceIndex: InstanceIndex;
  /** Ids of instances that must not be replaced yet. */
  readonly irreplaceableIds?: ReadonlySet<string> | undefined;
  /** The reservations by instance id. Set for an app with persistent volumes. */
  readonly reservations?: { get(instanceId: string): Reservation | undefined } | undefined;
}

/** Returns all launches, and at most `limit` stops. The next call returns the remainder. */
export function reconcileApp(input: ReconcileInput, limit = Number.POSITIVE_INFINITY): ReconcileDecision {
  const { app, irreplaceableIds, instanceIndex, phase } = input;
  const all = Array.from(instanceIndex.configIds(), (id) => instanceIndex.of(id));
  if (app.isDeleting) return stopAll(all, 'deleted', limit);
  const restrict = (decision: ReconcileDecision) =>
    neverRunsTwice(app.spec) ? limitToOneTask(phase, all, decision) : decision;
  if (phase.name === 'moving' && phase.wanted === 0) return restrict(stopAll(all, 'surplus', limit));
  const targetsById = targetsOf(phase, instanceIndex);
  const isReplacing = phase.name === 'moving' && keepsOldInstances(phase, targetsById, instanceIndex);
  const limits = {
    minReady: phase.minReady,
    maxRunning: isReplacing ? phase.maxRunning : Number.POSITIVE_INFINITY,
    maxStops: limit,
    chooseVictims: (instances: InstancesByStatus, count: number, why: KillReason) =>
      why === 'rollout'
        ? chooseReplaced(instances, count, irreplaceableIds)
        : chooseVictims(app.spec, [instances], count),
  };
  const { launch, end } = scaleDownResidents(input, all, limit) ?? converge(targetsById, limits, instanceIndex);
  return restrict({ launch, end: [...stopLeaving(phase, all), ...end].slice(0, limit) });
}

/**
 * Returns the target instance count of each configuration. After a takeover, an unconfirmed instance may turn out to be
 * ready, unready or lost, so the targets allow only launches and stops that are correct in all three cases.
 */
export function targetsOf(phase: Phase, index: InstanceIndex): ByConfiguration<Target> {
  const ids = [...index.configIds()];
  const counted = ids.map((id) => [id, countsOf(phase, index.of(id), id !== phase.current)] as const);
  const targetsIf = (assume: (id: string) => keyof PossibleCounts) =>
    targets(phase, new Map(counted.map(([id, counts]) => [id, counts[assume(id)]])));
  const isCertain = ids.every((id) => index.of(id).unconfirmed.size === 0);
  return new Map(
    Array.from(
      targetsIf(() => 'ready'),
      ([id, count]) => [
        id,
        {
          launchUpTo: isCertain ? count : (targetsIf((other) => (other === id ? 'unready' : 'ready')).get(id) ?? 0),
          stopDownTo: isCertain ? count : (targetsIf((other) => (other === id ? 'ready' : 'lost')).get(id) ?? 0),
          why: phase.name === 'moving' && id !== phase.current ? 'rollout' : 'surplus',
        },
      ],
    ),
  );
}

/** The counts of one configuration for each possible state of its unconfirmed instances. */
type PossibleCounts = Readonly<Record<'ready' | 'unready' | 'lost', InstanceCounts>>;

/** Counts a configuration's instances. Only old configurations need `proven`, which requires a scan. */
function countsOf(phase: Phase, instances: InstancesByStatus, isOld: boolean): PossibleCounts {
  const { ready, starting, unconfirmed, unreachable, unready, waiting } = instances;
  let proven = 0;
  if (isOld) for (const { hasBeenReady } of unready.values()) if (hasBeenReady === true) proven++;
  // An unreachable task may still be serving, and its volumes are of no use to a replacement meanwhile.
  if (phase.replacesUnproven === true) proven += unreachable.size;
  const notReady = waiting.size + starting.size + unready.size + unreachable.size + countRestarting(instances);
  const lost = { ready: ready.size, proven, unproven: notReady - proven };
  return {
    lost,
    ready: { ...lost, ready: lost.ready + unconfirmed.size },
    unready: { ...lost, unproven: lost.unproven + unconfirmed.size },
  };
}

/**
 * Whether instances of old configurations remain after this decision. Surplus instances that are waiting or unreachable
 * do not remain, because stopping removes them immediately.
 */
function keepsOldInstances({ current }: Phase, targetsById: ByConfiguration<Target>, index: InstanceIndex): boolean {
  return [...targetsById].some(([id, { stopDownTo }]) => {
    const instances = index.of(id);
    return (
      id !== current && (stopDownTo > 0 || countTasks(instances) > instances.waiting.size + instances.unreachable.size)
    );
  });
}

function countTasks(instances: InstancesByStatus): number {
  return countLive(instances) + instances.leaving.size + instances.stopping.size;
}

function stopAll(all: readonly InstancesByStatus[], why: KillReason, limit: number): ReconcileDecision {
  const end: ReconcileDecision['end'][number][] = [];
  for (const { stopping: _, ...others } of all)
    for (const instances of Object.values(others))
      for (const instance of instances.values()) {
        if (end.length >= limit) return { launch: [], end };
        end.push({ instance, why });
      }
  return { launch: [], end };
}

/**
 * Scales down an app with persistent volumes before its update continues. Instances are chosen by the age of their
 * volumes, regardless of configuration, because the choice decides which data stays in use. Returns undefined unless
 * such an app is in the `moving` phase, has a surplus and still has old instances.
 */
function scaleDownResidents(
  { app: { spec }, instanceIndex, phase, reservations }: ReconcileInput,
  all: readonly InstancesByStatus[],
  limit: number,
): ReconcileDecision | undefined {
  if (reservations === undefined || phase.name !== 'moving') return undefined;
  const current = instanceIndex.of(phase.current);
  const surplus = sum(all.map((instances) => countLive(instances) - instances.unconfirmed.size)) - spec.instances;
  if (surplus <= 0 || all.every((instances) => instances === current || countLive(instances) === 0)) return undefined;
  const createdAt = ({ id, phaseSince }: Instance) => reservations.get(id)?.createdAt ?? phaseSince;
  const victims = chooseVictims(spec, all, Math.min(limit, surplus), createdAt);
  return { launch: [], end: victims.map((instance) => ({ instance, why: 'surplus' })) };
}

/**
 * Selects instances to stop on agents entering maintenance. A ready instance stops only when enough other instances are
 * ready to meet the desired count. An unready instance stops at once, unless its status is unconfirmed, or the app both
 * lacks a secret and has too few ready instances.
 */
function stopLeaving({ lacksSecret, wanted }: Phase, all: readonly InstancesByStatus[]): ReconcileDecision['end'] {
  const leaving = all.flatMap((instances) => [...instances.leaving.values()]);
  const serving = leaving.filter(({ isReady }) => isReady).sort(createAgeComparator('OLDEST_FIRST'));
  const idle = leaving.filter(({ isReady, phase, task }) => !isReady && !(phase === 'running' && task === undefined));
  const spare = sum(all.map(({ ready }) => ready.size)) + serving.length - wanted;
  return [...(lacksSecret && spare < 0 ? [] : idle), ...serving.slice(0, Math.max(0, spare))].map((instance) => ({
    instance,
    why: 'maintenance',
  }));
}

/**
 * Restricts a decision to one task. A single-instance app launches a task only when its previous task has ended, was
 * given up under `unreachableStrategy`, or was killed by an operator while it was unreachable. For a protected driver
 * volume, `deferSecondWriters` waits in the last two cases too.
 */
function limitToOneTask(
  { current, lacksSecret }: Phase,
  all: readonly InstancesByStatus[],
  decision: ReconcileDecision,
): ReconcileDecision {
  // Keep unreachable instances: removing one only deletes its record, and its task may still be running.
  const end = decision.end.filter(({ instance }) => instance.phase !== 'unreachable');
  // Stop an outdated task on a draining agent immediately. Normally it would stop once its replacement is ready, but a
  // single-instance app cannot launch the replacement first, so the update would stall until the maintenance.
  if (!lacksSecret && decision.launch.some(({ configId }) => configId === current))
    for (const instance of all.flatMap(({ leaving }) => [...leaving.values()]))
      if (instance.configId !== current) end.push({ instance, why: 'maintenance' });
  const hasTask = all.some((instances) => countTasks(instances) > 0);
  return { launch: hasTask ? [] : decision.launch.slice(0, 1).map(({ configId }) => ({ configId, count: 1 })), end };
}
