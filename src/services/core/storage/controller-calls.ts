/**
 * Makes the controller call of each volume's stored step, and stores its result. Its own state is not stored, so the
 * next scheduler repeats the call.
 *
 * Invariant: a volume has at most one call in flight.
 */

import { assertPresent } from '../../../base/assert.js';
import { getOrInsert } from '../../../base/get-or-insert.js';
import type { ControllerCall, ControllerResult } from '../../../wire/csi-controller.js';
import { type NetworkVolume, withFailure, withoutFailure } from '../../records/network-volumes.js';
import type { Reservation } from '../../records/reservations.js';
import type { ServicesEvent } from '../protocol/protocol.js';
import { forgetNetworkVolume, recordNetworkVolume } from '../reservations/network-transitions.js';
import type { ServicesContext } from '../step/context.js';
import { retryDelayMs } from '../volumes/operation-attempts.js';
import { afterFenceTestCall, fenceTestCallOf } from './fence-test.js';

const FIRST_RETRY_MS = 1_000;
/** After this many failures in a row, an expansion is given up, and a refused creation counts as never having happened. */
const MAX_ATTEMPTS = 3;
const MAX_FORMER_NODES = 3;
/** How long the response to a probe shows that the controller works. */
const PROBE_VALID_MS = 5_000;

type Failure = Exclude<ControllerResult, { readonly type: 'done' }>;

interface Progress {
  isCalling?: boolean;
  /** The number of failures since the last success. */
  failures: number;
  /** The number of calls in a row that the plugin has rejected. */
  rejections: number;
  retryAtMs: number;
  /** True while no CreateVolume can have had an effect. */
  isUncreated?: boolean;
  /** The former nodes to detach before a rejected call is repeated. */
  strayNodeIds?: readonly string[] | undefined;
  probedAtMs?: number;
}

export class ControllerCalls {
  /** By persistence id. */
  readonly #progress = new Map<string, Progress>();
  /** By the id of the effect. */
  readonly #inFlight = new Map<string, { instanceId: string; volumeId: string; call: ControllerCall }>();

  isCalling({ id }: NetworkVolume): boolean {
    return this.#progress.get(id)?.isCalling === true;
  }

  /** Whether the backoff after the volume's last failure has ended. */
  isDue({ now }: ServicesContext, { id }: NetworkVolume): boolean {
    return (this.#progress.get(id)?.retryAtMs ?? 0) <= now.monotonicMs;
  }

  /** Notes a step that no call has caused. */
  stepChanged(context: ServicesContext, before: NetworkVolume, after: NetworkVolume): void {
    if (after.step === 'held') this.#progress.delete(after.id);
    else if (after.step === 'creating') this.#progressOf(after).isUncreated = true;
    else if (before.step === 'mounting' && after.failure?.operation === 'mount') this.#backOff(context, after);
  }

  /** Delays the volume's next attempt. Returns the number of failures in a row. */
  #backOff(context: ServicesContext, volume: NetworkVolume): number {
    const progress = this.#progressOf(volume);
    const delayMs = retryDelayMs(++progress.failures, FIRST_RETRY_MS);
    progress.retryAtMs = context.now.monotonicMs + delayMs;
    context.after(delayMs, () => context.volumes.storage.invalidate());
    return progress.failures;
  }

  /** Makes the call that the volume's step needs, if one is due. */
  continue(context: ServicesContext, reservation: Reservation, volume: NetworkVolume): void {
    const call = callOf(volume, this.#progress.get(volume.id)?.strayNodeIds?.[0]);
    if (call !== undefined) this.#send(context, reservation, volume, call);
  }

  /** Whether the controller has just responded. Otherwise probes it, because a stopped service could not start again without it. */
  isResponding(context: ServicesContext, reservation: Reservation, volume: NetworkVolume): boolean {
    const { probedAtMs = Number.NEGATIVE_INFINITY } = this.#progressOf(volume);
    if (context.now.monotonicMs < probedAtMs + PROBE_VALID_MS) return true;
    this.#send(context, reservation, volume, { type: 'probe', plugin: volume.plugin });
    return false;
  }

  handleResult(context: ServicesContext, { id, result }: Extract<ServicesEvent, { kind: 'controller-result' }>): void {
    const { call, instanceId, volumeId } = assertPresent(this.#inFlight.get(id), 'a result must have a call');
    this.#inFlight.delete(id);
    const reservation = assertPresent(context.state.reservations.get(instanceId), 'a record outlives its calls');
    const volume = assertPresent(
      reservation.networkVolumes?.find((one) => one.id === volumeId),
      'as does a volume',
    );
    const progress = this.#progressOf(volume);
    progress.isCalling = false;
    if (call.type !== 'probe' && volume.step === 'held' && volume.fenceTest !== undefined)
      recordNetworkVolume(context, reservation, { ...volume, fenceTest: afterFenceTestCall(volume, result) });
    else if (call.type === 'detach' && volume.step !== 'detaching')
      progress.strayNodeIds = progress.strayNodeIds?.slice(1);
    // An operator or an agent's report may have changed the step meanwhile.
    else if (call.type !== 'probe' && call.type !== callOf(volume)?.type) return;
    else if (result.type !== 'done')
      recordNetworkVolume(context, reservation, this.#afterFailure(context, reservation, volume, call, result));
    else if (call.type === 'delete') {
      this.#progress.delete(volumeId);
      forgetNetworkVolume(context, reservation, volume);
    } else {
      if (call.type === 'probe') progress.probedAtMs = context.now.monotonicMs;
      // The count of a mount's failures lasts through the calls between them.
      if (volume.failure?.operation !== 'mount') Object.assign(progress, { failures: 0, rejections: 0 });
      recordNetworkVolume(context, reservation, afterSuccess(volume, call, result));
    }
  }

  #afterFailure(
    context: ServicesContext,
    { instanceId, place: { host } }: Reservation,
    volume: NetworkVolume,
    call: ControllerCall,
    { message, type }: Failure,
  ): NetworkVolume {
    const progress = this.#progressOf(volume);
    const operation = call.type === 'probe' ? 'detach' : call.type;
    context.outbox.log('warn', 'a call to a CSI controller has failed', { instance: instanceId, operation, message });
    const failed = withFailure(volume, { operation, message, host }, context.now.unixMs);
    const failures = this.#backOff(context, volume);
    progress.rejections = type === 'rejected' ? progress.rejections + 1 : 0;
    progress.isUncreated &&= type !== 'unknown';
    if (operation === 'create' && (progress.isUncreated || progress.rejections >= MAX_ATTEMPTS))
      return { ...failed, step: 'free', creation: undefined };
    if (operation === 'expand' && (type === 'rejected' || failures >= MAX_ATTEMPTS)) {
      Object.assign(progress, { failures: 0, retryAtMs: 0 });
      return { ...failed, step: 'free' };
    }
    // The attach of a deposed scheduler may have arrived late.
    if (type === 'rejected' && (operation === 'attach' || operation === 'delete'))
      progress.strayNodeIds = volume.formerNodeIds?.filter((nodeId) => !volume.nodeIds?.includes(nodeId));
    return failed;
  }

  #send(context: ServicesContext, { instanceId }: Reservation, volume: NetworkVolume, call: ControllerCall): void {
    // A detach frees the volume for another agent, so it does not wait for the backoff of a failed mount.
    const isUrgent = call.type === 'detach' && volume.step === 'detaching' && volume.failure?.operation !== 'detach';
    if (this.isCalling(volume) || !(isUrgent || this.isDue(context, volume))) return;
    const id = context.options.uuid();
    this.#progressOf(volume).isCalling = true;
    this.#inFlight.set(id, { instanceId, volumeId: volume.id, call });
    context.outbox.push({ type: 'afterPersist', kind: 'call-controller', id, call });
  }

  #progressOf({ id }: NetworkVolume): Progress {
    return getOrInsert(this.#progress, id, () => ({ failures: 0, rejections: 0, retryAtMs: 0 }));
  }
}

/** Returns the call of the volume's step. An attached volume needs none while it waits for its CREATE. */
function callOf(volume: NetworkVolume, strayNodeId?: string): ControllerCall | undefined {
  const { creation, fsType, nodeIds: [nodeId = ''] = [], parameters, plugin, provider, size, step } = volume;
  if (step === 'held') return fenceTestCallOf(volume);
  if (step === 'creating')
    return creation && { type: 'create', plugin, name: volume.providerName, fsType, parameters, ...creation };
  const target = { plugin, providerId: provider?.id ?? '' };
  const isAttaching = step === 'attaching' && volume.publishContext === undefined;
  if (strayNodeId !== undefined && (isAttaching || step === 'deleting'))
    return { type: 'detach', ...target, nodeId: strayNodeId };
  if (isAttaching) return { type: 'attach', ...target, nodeId, fsType, context: provider?.context };
  if (step === 'expanding') return { type: 'expand', ...target, size, fsType };
  if (step === 'detaching') return { type: 'detach', ...target, nodeId };
  return step === 'deleting' ? { type: 'delete', ...target } : undefined;
}

function afterSuccess(
  before: NetworkVolume,
  call: Exclude<ControllerCall, { readonly type: 'delete' }>,
  result: Extract<ControllerResult, { readonly type: 'done' }>,
): NetworkVolume {
  const volume = withoutFailure(before, call.type === 'probe' ? 'detach' : call.type);
  switch (call.type) {
    case 'create':
      return { ...volume, step: 'free', provider: result.volume, creation: undefined };
    case 'expand': {
      const provider = volume.provider && { ...volume.provider, size: Math.max(call.size, result.size ?? 0) };
      return { ...volume, step: 'free', provider };
    }
    case 'attach':
      return { ...volume, publishContext: result.publishContext ?? {} };
    case 'detach': {
      const formerNodeIds = [...new Set([call.nodeId, ...(volume.formerNodeIds ?? [])])].slice(0, MAX_FORMER_NODES);
      const nodeIds = volume.nodeIds?.filter((nodeId) => nodeId !== call.nodeId) ?? [];
      return { ...volume, formerNodeIds, ...(nodeIds.length > 0 ? { nodeIds } : { step: 'free', nodeIds: undefined }) };
    }
    default:
      return volume;
  }
}
