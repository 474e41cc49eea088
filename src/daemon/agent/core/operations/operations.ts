/**
 * Applies offer operations sequentially, in the order of the master, which has already accounted for them. For volume
 * directories, the intent is checkpointed before the shell changes them, and a restart repeats the change. Launches
 * that may depend on an operation wait in the same queue. See src/wire/proto/DESIGN.md#operations.
 *
 * Invariants: until acknowledged, an operation is applied once however often it is received; its result and the new
 * resources are persisted atomically; a failed operation changes nothing.
 */

import { assert } from '../../../../base/assert.js';
import { isRejection, type Rejection } from '../../../../base/rejection.js';
import { applyCheckpointed, filterCheckpointedResources } from '../../../../offers/resources/checkpointed.js';
import { applyOperation } from '../../../../offers/resources/operations.js';
import { Resources } from '../../../../offers/resources/resources.js';
import { describeVolume, parsePersistentVolume, type Volume, volumeKey } from '../../../../runtime/volumes/volume.js';
import type * as link from '../../../../wire/gen/mesoctl-link.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { mountRequestsOf } from '../../../../wire/network-volumes.js';
import { MAX_WAITING_OPERATIONS } from '../limits.js';
import {
  createOperation,
  fromCheckpointOperation,
  isPending,
  type OperationRecord,
  type OperationRecordInit,
  operationKey,
  toCheckpointOperation,
} from '../model/operation.js';
import type { CheckpointState } from '../protocol.js';
import { type AgentStepContext, freshUuid } from '../step/context.js';
import { beginMount, beginUnmount, planMounts, recoverMounts } from './mount-records.js';
import { OperationUpdates } from './operation-updates.js';
import { findVolumeUsers } from './volume-users.js';

type Waiting =
  { readonly kind: 'operation'; readonly operation: OperationRecord } | { readonly kind: 'launch'; begin(): void };

/** An operation whose volume directories are being created or removed. */
interface Changing {
  readonly operation: OperationRecord;
  readonly result: Resources;
  readonly destroyed: readonly Volume[];
}

type OperationResult = Pick<mesos.OperationStatus, 'state' | 'message' | 'converted_resources'>;

export class OfferOperationProcessor {
  readonly updates: OperationUpdates;
  readonly #context: AgentStepContext;
  readonly #waiting: Waiting[] = [];
  #waitingOperations = 0;
  #changing: Changing | undefined;

  constructor(context: AgentStepContext) {
    this.#context = context;
    this.updates = new OperationUpdates(context);
  }

  /** Whether a volume change is in progress, so that new work is queued. */
  get isBusy(): boolean {
    return this.#changing !== undefined;
  }

  /** Restores the resources and resumes an interrupted operation. Must be called first. */
  recover({ mounts = [], operations, resources }: CheckpointState): void {
    const { options, state } = this.#context;
    const configured = Resources.of(options.agentInfo.resources ?? []);
    const total = applyCheckpointed(configured, Resources.of(resources));
    assert(!isRejection(total), 'the configured resources must contain the checkpointed reservations');
    state.total = total;
    recoverMounts(this.#context, mounts);
    for (const row of operations) {
      const operation = fromCheckpointOperation(row);
      state.operations.set(operation.key, operation);
      if (isPending(operation)) this.#enqueue(operation);
    }
    this.#proceed();
  }

  apply(message: link.ApplyOperation): void {
    const { out, state } = this.#context;
    const key = operationKey(message.uuid);
    const known = state.operations.get(key);
    if (known !== undefined) {
      this.updates.send(known);
      return;
    }
    if (state.ending !== undefined) {
      out.log('warn', 'ignoring offer operation: the agent is shutting down', {
        operation: key,
        ending: state.ending.why,
      });
      return;
    }
    if (this.#waitingOperations >= MAX_WAITING_OPERATIONS) {
      this.#reportDropped(message, 'too many pending operations on this agent');
      return;
    }
    const operation = this.#add({
      ...identityOf(message),
      info: message.info,
      status: { ...this.#statusOf(message.info.id), state: 'OPERATION_PENDING' },
      durable: true,
    });
    this.#enqueue(operation);
    this.#proceed();
  }

  /** Runs `begin` after all earlier operations, or immediately if there are none. */
  runAfterPending(begin: () => void): void {
    if (this.isBusy) this.#waiting.push({ kind: 'launch', begin });
    else begin();
  }

  /** Handles the result of a `change-volumes` effect. */
  onVolumesChanged(uuid: Uint8Array, failure: string | undefined): void {
    const changing = this.#changing;
    assert(changing?.operation.key === operationKey(uuid), 'only one volume change may be in progress');
    this.#changing = undefined;
    if (failure === undefined) this.#finish(changing);
    else this.#end(changing.operation, { state: 'OPERATION_FAILED', message: failure });
    this.#proceed();
  }

  reconcile(message: link.ReconcileOperations): void {
    for (const requested of message.operations ?? [])
      if (!this.#context.state.operations.has(operationKey(requested.uuid)))
        this.#reportDropped(
          {
            ...requested,
            info: { type: 'UNKNOWN', ...(requested.operation_id === undefined ? {} : { id: requested.operation_id }) },
          },
          'Reconciliation: operation unknown to the agent',
        );
  }

  #enqueue(operation: OperationRecord): void {
    this.#waitingOperations += 1;
    this.#waiting.push({ kind: 'operation', operation });
  }

  #proceed(): void {
    while (!this.isBusy) {
      const next = this.#waiting.shift();
      if (next === undefined) return;
      if (next.kind === 'launch') next.begin();
      else {
        this.#waitingOperations -= 1;
        this.#begin(next.operation);
      }
    }
  }

  #begin(operation: OperationRecord): void {
    const { out, state } = this.#context;
    const result = applyOperation(state.total, operation.info);
    const volumes = isRejection(result) ? result : differenceOf(state.total, result);
    if (isRejection(result) || isRejection(volumes)) {
      const why = isRejection(volumes) ? volumes.message : '';
      this.#end(operation, { state: 'OPERATION_FAILED', message: why });
      return;
    }
    const user = this.#findUser(volumes);
    if (user !== undefined) {
      this.#end(operation, { state: 'OPERATION_FAILED', message: user });
      return;
    }
    const mounts = planMounts(this.#context, volumes.create, mountRequestsOf(operation.info));
    if (isRejection(mounts)) {
      this.#end(operation, { state: 'OPERATION_FAILED', message: mounts.message });
      return;
    }
    // A mount is reported before the result. Either all new volumes have one, and the operation finishes now, or none has.
    for (const planned of mounts) beginMount(this.#context, planned);
    const isLocal = (volume: Volume) => !state.mounts.has(volumeKey(volume));
    const local = { create: volumes.create.filter(isLocal), destroy: volumes.destroy.filter(isLocal) };
    const changing = { operation, result, destroyed: volumes.destroy };
    if (local.create.length + local.destroy.length === 0) {
      this.#finish(changing);
      return;
    }
    this.#changing = changing;
    out.persist({ kind: 'put-operation', operation: toCheckpointOperation(operation) }, 'machine');
    out.emit({ type: 'afterPersist', kind: 'change-volumes', uuid: operation.uuid, ...local });
  }

  /** Returns an error message if a task or executor uses a volume that would be destroyed. */
  #findUser({ destroy }: VolumeDifference): string | undefined {
    if (destroy.length === 0) return undefined;
    const users = findVolumeUsers(this.#context.state);
    const volume = destroy.find((one) => users.has(volumeKey(one)));
    return volume && `the ${describeVolume(volume)} is in use by ${users.get(volumeKey(volume))}`;
  }

  #finish({ destroyed, operation, result }: Changing): void {
    const { out, state } = this.#context;
    for (const volume of destroyed) beginUnmount(this.#context, volume);
    const converted = result.subtract(state.total).toWire();
    state.total = result;
    out.persist({ kind: 'put-resources', resources: filterCheckpointedResources(result).toWire() }, 'machine');
    this.#end(operation, { state: 'OPERATION_FINISHED', converted_resources: converted });
  }

  #end(operation: OperationRecord, ending: OperationResult): void {
    const { out } = this.#context;
    operation.status = { ...this.#statusOf(operation.info.id), ...ending, uuid: { value: freshUuid(this.#context) } };
    out.persist({ kind: 'put-operation', operation: toCheckpointOperation(operation) }, 'machine');
    out.log(ending.state === 'OPERATION_FINISHED' ? 'info' : 'warn', 'operation', {
      operation: operation.key,
      type: operation.info.type,
      state: ending.state,
      ...(ending.message === undefined ? {} : { reason: ending.message }),
    });
    this.updates.send(operation);
  }

  #reportDropped(message: link.ApplyOperation, why: string): void {
    const operation = this.#add({
      ...identityOf(message),
      info: message.info,
      status: {
        ...this.#statusOf(message.info.id),
        state: 'OPERATION_DROPPED',
        message: why,
        uuid: { value: freshUuid(this.#context) },
      },
      durable: false,
    });
    this.updates.send(operation);
  }

  #add(made: OperationRecordInit): OperationRecord {
    const operation = createOperation(made);
    this.#context.state.operations.set(operation.key, operation);
    return operation;
  }

  #statusOf(id: mesos.OperationID | undefined): Pick<mesos.OperationStatus, 'operation_id' | 'agent_id'> {
    const agentId = this.#context.state.agentInfo.id;
    return {
      ...(id === undefined ? {} : { operation_id: id }),
      ...(agentId === undefined ? {} : { agent_id: agentId }),
    };
  }
}

function identityOf({ framework_id, uuid }: link.ApplyOperation): Pick<OperationRecordInit, 'frameworkId' | 'uuid'> {
  return { frameworkId: framework_id?.value, uuid };
}

/** The volumes that an operation creates and destroys, derived from the total resources before and after it. */
interface VolumeDifference {
  readonly create: readonly Volume[];
  readonly destroy: readonly Volume[];
}

/** Returns the volumes to create and destroy. A resized volume is in neither list. */
function differenceOf(before: Resources, after: Resources): VolumeDifference | Rejection {
  const old = volumesOf(before);
  if (isRejection(old)) return old;
  const now = volumesOf(after);
  if (isRejection(now)) return now;
  return { create: onlyIn(now, old), destroy: onlyIn(old, now) };
}

/** Returns the persistent volumes by `volumeKey`. */
function volumesOf(resources: Resources): ReadonlyMap<string, Volume> | Rejection {
  const volumes = new Map<string, Volume>();
  for (const resource of resources.persistentVolumes().toWire()) {
    const volume = parsePersistentVolume(resource);
    if (isRejection(volume)) return volume;
    if (volume !== undefined) volumes.set(volumeKey(volume), volume);
  }
  return volumes;
}

function onlyIn(these: ReadonlyMap<string, Volume>, those: ReadonlyMap<string, Volume>): readonly Volume[] {
  return [...these].filter(([key]) => !those.has(key)).map(([, volume]) => volume);
}
