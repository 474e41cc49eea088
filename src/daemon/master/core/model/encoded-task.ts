/**
 * The parts of a task that only reads need, as protobuf in an arena: its definition, followed by its statuses. A
 * concatenation of messages decodes as one message, so adding a status decodes nothing.
 */
import { assert } from '../../../../base/assert.js';
import { isRejection } from '../../../../base/rejection.js';
import { decodeProtobuf, encodeProtobuf, encodeProtobufTransient } from '../../../../wire/codec.js';
import * as mesos from '../../../../wire/gen/mesos.js';
import { type MessageType, messageType } from '../../../../wire/schema.js';
import { ArenaBlock, type ByteArena } from './byte-arena.js';

const OPTIONAL_FIELDS = ['labels', 'discovery', 'container', 'health_check', 'kill_policy'] as const;
const DEFINITION_FIELDS = ['resources', ...OPTIONAL_FIELDS] as const;

export type TaskDetails = Pick<mesos.Task, (typeof DEFINITION_FIELDS)[number] | 'statuses'>;

const DEFINITION = partOfTask(DEFINITION_FIELDS);
const STATUSES = partOfTask(['statuses']);
const DETAILS = partOfTask([...DEFINITION_FIELDS, 'statuses']);

interface TaskIds {
  readonly id: string;
  readonly agentId: string;
  readonly executorId: mesos.ExecutorID | undefined;
}

/** Replaces the ids that a status repeats from its task, which are half of its size. No valid id is empty. */
const SAME_AS_TASK = { value: '' };

export class EncodedTask extends ArenaBlock {
  #lastStatusOffset: number;

  constructor(arena: ByteArena, task: TaskIds, details: TaskDetails) {
    super(arena);
    this.rewrite(0, encodeDefinition(details));
    this.#lastStatusOffset = this.length;
    for (const status of details.statuses ?? []) this.addStatus(task, status, false);
  }

  /** Stores a status without its `data`. */
  addStatus({ id, agentId, executorId }: TaskIds, status: mesos.TaskStatus, replacesLast: boolean): void {
    // A literal avoids a generic copy for every status update. Its type makes a new field a compile error.
    const stored: { [Field in keyof Required<mesos.TaskStatus>]: mesos.TaskStatus[Field] } = {
      data: undefined,
      task_id: status.task_id.value === id ? SAME_AS_TASK : status.task_id,
      agent_id: status.agent_id?.value === agentId ? SAME_AS_TASK : status.agent_id,
      // A command executor has the same id as its task.
      executor_id: status.executor_id?.value === (executorId?.value ?? id) ? SAME_AS_TASK : status.executor_id,
      state: status.state,
      message: status.message,
      timestamp: status.timestamp,
      healthy: status.healthy,
      source: status.source,
      reason: status.reason,
      uuid: status.uuid,
      labels: status.labels,
      container_status: status.container_status,
      unreachable_time: status.unreachable_time,
      check_status: status.check_status,
      limitation: status.limitation,
    };
    const bytes = encodeProtobufTransient(STATUSES, { statuses: [stored] });
    if (replacesLast) this.rewrite(this.#lastStatusOffset, bytes);
    else {
      this.#lastStatusOffset = this.length;
      this.append(bytes);
    }
  }

  decode(task: TaskIds): TaskDetails {
    return decodeDetails(task, this.read());
  }

  decodeLastStatus(task: TaskIds): mesos.TaskStatus | undefined {
    return decodeDetails(task, this.read(this.#lastStatusOffset)).statuses?.[0];
  }
}

/** The last definition that had only resources. Its bytes are kept once a second task uses the same list. */
let lastPlain: { readonly resources: TaskDetails['resources']; bytes?: Uint8Array } | undefined;

/** Returns bytes that are valid until the next encoding. Tasks of one size share their resource list (`TaskNormalizer`). */
function encodeDefinition(details: TaskDetails): Uint8Array {
  if (OPTIONAL_FIELDS.some((field) => details[field] !== undefined))
    return encodeProtobufTransient(DEFINITION, details);
  if (lastPlain === undefined || lastPlain.resources !== details.resources) {
    lastPlain = { resources: details.resources };
    return encodeProtobufTransient(DEFINITION, details);
  }
  lastPlain.bytes ??= encodeProtobuf(DEFINITION, details);
  return lastPlain.bytes;
}

function decodeDetails({ id, agentId, executorId }: TaskIds, bytes: Uint8Array): TaskDetails {
  const details = decodeProtobuf(DETAILS, bytes);
  assert(!isRejection(details), 'a task that the master encoded must be decodable');
  for (const { task_id, agent_id, executor_id } of details.statuses ?? []) {
    task_id.value ||= id;
    if (agent_id !== undefined) agent_id.value ||= agentId;
    if (executor_id !== undefined) executor_id.value ||= executorId?.value ?? id;
  }
  return details;
}

function partOfTask(names: readonly string[]): MessageType<TaskDetails> {
  return messageType(mesos.Task.fullName, () => mesos.Task.fields.filter(({ name }) => names.includes(name)));
}
