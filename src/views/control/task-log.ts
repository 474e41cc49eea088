/** Tails a file in a task's sandbox, even if the agent's address changes. */

import { MesoError } from '../../base/error.js';
import type { FileSource } from '../../client/log-follower.js';
import { createFileSource, RelocatingAgentClient } from '../../client/relocating-agent-client.js';
import { isTerminal } from '../../wire/task-state.js';
import { isServicesTaskId } from '../fields/entities/task-owner.js';
import type { TaskRow } from '../fields/rows.js';
import type { ClusterModel } from '../model/cluster-model.js';
import { fetchEvictedTask, type ServicesRecords } from './evicted-task.js';
import { failureText } from './failure-text.js';
import { LogTail } from './log-tail.js';
import { findAgentEndpoint, findSandbox } from './sandbox-location.js';
import type { AgentAccessDeps } from './task-usage.js';
import type { LogState, LogStreamChoice } from './ui-commands.js';

const SCHEDULER_TIMEOUT_MS = 10_000;

export interface TaskLogRef {
  readonly taskKey: string;
  readonly file: LogStreamChoice;
}

interface TaskLogDeps extends AgentAccessDeps {
  /** Connects to the services scheduler, which knows the agents of tasks that the master no longer lists. */
  readonly connectServices?: (signal: AbortSignal) => Promise<ServicesRecords | undefined>;
}

/**
 * Tails a task's log until the task has terminated and the file is fully read, or until `signal` aborts. Never throws:
 * errors are reported through `onState`.
 */
export async function followTaskLog(
  { model, connect, connectServices, clock }: TaskLogDeps,
  { taskKey, file: choice }: TaskLogRef,
  onState: (state: LogState) => void,
  signal: AbortSignal,
): Promise<void> {
  let file: LogState['file'] = choice === 'auto' ? 'stdout' : choice;
  let client: RelocatingAgentClient | undefined;
  try {
    const row = model.tables.tasks.get(taskKey) ?? (await fetchEvictedRow(connectServices, taskKey, signal));
    if (choice === 'auto' && row.severity === 'bad') file = 'stderr';
    const { agent, path, agentText } = findSandbox(model, row);
    const find = () => Promise.resolve(findAgentEndpoint(model, row.task.agent_id?.value ?? ''));
    const { agentId } = agent;
    const files = new RelocatingAgentClient({
      address: agent,
      find,
      connect: (address) => connect({ ...address, agentId }),
    });
    client = files;
    const source = createFileSource(files, path, signal);
    if (choice === 'auto' && file === 'stderr' && (await isStderrEmpty(source))) file = 'stdout';
    await new LogTail({
      taskKey,
      file,
      source,
      agent: agentText,
      hasEnded: () => hasEnded(model, taskKey),
      clock,
      onState: (state) => {
        if (!signal.aborted) onState(state);
      },
    }).run(signal);
  } catch (error) {
    if (!signal.aborted) onState(failedLog(taskKey, file, failureText(error)));
  } finally {
    client?.close();
  }
}

async function fetchEvictedRow(
  connectServices: TaskLogDeps['connectServices'],
  taskKey: string,
  signal: AbortSignal,
): Promise<Pick<TaskRow, 'severity' | 'task'>> {
  const [frameworkId = '', taskId = ''] = taskKey.split('/');
  if (!isServicesTaskId(taskId)) throw new MesoError('NOT_FOUND', 'task not found');
  const deadline = AbortSignal.any([signal, AbortSignal.timeout(SCHEDULER_TIMEOUT_MS)]);
  const services = await connectServices?.(deadline);
  const task = services && (await fetchEvictedTask(services, frameworkId, taskId, deadline));
  if (task?.agent_id === undefined)
    throw new MesoError('NOT_FOUND', 'task not found. "mesoctl task logs" also searches the agents');
  return { task, severity: task.state === 'TASK_FAILED' ? 'bad' : 'normal' };
}

/** Whether stderr and its rotated files are empty. Returns false if the listing fails, which the tail then reports. */
async function isStderrEmpty(source: FileSource): Promise<boolean> {
  const files = await source.list().catch(() => undefined);
  return files?.some(({ path, size = 0 }) => /\/stderr(\.\d+)?$/.test(path) && size > 0) === false;
}

/** Whether the task has terminated. Returns false while disconnected from the master, so that tailing continues. */
function hasEnded(model: ClusterModel, taskKey: string): boolean {
  if (model.connection.kind !== 'live') return false;
  const row = model.tables.tasks.get(taskKey);
  return row === undefined || isTerminal(row.task.state);
}

function failedLog(taskKey: string, file: LogState['file'], note: string): LogState {
  return { taskKey, file, lines: [], firstLine: 1, skipped: 0, totalBytes: 0, status: 'failed', note, version: 1 };
}
