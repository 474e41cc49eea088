/**
 * Implements `task logs`: reads a task's stdout and stderr from its agent for as long as the sandbox exists. stdout
 * carries only log data.
 */
import { sh } from '../../../base/text/shell-word.js';
import { type FileSource, LogFollower } from '../../../client/log-follower.js';
import { taskStateLabel } from '../../../views/fields/entities/task.js';
import { isTaskFailure, taskCauseLabel } from '../../../views/fields/health/health.js';
import type { Response_Match, Task } from '../../../wire/gen/mesoctl-api.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { isTerminal } from '../../../wire/task-state.js';
import { InterruptSignalListener } from '../input/interrupts.js';
import type { TaskLookupClients } from '../sessions/find-task.js';
import type { ClusterSession } from '../sessions/session.js';
import { openSandbox, type Sandbox, sourceOf, translateSandboxReadError } from '../tasks/open-sandbox.js';
import { waitForTermination } from '../tasks/wait-for-termination.js';
import { tailLogFile } from './last-lines.js';
import { LogRelay } from './log-relay.js';
import { openLogSince } from './log-since.js';
import { createTaskOutputWriter } from './task-output.js';

export type LogStreamName = 'stdout' | 'stderr';

type LogSession = ClusterSession & Pick<TaskLookupClients, 'services'>;

export interface LogOptions {
  readonly reference: string;
  readonly framework: string | undefined;
  readonly names: readonly LogStreamName[];
  readonly follow: boolean;
  /** Number of existing lines to print from the end of the log. Undefined prints all. */
  readonly tail: number | undefined;
  /** Skips the output from before this time, in Unix ms. */
  readonly since?: number | undefined;
  /** The task and its agent, if the caller has found them already. */
  readonly match?: Response_Match | undefined;
}

/** Prints a task's logs and returns the exit status. */
export function showLogs(options: LogOptions, session: LogSession): Promise<number> {
  return withLogSink((out) => {
    // A single selected log always goes to stdout. If both are selected, each goes to its own stream.
    const write: TaskLogSink['write'] = (name, data) => out.write(options.names.length > 1 ? name : 'stdout', data);
    const printMessage = (line: string) => session.console.printMessage(`mesoctl: ${line}`);
    return streamTaskLogs(options, session, { ...out, write, printMessage });
  });
}

/** Calls `print` with a sink that writes to stdout and stderr and signals interrupts. Returns the exit status. */
export async function withLogSink(print: (out: TaskLogSink) => Promise<void>): Promise<number> {
  const interrupts = new InterruptSignalListener(1);
  try {
    await print({ ...createTaskOutputWriter(interrupts), interrupt: interrupts.stage(0) });
    return interrupts.first === undefined ? 0 : 128 + interrupts.first.signal;
  } finally {
    interrupts.close();
  }
}

/** Returns the streams that the flags select, or both by default. */
export function selectLogStreams(flags: {
  readonly stdout: boolean;
  readonly stderr: boolean;
}): readonly LogStreamName[] {
  const names = (['stdout', 'stderr'] as const).filter((name) => flags[name]);
  return names.length === 0 ? ['stdout', 'stderr'] : names;
}

export interface TaskLogSink {
  readonly write: (name: LogStreamName, data: Uint8Array) => Promise<void>;
  readonly interrupt: AbortSignal;
  /** Prints a status message, unless --quiet is set. */
  readonly printMessage: (line: string) => void;
  /** True if the caller reports the task's termination itself. */
  readonly callerReportsExit?: boolean | undefined;
  /** Set by the client that launched the task. The task waits for this client, and `onLoss` reports missing output. */
  readonly attachment?: { onLoss(): void } | undefined;
}

/** Writes one task's logs to `target`, and may run for several tasks at once. Resolves when done or interrupted. */
export async function streamTaskLogs(options: LogOptions, session: LogSession, target: TaskLogSink): Promise<void> {
  const { follow, framework, match, reference } = options;
  const sandbox = await openSandbox({ reference, framework, match, subject: 'logs', canWait: follow }, session);
  try {
    const job = { ...options, ...target, sandbox, session };
    await (follow ? followLogs(job) : copyLogs(job));
  } finally {
    sandbox.agent.close();
  }
}

interface LogJob extends LogOptions, TaskLogSink {
  readonly sandbox: Sandbox;
  readonly session: ClusterSession;
}

/** Copies the logs up to their current size, even if the task keeps writing. */
async function copyLogs(job: LogJob): Promise<void> {
  const { sandbox, names, tail, interrupt } = job;
  const source = sourceOf(sandbox, interrupt);
  try {
    for (const name of names) {
      if (tail !== undefined) {
        const { data } = await tailLogFile(source, name, tail);
        for (const part of data) await job.write(name, part);
      } else await copyAll(job, source, name);
    }
    if (job.match === undefined) await hintAtOther(job, source);
  } catch (error) {
    if (!interrupt.aborted) throw translateSandboxReadError(error, sandbox, job.session);
  }
}

/** Suggests the other stream if the selected one is empty, because many programs write to only one. */
async function hintAtOther({ names, sandbox, session }: LogJob, source: FileSource): Promise<void> {
  const [name, ...more] = names;
  if (name === undefined || more.length > 0) return;
  const files = await source.list();
  const other = name === 'stdout' ? 'stderr' : 'stdout';
  if (sizeOf(files, name) > 0 || sizeOf(files, other) === 0) return;
  session.console.hint(`Nothing on ${name}. Try: ${sh`mesoctl task logs ${sandbox.task.task_id.value} --${other}`}`);
}

/**
 * Returns a reader that starts at `since`. It starts at the beginning of the log without `since`, or if the agent has
 * recorded no times.
 */
async function openLog({ interrupt, printMessage, sandbox, since }: LogJob, name: LogStreamName) {
  const reader = since === undefined ? undefined : await openLogSince(sandbox, name, since, interrupt);
  if (since !== undefined && reader === undefined)
    printMessage(`showing the whole ${name} of ${sandbox.task.task_id.value}: its agent has recorded no times for it`);
  return reader ?? new LogFollower(sourceOf(sandbox, interrupt), name);
}

async function copyAll(job: LogJob, source: FileSource, name: LogStreamName): Promise<void> {
  const { write, printMessage, interrupt } = job;
  const follower = await openLog(job, name);
  let left = sizeOf(await source.list(), name);
  while (left > 0 && !interrupt.aborted) {
    const { data, skipped, isAtEnd } = await follower.step(true);
    if (skipped) printMessage(`some of the task's ${name} was rotated away before it could be read`);
    for (const part of data) {
      await write(name, part.subarray(0, left));
      left -= Math.min(left, part.length);
    }
    if (isAtEnd) return;
  }
}

/** Returns the total size of a log, including its rotated files. */
function sizeOf(files: readonly mesos.FileInfo[], name: LogStreamName): number {
  return files.reduce((sum, { path, size }) => {
    const base = path.slice(path.lastIndexOf('/') + 1);
    return base === name || (base.startsWith(`${name}.`) && /^\d+$/.test(base.slice(name.length + 1)))
      ? sum + Number(size ?? 0)
      : sum;
  }, 0);
}

/** Follows the logs until the task has terminated and all its output is written. */
async function followLogs(job: LogJob): Promise<void> {
  const { sandbox, names, tail, write, printMessage, interrupt, session } = job;
  const starts: Partial<Record<LogStreamName, Pick<LogFollower, 'step'>>> = {};
  try {
    if (job.since !== undefined) for (const name of names) starts[name] = await openLog(job, name);
    if (tail !== undefined)
      for (const name of names) {
        const { data, follower } = await tailLogFile(sourceOf(sandbox, interrupt), name, tail);
        for (const part of data) await write(name, part);
        starts[name] = follower;
      }
  } catch (error) {
    if (interrupt.aborted) return;
    throw translateSandboxReadError(error, sandbox, session);
  }
  const denied = new AbortController();
  const onDenied = (error: unknown) => denied.abort(error);
  const relay = new LogRelay({
    agent: sandbox.agent,
    sandbox: sandbox.path,
    names,
    starts,
    write,
    warn: printMessage,
    isAttached: job.attachment !== undefined,
    onDenied,
  });
  const ended = await waitForTermination(sandbox.task, session, AbortSignal.any([interrupt, denied.signal]));
  if (denied.signal.aborted) {
    await relay.stop();
    throw denied.signal.reason;
  }
  if (interrupt.aborted) {
    if (job.attachment === undefined) printMessage('stopped following; the task keeps running');
    await relay.stop();
    return;
  }
  const stop = () => void relay.stop();
  if (job.attachment !== undefined) interrupt.addEventListener('abort', stop);
  await relay.drain();
  interrupt.removeEventListener('abort', stop);
  if (relay.hasLost) job.attachment?.onLoss();
  if (job.callerReportsExit === true) return;
  const id = sandbox.task.task_id.value;
  const last = ended ?? sandbox.task;
  printMessage(
    isTerminal(last.state) ? `task ${id} terminated: ${endText(last)}` : `task ${id} is no longer known to the master`,
  );
}

function endText(task: Task): string {
  const cause = taskCauseLabel(task);
  const isWanted = task.state === 'TASK_FINISHED' || (task.state === 'TASK_KILLED' && !isTaskFailure(task));
  return isTerminal(task.state) && !isWanted && cause !== ''
    ? `${taskStateLabel(task.state)} (${cause})`
    : taskStateLabel(task.state);
}
