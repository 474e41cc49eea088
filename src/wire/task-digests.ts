/**
 * Builds task digests, which are compact reconciliation responses. They travel in MESSAGE events, because the v1 schema
 * is fixed and they must stay in order with status updates. Empty ids mark a digest. Executors cannot forge
 * one, because the master fills in the agent id of their messages.
 */
import type { Rejection } from '../base/rejection.js';
import { decodeProtobuf, encodeProtobuf } from './codec.js';
import { TaskDigest, type TaskDigest_Group } from './gen/mesoctl-digests.js';
import type * as mesos from './gen/mesos.js';
import type * as scheduler from './gen/scheduler.js';

/** The header that negotiates digests. SUBSCRIBE sends the value 1, and a master that supports them echoes it. */
export const TASK_DIGESTS_HEADER = 'mesoctl-task-digests';

/** Groups the reconciliation updates of one agent. */
export function buildTaskDigest(statuses: Iterable<mesos.TaskStatus>): TaskDigest {
  const groups = new Map<string, TaskDigest_Group>();
  for (const status of statuses) {
    const { check_status, healthy, labels, state, task_id } = status;
    const network_infos = status.container_status?.network_infos;
    const key = JSON.stringify([state, healthy, labels, check_status, network_infos]);
    const taskIds = groups.get(key)?.task_ids;
    if (taskIds !== undefined) taskIds.push(task_id.value);
    else
      groups.set(key, {
        status: { ...status, executor_id: undefined, container_status: network_infos && { network_infos } },
        task_ids: [task_id.value],
      });
  }
  return { groups: [...groups.values()] };
}

export function taskDigestToEvent(digest: TaskDigest): scheduler.Event {
  const data = encodeProtobuf(TaskDigest, digest);
  return { type: 'MESSAGE', message: { agent_id: { value: '' }, executor_id: { value: '' }, data } };
}

/** Decodes the task digest in a MESSAGE event. Returns undefined for any other message. */
export function parseTaskDigest({
  agent_id,
  data,
  executor_id,
}: scheduler.Event_Message): TaskDigest | Rejection | undefined {
  return agent_id.value === '' && executor_id.value === '' ? decodeProtobuf(TaskDigest, data) : undefined;
}
