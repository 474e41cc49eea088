/**
 * Lets the `task` commands take a label or JOB/RUN. Their own matching comes first, because scripts rely on it. The code
 * that finds runs is loaded only if that fails.
 */

import { MesoError } from '../../../base/error.js';
import { sh } from '../../../base/text/shell-word.js';
import type { Run } from '../../../services/records/jobs.js';
import type { SessionFlags } from '../../shared/sessions/session.js';

interface TaskFlags extends SessionFlags {
  readonly framework?: string | undefined;
}

type TaskAction<Result> = (task: string, run?: Run) => Promise<Result>;

/** Calls `action` with `reference`. If that selects no task but a run, calls it again with the task that `job logs` reads. */
export function withTaskOfRun<Result>(reference: string, flags: TaskFlags, action: TaskAction<Result>) {
  return withSelectedTask(reference, flags, 'logged', action);
}

/** Like `withTaskOfRun`, for a command that needs a running task. Of a label, it selects the newest run that has one. */
export function withRunningTaskOfRun<Result>(reference: string, flags: TaskFlags, action: TaskAction<Result>) {
  return withSelectedTask(reference, flags, 'running', action);
}

/** Calls `kill`. If a reference names runs instead of a task, the error points to the command that stops runs. */
export async function withAdviceForRuns(references: readonly string[], flags: TaskFlags, kill: () => Promise<number>) {
  try {
    return await kill();
  } catch (error) {
    const reference = references.find((one) => isUnknownReference(error, one));
    if (reference === undefined || !(await (await import('./run-tasks.js')).namesRun(reference, flags))) throw error;
    throw new MesoError('NOT_FOUND', `task "${reference}" not found: it is the name of a run`, {
      details: { reference },
      suggestions: [sh`mesoctl job stop ${reference}`],
    });
  }
}

async function withSelectedTask<Result>(
  reference: string,
  flags: TaskFlags,
  wanted: 'logged' | 'running',
  action: TaskAction<Result>,
): Promise<Result> {
  try {
    return await action(reference);
  } catch (error) {
    if (flags.framework !== undefined || !selectsNoTask(error, reference)) throw error;
    const task = await (await import('./run-tasks.js')).findTaskOfRun(reference, flags, wanted);
    if (task === undefined) throw error;
    return action(task.taskId, task.run);
  }
}

function isUnknownReference(error: unknown, reference: string): boolean {
  return error instanceof MesoError && error.code === 'NOT_FOUND' && error.details.reference === reference;
}

/** Whether the reference matched no task, several, or one that is not running. The command has then done nothing. */
function selectsNoTask(error: unknown, reference: string): boolean {
  if (!(error instanceof MesoError)) return false;
  const hasEnded = error.code === 'REFUSED' && 'task' in error.details && 'state' in error.details;
  return hasEnded || error.code === 'AMBIGUOUS' || isUnknownReference(error, reference);
}
