/** Turns the placements of a pass into records and the operations of an ACCEPT. */

import { groupBy } from '../../../base/group-by.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import type { PlacedTask } from '../../placement/placement.js';
import { appIdFromInstanceId, parseTaskId } from '../../records/instance-id.js';
import { taskIdOf } from '../../records/instances.js';
import { markInstancePlaced } from '../instances/instances.js';
import type { AcceptEffect } from '../protocol/protocol.js';
import { recordLaunch, recordSharedWrites } from '../reservations/transitions.js';
import { memberIndexOf } from '../state/member-indexes.js';
import type { ServicesContext } from '../step/context.js';
import { listAwaitedHomes } from '../volumes/host-paths.js';

/**
 * The size limit of one ACCEPT, in JSON characters of at most three bytes each. The masters refuse a call of more than
 * 16 MiB, and a task carries its app's whole environment.
 */
const MAX_ACCEPT_CHARS = 4 * 1024 * 1024;

/** Cached JSON size of a task, by definition. The tasks of one definition have nearly the same size. */
const charsBySpec = new WeakMap<object, number>();

/** Returns those of one offer's tasks that were not cancelled during the pass, and fit into one ACCEPT. */
export function selectLaunchable(context: ServicesContext, placed: readonly PlacedTask[]): readonly PlacedTask[] {
  return fitIntoAccept(placed.filter((task) => isStillWanted(context, task)));
}

export function recordPlacements(context: ServicesContext, tasks: readonly PlacedTask[]): void {
  const { state, options } = context;
  const ofJobs: PlacedTask[] = [];
  for (const placed of tasks) {
    const appEntry = state.appEntry(appIdFromInstanceId(placed.instanceId));
    const instance = appEntry?.instances.get(placed.instanceId);
    if (appEntry === undefined || instance === undefined) ofJobs.push(placed);
    else if (!placed.isDeferred) markInstancePlaced(context, appEntry, instance, placed.place);
    if (instance !== undefined && placed.place.volumes !== undefined) recordLaunch(context, instance, placed.place);
    if (state.mountableVolumes.size > 0) recordSharedWrites(context, placed.task);
  }
  if (ofJobs.length > 0) options.jobs?.placed(ofJobs, context.jobsHost);
}

/** Divides tasks into the smallest batches that split neither an offer nor one of `gangs`, whose keys are demand ids. */
export function batchByGang(
  tasks: readonly PlacedTask[],
  gangs: ReadonlyMap<string, unknown>,
): readonly PlacedTask[][] {
  const byOffer = groupBy(tasks, ({ offerId }) => offerId);
  const unvisited = groupBy(tasks, ({ demandId }) => demandId);
  const take = (from: Map<string, PlacedTask[]>, key: string) => {
    const taken = from.get(key) ?? [];
    from.delete(key);
    return taken;
  };
  return Array.from(byOffer.keys(), (firstId) => {
    const batch = take(byOffer, firstId);
    // The loop also visits the tasks that it appends.
    for (const { demandId } of batch)
      if (gangs.has(demandId))
        for (const { offerId } of take(unvisited, demandId)) batch.push(...take(byOffer, offerId));
    return batch;
  });
}

/** Builds the call that launches `tasks`. `offerIdsOf` returns the ids of the offers that were merged into one. */
export function buildAccept(tasks: readonly PlacedTask[], offerIdsOf: (id: string) => readonly string[]): AcceptEffect {
  const byOffer = groupBy(tasks, ({ offerId }) => offerId);
  const offerIds = [...byOffer.keys()].flatMap(offerIdsOf);
  const launched = tasks.filter(({ isDeferred }) => !isDeferred);
  const taskIds = launched
    .flatMap(({ group, task }) => group?.task_group.tasks ?? [task])
    .map((it) => it.task_id.value);
  const parts = byOffer.size > 1 ? Array.from(byOffer.values(), (own) => buildAccept(own, offerIdsOf)) : undefined;
  return { type: 'afterPersist', kind: 'accept', offerIds, operations: launchesOf(tasks), taskIds, parts };
}

/**
 * Builds the operations of an ACCEPT: volume operations first, then one LAUNCH for all app and job tasks, and one
 * LAUNCH_GROUP per pod instance.
 */
function launchesOf(tasks: readonly PlacedTask[]): mesos.Offer_Operation[] {
  const task_infos = tasks.flatMap(({ group, isDeferred, task }) => (group === undefined && !isDeferred ? [task] : []));
  const groups = tasks.flatMap(({ group, isDeferred }) => (isDeferred ? [] : (group ?? [])));
  return [
    ...tasks.flatMap(({ operations = [] }) => operations),
    ...(task_infos.length === 0 ? [] : [{ type: 'LAUNCH', launch: { task_infos } } as const]),
    ...groups.map((launch_group) => ({ type: 'LAUNCH_GROUP', launch_group }) as const),
  ];
}

function isStillWanted(
  { state, options }: ServicesContext,
  { instanceId, memberIndex, place, task, taskId, configId }: PlacedTask,
): boolean {
  // A volume may have been moved, deleted or marked for a restore during the pass.
  const own = place.volumes && state.reservations.get(instanceId);
  if (own !== undefined && !state.mayLaunchOn(own)) return false;
  if (memberIndex !== undefined && memberIndex !== memberIndexOf(state, instanceId)) return false;
  if (task.resources?.some(({ disk, shared }) => shared && !state.mountableVolumes.has(disk?.persistence?.id ?? '')))
    return false;
  if (parseTaskId(taskId) === undefined) return options.jobs?.isWaiting(taskId) === true;
  const instance = state.instance(instanceId);
  // An earlier launch of this pass may have chosen the agent of the app's host paths.
  const appEntry = instance && own === undefined ? state.appEntry(instance.appId) : undefined;
  const homeIds = instance && appEntry?.homes ? listAwaitedHomes(state, appEntry, instance.configId) : [];
  if (homeIds.length > 0 && !homeIds.includes(place.agentId)) return false;
  return (
    instance?.phase === 'waiting' &&
    taskIdOf(instance) === taskId &&
    (configId ?? instance.configId) === instance.configId
  );
}

/**
 * Returns the longest prefix of `tasks` that fits into one ACCEPT, at least one task. The rest wait until the remaining
 * resources are offered again.
 */
function fitIntoAccept(tasks: readonly PlacedTask[]): readonly PlacedTask[] {
  if (tasks.length <= 1) return tasks;
  let chars = 0;
  const end = tasks.findIndex((task) => {
    const own = charsBySpec.get(task.spec ?? task) ?? launchChars(task);
    if (task.spec !== undefined) charsBySpec.set(task.spec, own);
    chars += own;
    return chars > MAX_ACCEPT_CHARS;
  });
  return end === -1 ? tasks : tasks.slice(0, Math.max(1, end));
}

/** Returns the size of a launch in JSON. File contents count as base64, whereas `JSON.stringify` would write one property for each byte. */
function launchChars({ group, operations, task }: PlacedTask): number {
  const containers = (group?.task_group.tasks ?? [task]).map(
    ({ container, executor }) => container ?? executor?.container,
  );
  const bytes = containers
    .flatMap((container) => container?.volumes ?? [])
    .reduce((sum, { source }) => sum + (source?.secret?.value?.data.length ?? 0), 0);
  const omitBytes = (_key: string, value: unknown) => (value instanceof Uint8Array ? '' : value);
  return (
    JSON.stringify([group ?? task, operations], bytes > 0 ? omitBytes : undefined).length + Math.ceil(bytes / 3) * 4
  );
}
