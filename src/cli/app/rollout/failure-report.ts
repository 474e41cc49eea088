/** Adds the last task failure and the end of that task's log to the error of a deployment, so that the user needs no second command. */

import { MesoError } from '../../../base/error.js';
import { simplifyFailureMessage } from '../../../services/api/messages/plain-cause.js';
import type { ClusterSession } from '../../cluster/session.js';
import type { LogStreamName } from '../../task/task-logs.js';

/** The task that best explains why a deployment is failing. */
export interface FailedTask {
  readonly taskId: string;
  /** Reason why the task terminated or is not ready. Empty if unknown. */
  readonly message: string;
}

const LINES_PER_STREAM = 10;
const MAX_LINE_LENGTH = 500;
const LOG_TIMEOUT_MS = 5_000;

/** Adds the task's failure cause and last log lines to `error`. Omits an unreadable log and never rejects. */
export async function addFailedTaskLogToError(
  error: MesoError,
  task: FailedTask,
  session: ClusterSession,
): Promise<MesoError> {
  const { describeCheckOutput } = await import('../../task/check-output.js');
  const [log, checkOutput] = await Promise.all([
    readLastLines(task.taskId, session),
    describeCheckOutput(task.taskId, session),
  ]);
  const cause = simplifyFailureMessage(task.message);
  const lines = [
    error.message,
    ...(task.message === '' || error.message.includes(cause) ? [] : [`Last failure: ${cause}`]),
    ...(checkOutput === undefined ? [] : [checkOutput]),
    ...(log.length === 0 ? [] : [`Last log lines of task ${task.taskId}:`, ...log.map((line) => `  ${line}`)]),
  ];
  const details = { ...error.details, task: task.taskId, log };
  return new MesoError(error.code, lines.join('\n'), { details, suggestions: error.suggestions });
}

async function readLastLines(taskId: string, session: ClusterSession): Promise<readonly string[]> {
  const names = ['stdout', 'stderr'] as const;
  const chunks: Record<LogStreamName, Uint8Array[]> = { stdout: [], stderr: [] };
  try {
    const { streamTaskLogs } = await import('../../task/task-logs.js');
    await streamTaskLogs(
      { reference: taskId, framework: undefined, names, follow: false, tail: LINES_PER_STREAM },
      { ...session, timeoutMs: LOG_TIMEOUT_MS },
      {
        write: async (name, data) => void chunks[name].push(data),
        printMessage: () => undefined,
        interrupt: AbortSignal.timeout(LOG_TIMEOUT_MS),
      },
    );
  } catch {
    // The task may never have reached an agent, or the user may not be allowed to read its sandbox.
  }
  return names
    .flatMap((name) => Buffer.concat(chunks[name]).toString('utf8').split(/\r?\n/))
    .filter((line) => line.trim() !== '')
    .map((line) => line.slice(0, MAX_LINE_LENGTH));
}
