/**
 * Reconciles offered reservations with their records: frees unwanted ones, and queries the master about those in an
 * uncertain state.
 *
 * Invariant: a volume is destroyed only if its record says "released". A volume without a record is retained, and so
 * is a failed or lost volume that reappears, and a volume that an orphan gains after it was released.
 */

import type { TimerHandle } from '../../../base/timers.js';
import { toMilli } from '../../../offers/resources/resource-value.js';
import { BACKUP_PLAN_VARIABLE } from '../../../wire/backup-task.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { findMountObstacle } from '../../diagnosis/shared-volume-obstacle.js';
import { isSameForPlacement } from '../../placement/agent-groups.js';
import {
  buildUnreserveOperations,
  formatOperationId,
  type InstanceReservedResources,
  isVolume,
  reservedResourcesByInstance,
} from '../../placement/reserved-resources.js';
import type { SchedulerAgent } from '../../placement/scheduler-agent.js';
import { appIdFromInstanceId } from '../../records/instance-id.js';
import { mayBeMounted, type NetworkVolume } from '../../records/network-volumes.js';
import { outlivesApp, type Reservation } from '../../records/reservations.js';
import { isDeepEqual } from '../../spec/configuration.js';
import type { RunSpec } from '../../spec/job-spec.js';
import { projectNameOf } from '../../spec/project-spec.js';
import { sharedVolumesOf } from '../../spec/shared-volumes.js';
import { requeueInstance } from '../instances/instances.js';
import type { ServicesEvent } from '../protocol/protocol.js';
import { isVolumeMounted, requestNewOffers } from '../reservations/reservation-users.js';
import { deleteReservationRecord, recover, updateDetails } from '../reservations/transitions.js';
import { AGENT_RETURN_MS, reviewRestoredReservations } from '../restore/restored-reservations.js';
import { findBackupObstacle } from '../state/backup-jobs.js';
import { findNode, isMovable } from '../state/network-groups.js';
import { type InventoryEntry, isInventoryConfirmed } from '../state/reservation-inventory.js';
import {
  holdsData,
  isReservationLost,
  needsUnreserve,
  presenceOf,
  reservationUseOf,
} from '../state/reservation-states.js';
import type { ReservationHandler, ServicesContext, StorageHandler } from '../step/context.js';
import { findMountConflict } from '../validation/shared-volume-changes.js';
import { readIdentityReports } from './identities.js';
import { OperationAttempts } from './operation-attempts.js';
import { ReservationResizer } from './reservation-resizer.js';
import { SharedVolumeReconciler } from './shared-volume-reconciler.js';
import { awaitsImportOffer, deleteOrphan, reserveForImport, roomForImport } from './volume-requests.js';

/** How long idle roles are revived to search offers for lost reservations. */
const SEARCH_MS = 60_000;
const RECONCILE_SOON_MS = 5_000;
const RECONCILE_INTERVAL_MS = 60_000;
const OPERATIONS_PER_CALL = 1_000;

export class ReservationReconciler implements ReservationHandler {
  readonly resizer = new ReservationResizer();
  readonly #shared = new SharedVolumeReconciler();
  /** Instance ids of the reservations for imports that wait for an offer. */
  #imports: readonly string[] = [];
  #search: TimerHandle | undefined;
  readonly #attempts = new OperationAttempts();
  #isDemandStale = false;
  #nextReconciliation: { readonly timer: TimerHandle; readonly atMs: number } | undefined;

  constructor(readonly storage: StorageHandler) {}

  connected(context: ServicesContext): void {
    this.storage.invalidate();
    if (context.state.reservations.size === 0) return;
    this.scheduleReconciliation(context);
    if (!context.state.restoreRecord.hasCountedRestore) return;
    this.invalidateDemand();
    context.after(AGENT_RETURN_MS, () => this.invalidateDemand());
  }

  #beginSearch(context: ServicesContext): void {
    context.timers.cancel(this.#search);
    this.#search = context.after(SEARCH_MS, () => {
      this.#search = undefined;
      this.invalidateDemand();
    });
    this.invalidateDemand();
  }

  /** Marks the set of roles that need offers as outdated. */
  invalidateDemand(): void {
    this.#isDemandStale = true;
    this.storage.invalidate();
  }

  /**
   * Returns why a run cannot mount its shared volumes or back up its volumes, if it cannot. Each run is checked, because a job can be changed
   * outside of a release.
   */
  findRunObstacle({ state }: ServicesContext, run: RunSpec): string | undefined {
    if (BACKUP_PLAN_VARIABLE in run.env && run.sharedVolumes === undefined) return findBackupObstacle(state, run);
    const volumes = sharedVolumesOf(run).map((volume) => state.sharedVolumeOf(volume));
    return findMountConflict(state, run) ?? findMountObstacle(volumes)?.cause;
  }

  /** Updates the roles that need offers. Called once per step, before placement. */
  run(context: ServicesContext): void {
    if (!this.storage.run(context) && !this.#isDemandStale) return;
    reviewRestoredReservations(context);
    retainGainedVolumes(context);
    freeEmptyOrphans(context);
    this.#isDemandStale = false;
    const { state, offerManager } = context;
    const all = [...state.reservations.all()];
    const imports = all.filter((one) => awaitsImportOffer(one, context.now.unixMs));
    this.#imports = imports.map(({ instanceId }) => instanceId);
    const sought = [
      ...all.filter((one) => needsUnreserve(one) || isOutOfReach(context, one) || needsTrim(context, one)),
      ...all.filter((one) => this.resizer.needsOffer(one) || (this.#search !== undefined && isReservationLost(one))),
    ];
    const searchFor = (one: Reservation) => ({
      role: one.role,
      listAgentIds: () => state.inventory.locate(one, state.agents),
    });
    offerManager.volumesChanged([
      ...imports.map((one) => ({ ...searchFor(one), room: roomForImport(context, one) })),
      ...sought.map(searchFor),
      ...this.#shared.review(context),
      ...this.storage.searches,
    ]);
    for (const reservation of all) this.#freeWithoutOffer(context, reservation);
  }

  /**
   * Frees deleted volumes and reservations on an agent whose resources are not being offered. Deleting a volume may be
   * the only way to fix a full disk.
   */
  #freeWithoutOffer(context: ServicesContext, reservation: Reservation): void {
    const resources = deletedResourcesOf(context, reservation);
    if (resources.length === 0) return;
    this.scheduleReconciliation(context);
    const { instanceId, mayBeSplit, place } = reservation;
    const isInUse =
      presenceOf(reservation) === 'released' &&
      (context.state.instance(instanceId) !== undefined || isVolumeMounted(context, reservation));
    if (isInUse || !isInventoryConfirmed(context.state.agents.get(place.agentId))) return;
    if (!this.#claimAttempt(context, `${instanceId} without offer`, resources)) return;
    if (mayBeSplit !== true) updateDetails(context, reservation, { mayBeSplit: true });
    const operations = buildUnreserveOperations(resources);
    context.outbox.push({ type: 'afterPersist', kind: 'free-resources', agentId: place.agentId, operations });
  }

  /* -------------------------------------------------------------- offers */

  /** Accepts the offers that are needed to free, resize or create a reservation, and returns the others. */
  offered(context: ServicesContext, offers: readonly mesos.Offer[]): readonly mesos.Offer[] {
    return offers.filter((offer) => {
      let operations: readonly mesos.Offer_Operation[] = [...reservedResourcesByInstance(offer)].flatMap(
        ([id, reserved]) => this.#operationsFor(context, offer, id, reserved),
      );
      if (operations.length === 0) operations = this.storage.operationsFor(context, offer);
      if (operations.length === 0) operations = this.resizer.operationsFor(context, offer);
      for (const id of this.#imports) if (operations.length === 0) operations = reserveForImport(context, id, offer);
      if (operations.length === 0) operations = this.#shared.operationsFor(context, offer);
      if (operations.length === 0) return true;
      context.outbox.push({
        type: 'afterPersist',
        kind: 'accept',
        offerIds: [offer.id.value],
        operations,
        taskIds: [],
      });
      return false;
    });
  }

  #operationsFor(
    context: ServicesContext,
    offer: mesos.Offer,
    id: string,
    reserved: InstanceReservedResources,
  ): readonly mesos.Offer_Operation[] {
    const reservation = context.state.reservations.get(id);
    const { resources } = reserved;
    if (reservation === undefined) return [];
    if (isCopy(context, reservation, offer) || hasGainedVolume(reservation, resources)) return [];
    if (presenceOf(reservation) !== 'released' && resources.some(isVolume)) {
      if (resources.some((one) => isUsedVolume(reservation, one))) handleOfferedVolumes(context, reservation, offer);
      const others = mayTrim(reservation) ? resources.filter((one) => !isVolume(one)) : [];
      if (others.length === 0 || !this.#claimAttempt(context, `${id} kept`, others)) return [];
      updateDetails(context, context.state.reservations.get(id) ?? reservation, { mayBeSplit: true });
      return buildUnreserveOperations(others);
    }
    // For a reservation without volumes, an offer proves that its task is gone only if the agent has a new id.
    if (!holdsData(reservation) && !needsUnreserve(reservation) && offer.agent_id.value !== reservation.place.agentId)
      handleOfferedVolumes(context, reservation, offer);
    if (!needsUnreserve(reservation) || isPartlyOffered(reservation, resources)) return [];
    const isMounted = isVolumeMounted(context, reservation);
    // Check again later: a task's resources can be offered before its terminal status arrives, and no further offer
    // would follow.
    if (isMounted) this.scheduleReconciliation(context);
    if (isMounted || !this.#claimAttempt(context, id, resources)) return [];
    if (reservation.mayBeSplit === true || context.state.inventory.of(reservation) !== undefined) {
      // The inventory shows when the last part is gone (`isFreed`). The id serves only to log a failure.
      if (reservation.mayBeSplit !== true) updateDetails(context, reservation, { mayBeSplit: true });
      return buildUnreserveOperations(
        resources,
        resources.some(isVolume) ? formatOperationId('unreserve', id) : undefined,
      );
    }
    // While a task that got no volumes is exiting, the disk is offered alone. The offer with the CPUs holds all the
    // rest.
    const isLast =
      presenceOf(reservation) === 'released' && resources.some(({ name, shared }) => name === 'cpus' || shared);
    return buildUnreserveOperations(resources, isLast ? formatOperationId('unreserve', id) : undefined);
  }

  #claimAttempt(context: ServicesContext, id: string, resources: readonly mesos.Resource[]): boolean {
    return this.#attempts.claim(context, [id, ...resources.map(({ name }) => name)].join(' '));
  }

  /* -------------------------------------------------------------- what is in doubt */

  /** Reacts to added, changed and removed agents. Must run before the event is applied to `state.agents`. */
  agentsChanged(context: ServicesContext, event: Extract<ServicesEvent, { readonly kind: 'agents' }>): void {
    const { state } = context;
    const { changed, gone } = event;
    this.storage.invalidate();
    const hasNewNodes = ({ id, storage }: SchedulerAgent) =>
      storage !== undefined && !isDeepEqual(storage.nodes, state.agents.get(id)?.storage?.nodes);
    if (state.storageClasses.size > 0 && changed.some(hasNewNodes)) {
      context.offerManager.reconsiderOffers();
      this.invalidateDemand();
    }
    const concernsProjects = () =>
      state.projects.size > 0 && (event.isWhole || gone.length > 0 || !changed.every((one) => isRoutine(context, one)));
    // Check the inventory both before and after the event, which may add or remove a volume.
    if (concernsProjects()) this.invalidateDemand();
    if (updateInventory(context, event)) this.scheduleReconciliation(context, 0);
    if (gone.length > 0) this.scheduleReconciliation(context, 0);
    if (changed.some(({ id, isDraining }) => isDraining && state.agents.get(id)?.isDraining !== true))
      this.invalidateDemand();
    if (state.restoreRecord.hasCountedRestore || concernsProjects()) this.invalidateDemand();
    const hasNew = changed.some(({ id }) => !state.agents.has(id));
    if (hasNew && [...state.reservations.all()].some((one) => isReservationLost(one))) this.#beginSearch(context);
  }

  /** Schedules operation reconciliation, for example after agents were removed or a CREATE was sent. */
  scheduleReconciliation(context: ServicesContext, delayMs = RECONCILE_SOON_MS): void {
    const atMs = context.now.monotonicMs + delayMs;
    if (
      context.state.reservations.size === 0 ||
      (this.#nextReconciliation !== undefined && this.#nextReconciliation.atMs <= atMs)
    )
      return;
    context.timers.cancel(this.#nextReconciliation?.timer);
    this.#nextReconciliation = { atMs, timer: context.after(delayMs, () => this.#reconcile(context)) };
  }

  /**
   * Expires old records and reconciles uncertain CREATE operations. For an unlisted agent, the response also shows
   * whether it was marked gone.
   */
  #reconcile(context: ServicesContext): void {
    const { now, offerManager, outbox, state } = context;
    this.#nextReconciliation = undefined;
    this.invalidateDemand();
    const all = [...state.reservations.all()];
    for (const one of all) if (hasExpired(context, one) || isFreed(context, one)) deleteReservationRecord(context, one);
    // An import does not time out while tasks are being preempted for it, which their grace period limits.
    for (const one of all.filter((one) => awaitsImportOffer(one, now.unixMs)))
      if (offerManager.claims.pinsOf(one.role, one.instanceId)?.size)
        updateDetails(context, one, { createdAt: now.unixMs });
    const toReconcile = all
      .filter(
        (one) => presenceOf(one) === 'creating' || (!isReservationLost(one) && !state.agents.has(one.place.agentId)),
      )
      .map(({ instanceId, place }) => ({ id: formatOperationId('create', instanceId), agentId: place.agentId }));
    for (let at = 0; state.framework.isConnected && at < toReconcile.length; at += OPERATIONS_PER_CALL)
      outbox.push({
        type: 'now',
        kind: 'reconcile-operations',
        operations: toReconcile.slice(at, at + OPERATIONS_PER_CALL),
      });
    this.scheduleReconciliation(
      context,
      all.some((one) => presenceOf(one) === 'creating') ? RECONCILE_SOON_MS : RECONCILE_INTERVAL_MS,
    );
  }
}

/** Whether only the agent's reservations have changed, and all of them are in ordinary use. That needs no review. */
function isRoutine({ state }: ServicesContext, agent: SchedulerAgent): boolean {
  const before = state.agents.get(agent.id);
  const { excludedScopes, launchFault } = before ?? {};
  if (before === undefined || !isSameForPlacement(before, { ...agent, excludedScopes, launchFault })) return false;
  return state.inventory.onAgent(agent.id).every(({ instanceId }) => {
    const one = state.reservations.get(instanceId);
    return one !== undefined && !outlivesApp(one) && !needsUnreserve(one) && one.releasedVolumes === undefined;
  });
}

/** Frees the reservations without volumes or a record. A project's service or a move leaves them on an agent that was away. */
function freeEmptyOrphans(context: ServicesContext): void {
  const { state } = context;
  for (const agentId of state.inventory.agentIds)
    for (const entry of state.inventory.onAgent(agentId))
      if (isEmptyOrphan(context, entry) && isInventoryConfirmed(state.agents.get(agentId)))
        deleteOrphan(context, { type: 'delete-orphan', agentId, instanceId: entry.instanceId });
}

/** Makes a released orphan an ordinary orphan again if it has a volume that nobody has deleted. */
function retainGainedVolumes(context: ServicesContext): void {
  const { inventory, reservations } = context.state;
  for (const one of [...reservations.all()])
    if (one.wasOrphan && hasGainedVolume(one, inventory.of(one)?.resources ?? []))
      deleteReservationRecord(context, one);
}

/** Whether a released orphan has a volume that it lacked, as far as the scheduler knew, when it was released. */
function hasGainedVolume({ place, wasOrphan }: Reservation, resources: readonly mesos.Resource[]): boolean {
  const isListed = ({ disk }: mesos.Resource) => place.volumes?.some(({ id }) => id === disk?.persistence?.id);
  return wasOrphan === true && !resources.filter(isVolume).every(isListed);
}

function isEmptyOrphan(
  { state }: ServicesContext,
  { contents, frameworkId, instanceId, role }: InventoryEntry,
): boolean {
  if (contents.volumes.size > 0 || (state.reservations.get(instanceId) ?? state.instance(instanceId)) !== undefined)
    return false;
  // A project's reservation may have been made under an earlier framework id.
  const project = state.projects.get(projectNameOf(appIdFromInstanceId(instanceId)) ?? '');
  return frameworkId === state.framework.id || project?.[0].plan.spec.role === role;
}

/** Updates the inventory and schedules the affected apps. Returns whether a released reservation may have been freed. */
function updateInventory(
  context: ServicesContext,
  { changed, gone, isWhole }: Extract<ServicesEvent, { readonly kind: 'agents' }>,
): boolean {
  const { agents, inventory, reservations } = context.state;
  const unlisted = new Set(isWhole ? inventory.agentIds : gone);
  let mayBeFreed = false;
  for (const agent of changed) {
    unlisted.delete(agent.id);
    mayBeFreed ||= agents.get(agent.id)?.hasPendingOperations === true || inventory.onAgent(agent.id).length > 0;
    inventory.update(agent, context.now.unixMs);
    for (const entry of inventory.onAgent(agent.id)) {
      const { instanceId } = entry;
      if (isEmptyOrphan(context, entry) || reservations.get(instanceId)?.wasOrphan) context.volumes.invalidateDemand();
      readIdentityReports(context, instanceId);
      const reservation = reservations.get(instanceId);
      if (reservation?.mayBeSplit === true) requestNewOffers(context, reservation.appId);
      else if (reservation !== undefined) context.changed.add(reservation.appId);
    }
  }
  for (const id of unlisted) inventory.delete(id);
  return (
    mayBeFreed &&
    [...reservations.all()].some(
      (one) => presenceOf(one) === 'released' && one.mayBeSplit === true && inventory.of(one) === undefined,
    )
  );
}

/**
 * Returns the reservation's resources that a user has deleted, if its agent is connected but not offered. Otherwise
 * returns an empty list.
 */
function deletedResourcesOf({ state }: ServicesContext, reservation: Reservation): readonly mesos.Resource[] {
  const { place, releasedVolumes = [] } = reservation;
  const entry = state.agents.get(place.agentId)?.isDraining === true ? state.inventory.of(reservation) : undefined;
  if (entry === undefined) return [];
  if (presenceOf(reservation) === 'released') return entry.resources;
  return releasedVolumes.flatMap((path) => entry.contents.volumes.get(path) ?? []);
}

/** Whether a reservation that is retained only for its data still holds non-volume resources, which should be freed. */
function needsTrim({ state }: ServicesContext, reservation: Reservation): boolean {
  return mayTrim(reservation) && state.inventory.of(reservation)?.resources.every(isVolume) === false;
}

/** A network volume that is not mounted needs the plain disk space. */
function mayTrim(reservation: Reservation): boolean {
  const { networkVolumes = [] } = reservation;
  return reservationUseOf(reservation) === 'kept' && networkVolumes.every(({ step }) => step === 'held');
}

/** Whether the record of a failed or released reservation can be dropped without leaving an orphan on a listed agent. */
function hasExpired({ now, state }: ServicesContext, reservation: Reservation): boolean {
  const { place, until = Number.POSITIVE_INFINITY } = reservation;
  const agent = state.agents.get(place.agentId);
  return (
    until <= now.unixMs &&
    state.inventory.of(reservation) === undefined &&
    (agent === undefined || isInventoryConfirmed(agent))
  );
}

/** Whether the agent has confirmed that nothing is left of a released reservation that is freed in parts. */
function isFreed({ state }: ServicesContext, reservation: Reservation): boolean {
  if (presenceOf(reservation) !== 'released' || reservation.mayBeSplit !== true) return false;
  return (
    isInventoryConfirmed(state.agents.get(reservation.place.agentId)) && state.inventory.of(reservation) === undefined
  );
}

/**
 * Whether only part of a pod's reservation is offered, because some tasks or the executor still run. Partial frees are
 * not tracked, so the caller waits for the whole. This needs no inventory, so it also works with earlier masters.
 */
function isPartlyOffered({ cpus = 0, mayBeSplit }: Reservation, resources: readonly mesos.Resource[]): boolean {
  if (mayBeSplit === true) return false;
  const offered = resources.reduce((sum, { name, scalar }) => sum + (name === 'cpus' ? (scalar?.value ?? 0) : 0), 0);
  return offered > 0 && toMilli(offered) < toMilli(cpus);
}

/**
 * Whether the instance is unreachable. If its agent returns under another id, no status update arrives; only an offer
 * of its volumes reveals that.
 */
function isOutOfReach({ state }: ServicesContext, { instanceId }: Reservation): boolean {
  return state.instance(instanceId)?.phase === 'unreachable';
}

/**
 * Whether offered resources only share the reservation's labels. They are then in another role, or on a copy of its disk.
 * Another agent id can be the same disk only if the original agent is not connected. A reservation that can move leaves
 * resources on other agents, so `core/storage` follows its mounts instead.
 */
function isCopy({ state }: ServicesContext, reservation: Reservation, offer: mesos.Offer): boolean {
  const { move, networkVolumes, place, role, wasOrphan } = reservation;
  if ((offer.allocation_info?.role ?? role) !== role) return true;
  if (offer.agent_id.value === place.agentId) return false;
  const agent = state.agents.get(offer.agent_id.value);
  const isOnOtherMachine = (volume: NetworkVolume) =>
    mayBeMounted(volume) && !volume.nodeIds?.includes(findNode(agent, volume.plugin)?.nodeId ?? '');
  if (move !== undefined || networkVolumes?.some(isOnOtherMachine) || isMovable(state, reservation)) return true;
  const original = state.agents.get(place.agentId);
  return wasOrphan === true || (original !== undefined && original.isAway !== true);
}

/** Whether the reservation's last task used the volume. An added or orphaned volume is also offered while a task runs. */
function isUsedVolume({ place }: Reservation, { disk }: mesos.Resource): boolean {
  return place.volumes?.some(({ id }) => id === disk?.persistence?.id) ?? true;
}

/**
 * Handles an offer of a reservation's volumes, which proves that no task uses them. Volumes survive a change of agent
 * id.
 */
function handleOfferedVolumes(
  context: ServicesContext,
  reservation: Reservation,
  { agent_id, hostname: host }: mesos.Offer,
): void {
  const { state, outbox } = context;
  const place = { ...reservation.place, agentId: agent_id.value, host };
  const hasMoved = place.agentId !== reservation.place.agentId;
  if (isReservationLost(reservation) || presenceOf(reservation) === 'failed') {
    outbox.log('info', 'recovered persistent volumes that were considered lost or failed', {
      instance: reservation.instanceId,
      host,
    });
    recover(context, reservation, place);
    readIdentityReports(context, reservation.instanceId);
    return;
  }
  if (hasMoved) {
    updateDetails(context, reservation, { place });
    readIdentityReports(context, reservation.instanceId);
  }
  const [appEntry, instance] = [state.appEntry(reservation.appId), state.instance(reservation.instanceId)];
  if (appEntry !== undefined && instance?.phase === 'unreachable')
    requeueInstance(context, appEntry, instance, undefined);
}
