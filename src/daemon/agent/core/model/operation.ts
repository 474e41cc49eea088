/** The state and checkpoint row of an offer operation, from its arrival until its result is acknowledged. */

import { formatUuid } from '../../../../base/random.js';
import type { TimerHandle } from '../../../../base/timers.js';
import type * as checkpoint from '../../../../wire/gen/mesoctl-checkpoint.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { withoutMountRequests } from '../../../../wire/network-volumes.js';
import { UPDATE_RETRY_MIN_BACKOFF_MS } from '../limits.js';

/** A read-only operation. Its status is OPERATION_PENDING or terminal. */
export interface OperationView {
  readonly frameworkId: string | undefined;
  readonly uuid: Uint8Array;
  readonly info: mesos.Offer_Operation;
  readonly status: mesos.OperationStatus;
}

export interface OperationRecord extends OperationView {
  /** `uuid` as text. */
  readonly key: string;
  status: mesos.OperationStatus;
  /** False for replies about unknown operations, which the master reconciles again after a restart. */
  readonly durable: boolean;
  retryTimer: TimerHandle | undefined;
  intervalMs: number;
}

export type OperationRecordInit = OperationView & Pick<OperationRecord, 'durable'>;

export function createOperation(operation: OperationRecordInit): OperationRecord {
  return {
    ...operation,
    key: operationKey(operation.uuid),
    retryTimer: undefined,
    intervalMs: UPDATE_RETRY_MIN_BACKOFF_MS,
  };
}

export function operationKey(uuid: Uint8Array): string {
  return formatUuid(uuid);
}

export function isPending({ status }: OperationView): boolean {
  return status.state === 'OPERATION_PENDING';
}

/** Omits mount requests, whose contexts may contain credentials. Their CREATE is never repeated after a restart. */
export function toCheckpointOperation({ frameworkId, uuid, info, status }: OperationRecord): checkpoint.Operation {
  return {
    ...optionalFrameworkIdField(frameworkId),
    uuid,
    info: withoutMountRequests({ info, latest_status: status, uuid: { value: uuid } }).info,
    status,
  };
}

export function fromCheckpointOperation(row: checkpoint.Operation): OperationRecord {
  const { framework_id: frameworkId, uuid, info, status } = row;
  return createOperation({ frameworkId: frameworkId?.value, uuid, info, status, durable: true });
}

/** Converts the operation to the message used by the APIs and the master. */
export function toMesosOperation(operation: OperationView, agentId: mesos.AgentID | undefined): mesos.Operation {
  const { frameworkId, uuid, info, status } = operation;
  return {
    ...optionalFrameworkIdField(frameworkId),
    ...(agentId === undefined ? {} : { agent_id: agentId }),
    info,
    latest_status: status,
    statuses: [status],
    uuid: { value: uuid },
  };
}

export function optionalFrameworkIdField(frameworkId: string | undefined): {
  readonly framework_id?: mesos.FrameworkID;
} {
  return frameworkId === undefined ? {} : { framework_id: { value: frameworkId } };
}
