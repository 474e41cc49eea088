/**
 * Converts between the core's checkpoint changes and table rows, each a key and one encoded message. An undecodable row
 * means a corrupt file. It is never skipped, because that could lose a task.
 */

import { MesoError } from '../../../base/error.js';
import { formatUuid } from '../../../base/random.js';
import { isRejection } from '../../../base/rejection.js';
import type { MountRecord } from '../../../runtime/volumes/network-disk.js';
import { decodeProtobuf, encodeProtobuf } from '../../../wire/codec.js';
import * as checkpoint from '../../../wire/gen/mesoctl-checkpoint.js';
import type { MessageType } from '../../../wire/schema.js';
import type { CheckpointChange, CheckpointState } from '../core/protocol.js';

/** Primary key columns of each table. */
export const KEY_COLUMNS = {
  agent: ['slot'],
  frameworks: ['framework_id'],
  executors: ['framework_id', 'executor_id'],
  tasks: ['framework_id', 'task_id'],
  updates: ['framework_id', 'task_id', 'position'],
  containers: ['container_id'],
  resources: ['slot'],
  operations: ['uuid'],
  mounts: ['role', 'id'],
} as const;

export type TableName = keyof typeof KEY_COLUMNS;
/** Tables that survive a clear, because reservations and volumes outlive the agent id. */
const PRESERVED_TABLES: readonly TableName[] = ['resources', 'mounts'];
export const TABLE_NAMES = Object.keys(KEY_COLUMNS) as readonly TableName[];

export type RowKey = readonly (string | number)[];

export type RowChange =
  | { readonly kind: 'put'; readonly table: TableName; readonly key: RowKey; readonly record: Uint8Array }
  /** Removes all rows whose key has this prefix. An empty key removes every row. */
  | { readonly kind: 'remove'; readonly table: TableName; readonly key: RowKey };

/** The encoded rows of each table, in key order. */
export type EncodedRowsByTable = Readonly<Record<TableName, readonly Uint8Array[]>>;

export function encodeChange(change: CheckpointChange): readonly RowChange[] {
  switch (change.kind) {
    case 'put-agent':
      return [put('agent', [0], encodeProtobuf(checkpoint.Agent, change.agent))];
    case 'put-framework': {
      const id = change.framework.framework_info.id?.value ?? '';
      return [put('frameworks', [id], encodeProtobuf(checkpoint.Framework, change.framework))];
    }
    case 'remove-framework':
      return [remove('frameworks', [change.frameworkId])];
    case 'put-executor': {
      const { executor_id: executorId, framework_id: frameworkId } = change.executor;
      const key = [frameworkId.value, executorId.value];
      return [put('executors', key, encodeProtobuf(checkpoint.Executor, change.executor))];
    }
    case 'remove-executor':
      return [remove('executors', [change.frameworkId, change.executorId])];
    case 'put-task': {
      const { framework_id: frameworkId, task_info: info } = change.task;
      return [put('tasks', [frameworkId.value, info.task_id.value], encodeProtobuf(checkpoint.Task, change.task))];
    }
    case 'remove-task': {
      const key = [change.frameworkId, change.taskId];
      return [remove('tasks', key), remove('updates', key)];
    }
    case 'put-update': {
      const { framework_id: frameworkId, position, status } = change.update;
      const key = [frameworkId.value, status.task_id.value, Number(position)];
      return [put('updates', key, encodeProtobuf(checkpoint.PendingUpdate, change.update))];
    }
    case 'remove-update':
      return [remove('updates', [change.frameworkId, change.taskId, change.position])];
    case 'put-container': {
      const key = [change.container.container_id.value];
      return [put('containers', key, encodeProtobuf(checkpoint.Container, change.container))];
    }
    case 'remove-container':
      return [remove('containers', [change.containerId])];
    case 'put-resources': {
      const resources = { resources: [...change.resources] };
      return [put('resources', [0], encodeProtobuf(checkpoint.Resources, resources))];
    }
    case 'put-mount':
      return [put('mounts', [change.mount.role, change.mount.id], Buffer.from(JSON.stringify(change.mount)))];
    case 'remove-mount':
      return [remove('mounts', [change.mount.role, change.mount.id])];
    case 'put-operation': {
      const key = [formatUuid(change.operation.uuid)];
      return [put('operations', key, encodeProtobuf(checkpoint.Operation, change.operation))];
    }
    case 'remove-operation':
      return [remove('operations', [formatUuid(change.uuid)])];
    case 'clear':
      return TABLE_NAMES.filter((table) => !PRESERVED_TABLES.includes(table)).map((table) => remove(table, []));
  }
}

/** Decodes the rows of all tables. Throws WORK_DIR_CORRUPT if a row is malformed. */
export function decodeCheckpointState(records: EncodedRowsByTable): CheckpointState {
  return {
    agent: decodeAll(checkpoint.Agent, records.agent, 'agent')[0],
    frameworks: decodeAll(checkpoint.Framework, records.frameworks, 'frameworks'),
    executors: decodeAll(checkpoint.Executor, records.executors, 'executors'),
    tasks: decodeAll(checkpoint.Task, records.tasks, 'tasks'),
    updates: decodeAll(checkpoint.PendingUpdate, records.updates, 'updates'),
    containers: decodeAll(checkpoint.Container, records.containers, 'containers'),
    resources: decodeAll(checkpoint.Resources, records.resources, 'resources').flatMap(
      ({ resources }) => resources ?? [],
    ),
    operations: decodeAll(checkpoint.Operation, records.operations, 'operations'),
    ...(records.mounts.length > 0 && { mounts: records.mounts.map(decodeMount) }),
  };
}

function decodeMount(record: Uint8Array): MountRecord {
  try {
    return JSON.parse(Buffer.from(record).toString()) as MountRecord;
  } catch (cause) {
    throw new MesoError('WORK_DIR_CORRUPT', 'cannot decode a row of table mounts: it is not JSON', { cause });
  }
}

function decodeAll<T extends object>(type: MessageType<T>, records: readonly Uint8Array[], table: TableName): T[] {
  return records.map((record) => decodeRow(type, record, table));
}

/** Decodes one row. Throws WORK_DIR_CORRUPT if it is malformed. */
export function decodeRow<T extends object>(type: MessageType<T>, record: Uint8Array, table: TableName): T {
  const message = decodeProtobuf(type, record);
  if (isRejection(message))
    throw new MesoError('WORK_DIR_CORRUPT', `cannot decode a row of table ${table}: ${message.message}`);
  return message;
}

function put(table: TableName, key: RowKey, record: Uint8Array): RowChange {
  return { kind: 'put', table, key, record };
}

function remove(table: TableName, key: RowKey): RowChange {
  return { kind: 'remove', table, key };
}
