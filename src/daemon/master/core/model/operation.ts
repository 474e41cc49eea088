/**
 * An offer operation that was sent to an agent. It is PENDING until the agent reports the outcome, and is then retained
 * until the outcome is acknowledged. Its agent tracks it, and so does its framework if it has an id.
 */

import type * as mesos from '../../../../wire/gen/mesos.js';
import { withoutMountRequests } from '../../../../wire/network-volumes.js';
import type { AgentView, OperationView } from './view.js';

const TERMINAL: ReadonlySet<mesos.OperationState> = new Set<mesos.OperationState>([
  'OPERATION_FINISHED',
  'OPERATION_FAILED',
  'OPERATION_ERROR',
  'OPERATION_DROPPED',
  'OPERATION_GONE_BY_OPERATOR',
]);

export function isTerminalOperation(state: mesos.OperationState): boolean {
  return TERMINAL.has(state);
}

/** Converts an operation's uuid to a map key. */
export function operationKey(uuid: Uint8Array): string {
  return Buffer.from(uuid).toString('hex');
}

export class OperationRecord implements OperationView {
  readonly key: string;
  #message: mesos.Operation;
  /** Whether the operation is applied speculatively to the agent's total, ahead of the agent's confirmation. */
  isSpeculative: boolean;

  /** The resources in `message.info` must be in the reservation stack format. */
  constructor(
    readonly agentId: string,
    message: mesos.Operation,
  ) {
    this.key = operationKey(message.uuid.value);
    this.#message = withoutMountRequests(message);
    this.isSpeculative = !this.isTerminal;
  }

  /** The operation in the form that GET_OPERATIONS returns. */
  get message(): Readonly<mesos.Operation> {
    return this.#message;
  }
  get uuid(): Uint8Array {
    return this.#message.uuid.value;
  }
  /** The framework-assigned id. Undefined if no feedback was requested. */
  get id(): mesos.OperationID | undefined {
    return this.#message.info.id;
  }
  /** Undefined if an operator started the operation. */
  get frameworkId(): string | undefined {
    return this.#message.framework_id?.value;
  }
  get status(): mesos.OperationStatus {
    return this.#message.latest_status;
  }
  get isTerminal(): boolean {
    return isTerminalOperation(this.status.state);
  }

  /** Applies a status update. Once the state is terminal, further updates change only the uuid to acknowledge. */
  take(status: mesos.OperationStatus): void {
    if (this.isTerminal) {
      this.#message = { ...this.#message, latest_status: { ...this.status, uuid: status.uuid } };
      return;
    }
    const statuses = [...(this.#message.statuses ?? []), status];
    this.#message = { ...this.#message, latest_status: status, statuses };
  }
}

export function hasPendingOperations({ operations }: Pick<AgentView, 'operations'>): boolean {
  for (const { message } of operations.values()) if (!isTerminalOperation(message.latest_status.state)) return true;
  return false;
}
