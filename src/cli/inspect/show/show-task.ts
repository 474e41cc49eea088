/** Implements `task show`: prints a task's state, termination cause, resources and status history. */

import { sh } from '../../../base/text/shell-word.js';
import { createAgentClient } from '../../../client/agent-endpoint.js';
import { fetchExtraUsage } from '../../../views/control/task-usage.js';
import { taskDetails } from '../../../views/fields/details/task.js';
import {
  type TaskFindMatch,
  taskContainerId,
  taskDetailRecord,
  taskNeverStarted,
  taskRow,
  taskSandboxPath,
} from '../../../views/fields/entities/task-detail.js';
import { isTerminal } from '../../../wire/task-state.js';
import { formatDetails } from '../../shared/output/format-details.js';
import { TASK_REFERENCE_KIND } from '../../shared/sessions/resolve-reference.js';
import type { ClusterSession } from '../../shared/sessions/session.js';
import { findTaskDownloadProgress } from '../../shared/tasks/fetch-progress.js';
import { type ShowFlags, type ShowOutput, showEntity } from './show-one.js';

/** The longest delay that an unresponsive agent can add for the rates, which are optional. */
const IO_TIMEOUT_MS = 2_000;

export function showTask(reference: string, flags: ShowFlags): Promise<void> {
  return showEntity(TASK_REFERENCE_KIND, reference, flags, async (match, { now, session, signal }) => {
    const task = match as TaskFindMatch;
    const fetching = await findTaskDownloadProgress(task, session.client, signal);
    return describeTask({ ...task, fetching, io: await fetchIoRates(task, session, signal) }, now);
  });
}

async function fetchIoRates(match: TaskFindMatch, session: ClusterSession, signal: AbortSignal) {
  const { agent, task } = match;
  const containerId = task.state === 'TASK_RUNNING' ? taskContainerId(match) : undefined;
  if (containerId === undefined || agent?.ip === undefined || agent.port === undefined) return undefined;
  const client = createAgentClient(session.client, { agentId: agent.agent_id.value, host: agent.ip, port: agent.port });
  const timeout = AbortSignal.timeout(Math.ceil(Math.min(IO_TIMEOUT_MS, session.timeoutMs / 2)));
  const { io } = await fetchExtraUsage(client, containerId, AbortSignal.any([signal, timeout]));
  client.close();
  return io;
}

export function describeTask(match: TaskFindMatch, now: number): ShowOutput {
  const id = match.task.task_id.value;
  const host = match.agent?.hostname;
  return {
    id,
    record: () => taskDetailRecord(match, now),
    text: () => formatDetails(taskDetails(taskRow(match, now), match), now),
    next: [
      ...(taskSandboxPath(match) === undefined || taskNeverStarted(match.task) ? [] : [sh`mesoctl task logs ${id}`]),
      ...(isTerminal(match.task.state) ? [] : [sh`mesoctl task kill ${id}`]),
      ...(host === undefined ? [] : [sh`mesoctl agent show ${host}`]),
    ],
  };
}
