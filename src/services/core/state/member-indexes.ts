/** Derives which index each instance of an app with members has, and which copy of the data serves each index. Pure. */

import { appIdFromInstanceId } from '../../records/instance-id.js';
import type { Instance } from '../../records/instances.js';
import type { Reservation } from '../../records/reservations.js';
import type { ServicesView } from '../model/view.js';
import { compareByStartOrder, hasCurrentData, isReservationRetained, presenceOf } from './reservation-states.js';

export type MemberIndexView = Pick<ServicesView, 'agents' | 'apps' | 'instancesOf' | 'reservationsOf' | 'versionsOf'>;

/**
 * Returns the index of a member, or of a copy of its data. An instance that has yet to be placed has the index that its
 * reservation will get. Undefined unless the app, or the earlier definition that the instance runs, has members.
 */
export function memberIndexOf(view: MemberIndexView, instanceId: string): number | undefined {
  const appId = appIdFromInstanceId(instanceId);
  const configId = view.instancesOf(appId).get(instanceId)?.configId;
  const hasMembers =
    view.apps.get(appId)?.spec.hasMembers ??
    view.versionsOf(appId).find(({ lastConfigChangeAt }) => lastConfigChangeAt === configId)?.spec.hasMembers;
  if (hasMembers !== true) return undefined;
  const reservations = view.reservationsOf(appId);
  const own = reservations.find((one) => one.instanceId === instanceId);
  if (own !== undefined) return own.memberIndex;
  const position = newMembersOf(view, appId, reservations).findIndex(({ id }) => id === instanceId);
  return freeIndexesOf(view, appId, reservations)[position];
}

/** Returns the instances that need new volumes, in the order in which they take the free indexes. */
export function newMembersOf(
  view: MemberIndexView,
  appId: string,
  reservations: readonly Reservation[],
): readonly Instance[] {
  return [...view.instancesOf(appId).values()].filter(
    ({ id, phase }) => phase !== 'stopping' && !reservations.some(({ instanceId }) => instanceId === id),
  );
}

/**
 * Returns the wanted indexes without volumes, lowest first. A deleted volume keeps its index until its agent has
 * destroyed it or has left the cluster, because its task may run until then.
 */
export function freeIndexesOf(
  view: MemberIndexView,
  appId: string,
  reservations: readonly Reservation[],
): readonly number[] {
  const instances = view.instancesOf(appId);
  const mayHaveTask = (one: Reservation) =>
    instances.has(one.instanceId) || (presenceOf(one) === 'released' && view.agents.has(one.place.agentId));
  const holders = reservations.filter((one) => isReservationRetained(one) || mayHaveTask(one));
  const wanted = Array.from({ length: view.apps.get(appId)?.spec.instances ?? 0 }, (_, index) => index);
  return wanted.filter((index) => !holders.some(({ memberIndex }) => memberIndex === index));
}

/** Returns the lowest index that none of an app's retained reservations has. */
export function lowestUnusedIndex(reservations: readonly Reservation[]): number {
  const used = new Set(reservations.filter(isReservationRetained).map(({ memberIndex }) => memberIndex));
  let index = 0;
  while (used.has(index)) index++;
  return index;
}

/** Returns the copy on which the member starts, or waits if none has current data. */
export function findMemberCopy<Copy extends Reservation>(
  reservations: readonly Copy[],
  index: number,
): Copy | undefined {
  return reservations
    .filter((one) => one.memberIndex === index && isReservationRetained(one))
    .sort((a, b) => Number(hasCurrentData(b)) - Number(hasCurrentData(a)) || compareByStartOrder(a, b))[0];
}
