/** Decides the next step of a network volume from what its holder reports. `controller-calls.ts` ends the other steps. */

import type { NetworkMount } from '../../../wire/network-volumes.js';
import type { SchedulerAgent } from '../../placement/scheduler-agent.js';
import { type NetworkVolume, withFailure, withoutFailure } from '../../records/network-volumes.js';
import type { Reservation } from '../../records/reservations.js';
import { findNode } from '../state/network-groups.js';
import { agentBlockingReason } from '../state/reservation-index.js';
import { isInventoryConfirmed } from '../state/reservation-inventory.js';
import { presenceOf } from '../state/reservation-states.js';
import type { ServicesContext } from '../step/context.js';
import type { StorageIndex } from './storage-index.js';

/** How long a failed expansion waits before it is tried again. Each attempt unmounts the volume. */
export const EXPANSION_RETRY_MS = 300_000;

/** What the holder has reported. */
interface HolderReport {
  readonly agent: SchedulerAgent;
  readonly mount: NetworkMount | undefined;
  /** Whether the agent's resources include the volume. */
  readonly isListed: boolean;
  /** Whether the agent has any resources of the reservation. A CREATE that is in flight needs them. */
  readonly isReserved: boolean;
}

/** Returns the volume as it should be stored now. `mayBegin` is false during the backoff after a failure. */
export function advanceVolume(
  context: ServicesContext,
  index: StorageIndex,
  reservation: Reservation,
  volume: NetworkVolume,
  mayBegin: boolean,
): NetworkVolume {
  const report = reportOf(context, index, reservation, volume);
  const isReleased = presenceOf(reservation) === 'released';
  const isDeparting = isReleased || reservation.move?.isLeaving === true;
  const isDeleted = isReleased || volume.isReleased === true;
  const mustDetach = isDeparting || isDeleted || volume.successor !== undefined;
  switch (volume.step) {
    case 'free':
      if (isDeleted && volume.provider !== undefined) return { ...volume, step: 'deleting', failure: undefined };
      if (mustDetach || !mayBegin || report === undefined) return volume;
      return beginAttachment(context, index, reservation, volume, report);
    case 'attaching':
      return mustDetach ? toDetaching(volume) : volume;
    case 'mounting':
      if (isDeparting) return { ...volume, step: 'releasing' };
      if (report === undefined || report.mount?.state === 'mounting') return volume;
      if (report.mount === undefined) return releaseIfLeftBehind(index, reservation, volume, report);
      if (report.mount.state !== 'mounted') return afterMountFailure(context, volume, report);
      return report.isListed ? toHeld(volume) : volume;
    case 'held':
      if (mustDetach) return { ...volume, step: 'releasing' };
      // A test breaks the mount on purpose, and a new mount would hide the result.
      return report === undefined || report.mount?.state === 'mounted' || volume.fenceTest !== undefined
        ? volume
        : afterMountFailure(context, volume, report);
    case 'releasing': {
      if (report === undefined) return volume;
      const { agent, isListed, isReserved, mount } = report;
      if (mount?.state === 'unmounting' && mount.error !== undefined)
        return withFailure(
          volume,
          { operation: 'unmount', message: mount.error, host: agent.host },
          context.now.unixMs,
        );
      const mayRemain = mount !== undefined || isListed || (isDeparting && isReserved);
      return mayRemain || !isInventoryConfirmed(agent) ? volume : toDetaching(volume);
    }
    default:
      return volume;
  }
}

/** Call it only with a proof that no machine has the volume mounted, or if the detach cuts that machine off. */
export function toDetaching(volume: NetworkVolume): NetworkVolume {
  return { ...withoutFailure(volume, 'unmount'), step: 'detaching', publishContext: undefined };
}

/** Returns undefined unless the holder is connected, and has sent its report. */
function reportOf(
  { state }: ServicesContext,
  index: StorageIndex,
  reservation: Reservation,
  volume: NetworkVolume,
): HolderReport | undefined {
  const agent = state.agents.get(reservation.place.agentId);
  if (agent?.volumes === undefined || agent.isAway === true) return undefined;
  const entry = state.inventory.of(reservation);
  const isListed = entry?.contents.volumes.has(volume.name) === true;
  return { agent, mount: index.mountOn(agent.id, reservation, volume), isListed, isReserved: entry !== undefined };
}

/** Whether the provider has yet to grant the volume's size, and an attempt is due. */
export function needsExpansion(
  { failure, provider, size }: NetworkVolume,
  retryAfterMs: number,
  unixMs: number,
): boolean {
  const isDue = failure?.operation !== 'expand' || failure.since + retryAfterMs <= unixMs;
  return provider !== undefined && provider.size < size && isDue;
}

/** Creates, expands or attaches a free volume, if its holder could mount it. */
function beginAttachment(
  context: ServicesContext,
  index: StorageIndex,
  reservation: Reservation,
  volume: NetworkVolume,
  { agent, isListed, isReserved, mount }: HolderReport,
): NetworkVolume {
  const { now, state } = context;
  const node = index.nodeFor(volume, agent);
  const isReady = presenceOf(reservation) === 'created' && reservation.move === undefined && isReserved;
  const isUsable = agentBlockingReason(agent, now.unixMs) === undefined && index.hasRoomFor([volume], agent);
  if (node === undefined || !isReady || !isUsable || isListed || mount !== undefined) return volume;
  const { className, provider, size } = volume;
  if (needsExpansion(volume, EXPANSION_RETRY_MS, now.unixMs))
    return { ...withoutFailure(volume, 'expand'), step: 'expanding' };
  if (provider === undefined) {
    // A wrong parameter may have been corrected since the last attempt.
    const { fsType, parameters } = state.storageClasses.get(className) ?? volume;
    return { ...volume, step: 'creating', fsType, parameters, creation: { size, topology: node.topology } };
  }
  index.assign(volume, agent.id);
  return { ...volume, step: 'attaching', nodeIds: [node.nodeId] };
}

/**
 * Releases a volume that has no mount, and whose record names another node than its holder's. After a snapshot restore,
 * a reservation can follow one of its volumes to the destination of a move that the others had not reached.
 */
function releaseIfLeftBehind(
  index: StorageIndex,
  reservation: Reservation,
  volume: NetworkVolume,
  { agent }: HolderReport,
): NetworkVolume {
  const { nodeIds = [], plugin } = volume;
  const nodeId = findNode(agent, plugin)?.nodeId;
  if (nodeId === undefined || nodeIds.includes(nodeId) || index.mountsOf(reservation, volume).length > 0) return volume;
  return { ...volume, step: 'releasing', nodeIds: [...nodeIds, nodeId] };
}

function toHeld(volume: NetworkVolume): NetworkVolume {
  const failure = volume.failure?.operation === 'expand' ? volume.failure : undefined;
  const done = { nextEpoch: undefined, isAdopted: undefined, failedAgentIds: undefined, publishContext: undefined };
  return { ...volume, ...done, step: 'held', epoch: volume.nextEpoch, hasOtherData: undefined, failure };
}

/** A reboot is no failure. Only a refused mount counts against the agent, and makes the volume try another. */
function afterMountFailure(
  { now }: ServicesContext,
  volume: NetworkVolume,
  { agent, mount }: HolderReport,
): NetworkVolume {
  const { error: message = 'the agent gave no reason', fault = 'rebooted' } = mount ?? {};
  const releasing = { ...volume, step: 'releasing' } as const;
  if (fault === 'rebooted') return releasing;
  const failedAgentIds = [...new Set([...(volume.failedAgentIds ?? []), agent.id])];
  const failed = withFailure(releasing, { operation: 'mount', message, host: agent.host, fault }, now.unixMs);
  if (fault === 'wrong-data' && volume.epoch === undefined) return { ...failed, hasOtherData: true };
  return fault === 'refused' ? { ...failed, failedAgentIds } : failed;
}
