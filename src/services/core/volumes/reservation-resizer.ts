/**
 * Carries out resize plans: it requests offers, sends the operations and retries them. Its state is not stored. A lost
 * operation leaves the plan unchanged and is sent again, and a duplicate RESERVE becomes surplus.
 *
 * Invariant: a reservation has at most one ACCEPT in flight, and plans are executed only on a confirmed inventory.
 */

import { backoffMs } from '../../../base/backoff.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { contentsUsedBy, reservationContentsOf, shortfallOf } from '../../placement/reservation-sizing.js';
import {
  buildReserveOperations,
  buildUnreserveOperations,
  labelledMemberIndexOf,
  reservedResourcesByInstance,
} from '../../placement/reserved-resources.js';
import {
  buildGrowOperations,
  buildTrimOperations,
  takeShortfall,
  toResourceShortage,
} from '../../placement/resize-operations.js';
import type { Reservation, ResizeStatus, ResourceShortage } from '../../records/reservations.js';
import { isDeepEqual } from '../../spec/configuration.js';
import { requestNewOffers } from '../reservations/reservation-users.js';
import { updateDetails } from '../reservations/transitions.js';
import type { AppEntry } from '../state/app-entry.js';
import { type InventoryEntry, isInventoryConfirmed } from '../state/reservation-inventory.js';
import { compareByPreference, presenceOf } from '../state/reservation-states.js';
import { planResize, type ResizePlan, sizingOf } from '../state/resize-plan.js';
import type { ResizeHandler, ServicesContext } from '../step/context.js';
import { isOperationFailure } from './operation-updates.js';

/** Operations without any outcome after this time are presumed lost. */
const OUTCOME_TIMEOUT_MS = 10_000;
/** How long the inventory may lag behind a finished operation. They arrive on different connections. */
const INVENTORY_TIMEOUT_MS = 300_000;
const FIRST_RETRY_MS = 1_000;
const MAX_RETRY_MS = 60_000;
/** After this many failures of GROW_VOLUME, the instance is not stopped for another attempt until the app changes. */
const MAX_GROWTH_FAILURES = 3;

interface Attempt {
  readonly operationIds: readonly string[];
  readonly isGrowth: boolean;
  /** The inventory entry from which the operations were planned. */
  readonly basis: InventoryEntry;
  /** When the wait for a newer entry ends, in monotonic ms. */
  untilMs: number;
  outcome?: 'finished' | 'failed';
}

/** The progress of one reservation towards one version of its app. */
interface Progress {
  readonly appVersion: string;
  attempt?: Attempt | undefined;
  failures: number;
  growthFailures: number;
  failure?: string;
  retryAtMs: number;
  /** What the agent's last offer lacked. */
  missing?: ResourceShortage | undefined;
  /** Set while an offer is needed. A change of `key` revives offers that were declined. */
  demand?: { readonly role: string; readonly key: string } | undefined;
}

export class ReservationResizer implements ResizeHandler {
  /** Progress by instance id, only for reservations that differ from their app. */
  readonly #progress = new Map<string, Progress>();

  needsOffer({ instanceId }: Reservation): boolean {
    return this.#progress.get(instanceId)?.demand !== undefined;
  }

  /** Whether the reservation's inventory entry is confirmed and reflects every operation sent so far. */
  isSettled({ now, state }: ServicesContext, reservation: Reservation): boolean {
    const attempt = this.#progress.get(reservation.instanceId)?.attempt;
    const isInFlight =
      attempt !== undefined && attempt.basis === state.inventory.of(reservation) && now.monotonicMs < attempt.untilMs;
    return !isInFlight && isInventoryConfirmed(state.agents.get(reservation.place.agentId));
  }

  /** Drops the progress of a reservation that needs no resizing any more. */
  forget({ state, volumes }: ServicesContext, instanceId: string): void {
    state.resizes.delete(instanceId);
    if (this.#progress.delete(instanceId)) volumes.invalidateDemand();
  }

  /** Updates the demand for offers and the reported status of the app's reservations. */
  review(context: ServicesContext, appEntry: AppEntry): void {
    const { state } = context;
    for (const reservation of state.reservations.of(appEntry.app.spec.id)) {
      if (reservation.move?.isLeaving) this.forget(context, reservation.instanceId);
      if (presenceOf(reservation) !== 'created' || reservation.move?.isLeaving) continue;
      const entry = state.inventory.of(reservation);
      const before = state.resizes.get(reservation.instanceId);
      if (entry === undefined) this.forget(context, reservation.instanceId);
      const status =
        entry === undefined
          ? unlistedStatusOf(appEntry, reservation)
          : this.#review(context, appEntry, reservation, entry);
      if (status === undefined) state.resizes.delete(reservation.instanceId);
      else state.resizes.set(reservation.instanceId, status);
      if (isDeepEqual(before, status)) continue;
      appEntry.revision++;
      context.changed.add(reservation.appId);
    }
  }

  #review(
    context: ServicesContext,
    appEntry: AppEntry,
    reservation: Reservation,
    entry: InventoryEntry,
  ): ResizeStatus | undefined {
    const { instanceId, releasedVolumes, role } = reservation;
    const plan = planResize(appEntry, reservation, entry.contents, context.state.principal);
    const { growTo, obstacle, shortfall, surplus } = plan;
    const isSettled = this.isSettled(context, reservation);
    if (isSettled && releasedVolumes?.some((path) => entry.contents.volumes.has(path)) === false)
      updateDetails(context, reservation, { releasedVolumes: undefined });
    const steps = [obstacle === undefined ? shortfall : undefined, growTo, surplus, releasedVolumes].map(Boolean);
    const hasWork = steps.includes(true);
    if (!hasWork && obstacle === undefined && !this.#progress.has(instanceId)) return undefined;
    const progress = this.#progressOf(appEntry, instanceId);
    const isDue = hasWork && isSettled && progress.retryAtMs <= context.now.monotonicMs;
    const key = [appEntry.app.version, appEntry.instances.get(instanceId)?.phase, ...steps].join();
    const demand = isDue ? { role, key } : undefined;
    if (!isDeepEqual(progress.demand, demand)) context.volumes.invalidateDemand();
    progress.demand = demand;
    const isOutdated =
      (appEntry.instances.get(instanceId)?.configId ?? appEntry.app.lastConfigChangeAt) !==
      appEntry.app.lastConfigChangeAt;
    if (hasWork || obstacle !== undefined || !isSettled || isOutdated) return statusOf(plan, progress);
    this.forget(context, instanceId);
    return undefined;
  }

  #progressOf({ app }: AppEntry, instanceId: string): Progress {
    const known = this.#progress.get(instanceId);
    if (known?.appVersion === app.version) return known;
    const progress = {
      appVersion: app.version,
      attempt: known?.attempt,
      demand: known?.demand,
      failures: 0,
      growthFailures: 0,
      retryAtMs: 0,
    };
    this.#progress.set(instanceId, progress);
    return progress;
  }

  /** Returns the operations for the first reservation that can use the offer. The others get the agent's next offer. */
  operationsFor(context: ServicesContext, offer: mesos.Offer): readonly mesos.Offer_Operation[] {
    if (this.#progress.size === 0) return [];
    const { state } = context;
    const candidates = state.inventory.onAgent(offer.agent_id.value).flatMap((entry) => {
      const reservation = state.reservations.get(entry.instanceId);
      const isWanted =
        this.#progress.get(entry.instanceId)?.demand !== undefined && entry.role === offer.allocation_info?.role;
      return isWanted && reservation !== undefined && state.inventory.of(reservation) === entry
        ? [{ entry, reservation }]
        : [];
    });
    for (const { entry, reservation } of candidates.sort((a, b) => compareByPreference(a.reservation, b.reservation))) {
      const appEntry = state.appEntry(reservation.appId);
      if (appEntry === undefined || reservation.move?.isLeaving || !this.isSettled(context, reservation)) continue;
      const progress = this.#progressOf(appEntry, reservation.instanceId);
      const plan = planForOffer(offer, entry, (contents) =>
        planResize(appEntry, reservation, contents, state.principal),
      );
      const { missing } = progress;
      const operations = buildOperations(context, offer, { entry, plan, progress, reservation });
      // Reconciling the app can revive offers, so doing it for every declined offer would loop.
      if (operations.length > 0 || !isDeepEqual(missing, progress.missing)) context.changed.add(reservation.appId);
      if (operations.length > 0) return beginAttempt(context, operations, { entry, plan, progress, reservation });
    }
    return [];
  }

  operationUpdated(context: ServicesContext, { message, operation_id, state }: mesos.OperationStatus): void {
    for (const [instanceId, progress] of this.#progress) {
      const { attempt } = progress;
      if (attempt?.operationIds.includes(operation_id?.value ?? '') !== true || attempt.outcome === 'failed') continue;
      const reservation = context.state.reservations.get(instanceId);
      if (reservation === undefined) return;
      if (isOperationFailure(state)) recordFailure(context, reservation, progress, message ?? state);
      else if (state === 'OPERATION_FINISHED') {
        attempt.outcome = 'finished';
        attempt.untilMs = reviewAfter(context, reservation, INVENTORY_TIMEOUT_MS);
      }
    }
  }
}

interface Resize {
  readonly reservation: Reservation;
  readonly entry: InventoryEntry;
  readonly plan: ResizePlan;
  readonly progress: Progress;
}

/**
 * Plans from the inventory, which may predate an UNRESERVE. An offer with all volumes shows an idle reservation as it
 * is now, so the surplus then comes from the offer.
 */
function planForOffer(
  offer: mesos.Offer,
  { contents, instanceId }: InventoryEntry,
  planFor: (contents: InventoryEntry['contents']) => ResizePlan,
): ResizePlan {
  const plan = planFor(contents);
  if (plan.surplus === undefined) return plan;
  const offered = reservationContentsOf(reservedResourcesByInstance(offer).get(instanceId)?.resources ?? []);
  return offered.volumes.size === contents.volumes.size ? { ...plan, surplus: planFor(offered).surplus } : plan;
}

/** Builds the next step of a plan. Surplus is released before anything is reserved, because the shortfall may need it. */
function buildOperations(
  { options: { random }, state }: ServicesContext,
  offer: mesos.Offer,
  { entry, plan, progress, reservation }: Resize,
): readonly mesos.Offer_Operation[] {
  const { instanceId, releasedVolumes = [], role } = reservation;
  const offered = reservedResourcesByInstance(offer).get(instanceId)?.resources ?? [];
  const released = releasedVolumes.flatMap((path) => reservationContentsOf(offered).volumes.get(path) ?? []);
  const next = [
    plan.growTo && buildGrowOperations(offered, plan.growTo),
    plan.surplus && buildTrimOperations(offered, plan.surplus, random),
    released.length > 0 ? buildUnreserveOperations(released) : undefined,
  ].find((operations) => operations !== undefined && operations.length > 0);
  if (next !== undefined || plan.shortfall === undefined || plan.obstacle !== undefined) return next ?? [];
  const taken = takeShortfall(offer, plan.shortfall, { instanceId, random, fixedPorts: state.fixedHostPorts.all });
  progress.missing = 'missing' in taken ? taken.missing : undefined;
  if ('missing' in taken) return [];
  // Disk space can join a volume only if their reservations are equal, even after the framework id has changed.
  const principal = state.principal ?? entry.resources[0]?.reservations?.at(-1)?.principal;
  const owner = { frameworkId: entry.frameworkId ?? '', instanceId, memberIndex: labelledMemberIndexOf(entry) };
  return buildReserveOperations(taken.resources, { ...owner, principal, role }).operations;
}

/** Records that the operations are in flight, and returns them with unique ids. */
function beginAttempt(
  context: ServicesContext,
  operations: readonly mesos.Offer_Operation[],
  { entry, progress, reservation }: Resize,
): readonly mesos.Offer_Operation[] {
  if (reservation.mayBeSplit !== true) updateDetails(context, reservation, { mayBeSplit: true });
  const identified = operations.map((one) => ({ ...one, id: { value: `resize.${context.options.uuid()}` } }));
  const types = operations.map(({ type }) => type);
  progress.attempt = {
    operationIds: identified.map(({ id }) => id.value),
    isGrowth: types.includes('GROW_VOLUME'),
    basis: entry,
    untilMs: reviewAfter(context, reservation, OUTCOME_TIMEOUT_MS),
  };
  context.outbox.log('info', 'resizing a reservation', {
    instance: entry.instanceId,
    host: entry.host,
    operations: types,
  });
  return identified;
}

function recordFailure(context: ServicesContext, reservation: Reservation, progress: Progress, reason: string): void {
  const { attempt } = progress;
  if (attempt === undefined) return;
  if (attempt.outcome !== 'finished') attempt.untilMs = 0;
  attempt.outcome = 'failed';
  if (attempt.isGrowth) progress.growthFailures++;
  progress.failure = reason;
  progress.retryAtMs = reviewAfter(context, reservation, backoffMs(FIRST_RETRY_MS, MAX_RETRY_MS, progress.failures++));
  const { appId, instanceId: instance, place } = reservation;
  context.outbox.log('warn', 'failed to resize a reservation', { instance, host: place.host, reason });
  requestNewOffers(context, appId);
}

/** Schedules a review of the reservation's app, and returns its monotonic time. */
function reviewAfter(context: ServicesContext, { appId }: Reservation, delayMs: number): number {
  context.after(delayMs, () => context.changed.add(appId));
  return context.now.monotonicMs + delayMs;
}

function statusOf(
  { growTo, obstacle, shortfall }: ResizePlan,
  { failure, growthFailures, missing }: Progress,
): ResizeStatus | undefined {
  if (growthFailures >= MAX_GROWTH_FAILURES) return { obstacle: { kind: 'growth-failed' }, failure };
  if (shortfall !== undefined) return { needed: toResourceShortage(shortfall), missing, obstacle, failure };
  return growTo && { failure };
}

/** Returns the status of a reservation that the inventory lacks, if its instance needs a larger one. */
function unlistedStatusOf(appEntry: AppEntry, reservation: Reservation): ResizeStatus | undefined {
  const instance = appEntry.instances.get(reservation.instanceId);
  const spec = instance && appEntry.appOf(instance.configId)?.spec;
  if (spec === undefined || spec === appEntry.app.spec) return undefined;
  const shortfall = shortfallOf(
    appEntry.app.spec,
    sizingOf(appEntry, reservation, contentsUsedBy(spec, reservation.place.ports)),
  );
  return shortfall && { needed: toResourceShortage(shortfall), obstacle: { kind: 'unlisted' } };
}
