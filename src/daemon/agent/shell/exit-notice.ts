/** Appends the cause of termination to the log of a job's task that was stopped or killed. */

import { constants } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { pause } from '../../../base/system/pause.js';
import type { ContainerTermination } from '../../../runtime/containerizer.js';
import type * as checkpoint from '../../../wire/gen/mesoctl-checkpoint.js';
import type { TaskView } from '../core/model/view.js';
import { describeWaitStatus } from '../core/tasks/wait-status.js';

/** The longest time for which a slow disk delays the terminal status. */
const TIMEOUT_MS = 2_000;
const NEWLINE = 0x0a;

const KILL_CAUSES: Partial<Record<checkpoint.KillIntent_Cause, string>> = {
  AGENT_DRAINING: 'was stopped because its agent was drained',
  AGENT_SHUTDOWN: 'was stopped because its agent shut down',
  MAX_COMPLETION_TIME: 'reached its time limit',
  PREEMPTED: 'was preempted',
};

/** Returns a phrase that follows "the task". Undefined if the task was neither stopped nor killed. */
export function describeTaskExit(
  { container: { kill }, killCause, preemption }: Pick<TaskView, 'container' | 'killCause' | 'preemption'>,
  { limitation, waitStatus = 0 }: Pick<ContainerTermination, 'limitation' | 'waitStatus'>,
): string | undefined {
  if (preemption !== undefined) return `was preempted: ${preemption}`;
  if (limitation !== undefined) return `was killed: ${limitation.message.split('\n')[0]}`;
  if (kill !== undefined) return killCause?.text ?? KILL_CAUSES[kill.cause] ?? 'was stopped';
  return (waitStatus & 0x7f) === 0 ? undefined : describeWaitStatus(waitStatus);
}

/** Never rejects, because a full or deleted sandbox must not affect the task's status. */
export async function writeExitNotice(sandboxDir: string, phrase: string): Promise<void> {
  const done = new AbortController();
  const written = appendLine(join(sandboxDir, 'stderr'), `mesoctl: the task ${phrase}`).catch(() => undefined);
  await Promise.race([written, pause(TIMEOUT_MS, done.signal)]);
  done.abort();
}

/** The task owns the directory, so it can replace the log with a FIFO, or with a link to any other file. */
async function appendLine(path: string, line: string): Promise<void> {
  const file = await open(path, constants.O_RDWR | constants.O_APPEND | constants.O_NOFOLLOW | constants.O_NONBLOCK);
  try {
    const stats = await file.stat();
    if (!stats.isFile() || stats.nlink !== 1) return;
    const last = Buffer.of(NEWLINE);
    if (stats.size > 0) await file.read(last, 0, 1, stats.size - 1);
    await file.write(`${last[0] === NEWLINE ? '' : '\n'}${line}\n`);
  } finally {
    await file.close();
  }
}
