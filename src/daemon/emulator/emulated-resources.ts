/**
 * The reservations and persistent volumes of one emulated agent. As in a real agent, they survive re-registration, and
 * the result of an operation is kept until it is acknowledged.
 */
import { type Random, randomUuidBytes } from '../../base/random.js';
import { isRejection } from '../../base/rejection.js';
import { sameBytes } from '../../base/same-bytes.js';
import { filterCheckpointedResources } from '../../offers/resources/checkpointed.js';
import { applyOperation, operationToConversion } from '../../offers/resources/operations.js';
import { Resources } from '../../offers/resources/resources.js';
import type * as link from '../../wire/gen/mesoctl-link.js';
import type * as mesos from '../../wire/gen/mesos.js';
import type { AgentFrameBody } from '../link/link-protocol.js';

type OperationResult = Omit<link.OperationUpdate, 'total_resources'>;

export class EmulatedResources {
  #total: Resources;
  #unacknowledged: (OperationResult & link.ApplyOperation)[] = [];

  constructor(
    configured: mesos.Resource[],
    private readonly agentId: mesos.AgentID | undefined,
    private readonly random: Random,
    private readonly send: (frame: AgentFrameBody) => void,
  ) {
    this.#total = Resources.of(configured);
  }

  get total(): mesos.Resource[] {
    return this.#total.toWire();
  }

  describe(): Pick<link.Reregister, 'checkpointed_resources' | 'operations'> {
    return {
      checkpointed_resources: filterCheckpointedResources(this.#total).toWire(),
      operations: this.#unacknowledged.map(({ framework_id, info, status, uuid }) => ({
        framework_id,
        agent_id: this.agentId,
        info,
        latest_status: status,
        uuid: { value: uuid },
      })),
    };
  }

  apply(operation: link.ApplyOperation): void {
    const conversion = operationToConversion(operation.info);
    const total = applyOperation(this.#total, operation.info);
    const status = this.#statusOf(operation.info.id, isRejection(total) ? 'OPERATION_ERROR' : 'OPERATION_FINISHED');
    if (isRejection(total)) status.message = total.message;
    else if (!isRejection(conversion)) {
      this.#total = total;
      status.converted_resources = conversion.converted.toWire();
    }
    const result = { ...operation, status };
    this.#unacknowledged.push(result);
    this.#report(result);
  }

  acknowledge({ operation_uuid }: link.AcknowledgeOperation): void {
    this.#unacknowledged = this.#unacknowledged.filter(({ uuid }) => !sameBytes(uuid, operation_uuid));
  }

  /** Reports the operations that never arrived as dropped. */
  reconcile({ operations = [] }: link.ReconcileOperations): void {
    for (const { framework_id, operation_id, uuid } of operations)
      if (!this.#unacknowledged.some((known) => sameBytes(known.uuid, uuid)))
        this.#report({ framework_id, uuid, status: this.#statusOf(operation_id, 'OPERATION_DROPPED') });
  }

  resendResults(): void {
    for (const result of this.#unacknowledged) this.#report(result);
  }

  #statusOf(operation_id: mesos.OperationID | undefined, state: mesos.OperationState): mesos.OperationStatus {
    return { operation_id, state, uuid: { value: randomUuidBytes(this.random) }, agent_id: this.agentId };
  }

  #report({ framework_id, status, uuid }: OperationResult): void {
    this.send({ operation_update: { framework_id, uuid, status, total_resources: this.total } });
  }
}
