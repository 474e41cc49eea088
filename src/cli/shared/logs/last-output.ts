/**
 * Reads what a failed task and its health check printed last. The client asks the agent with its own credentials, so
 * the text never reaches a verdict, a problem or a notification.
 */
import { getErrorMessage, isNotFound } from '../../../base/error.js';
import { formatElapsedMs } from '../../../base/text/format.js';
import { type FileSource, LogFollower } from '../../../client/log-follower.js';
import { LogRing } from '../../../views/control/log-ring.js';
import { excerptLog } from '../../../views/text/log-excerpt.js';
import { replaceControlChars } from '../../../views/text/width.js';
import type { Response_Match } from '../../../wire/gen/mesoctl-api.js';
import { CHECK_OUTPUT_FILE } from '../../../wire/task-notices.js';
import type { ClusterSession } from '../sessions/session.js';
import { openSandbox, type Sandbox, sourceOf } from '../tasks/open-sandbox.js';

/** All texts are free of control characters. */
export interface LastOutput {
  readonly log: readonly string[];
  /** A sentence that quotes the output of the failed health check. */
  readonly check?: string | undefined;
  /** Why the log could not be read. A task without a sandbox is no error, because it may never have started. */
  readonly error?: string | undefined;
}

/** A file that a job's task writes instead of its log. */
export interface OutputFile {
  readonly path: string;
  /** Its last lines. Undefined if this machine does not have the task's file. */
  readonly lines: readonly string[] | undefined;
}

const TAIL_BYTES = 64 * 1024;
const MAX_READ_STEPS = 8;
const MAX_CHECK_BYTES = 4_096;

/** Gives up after the session's timeout, and never rejects. `match` saves the lookup of the task. */
export async function readLastOutput(
  taskId: string,
  session: ClusterSession,
  match?: Response_Match,
): Promise<LastOutput> {
  const signal = AbortSignal.timeout(session.timeoutMs);
  try {
    const request = {
      reference: taskId,
      framework: undefined,
      subject: 'logs',
      canWait: false,
      match,
      signal,
    } as const;
    const sandbox = await openSandbox(request, session);
    const source = sourceOf(sandbox, signal);
    const reads = [
      describeCheckOutput(sandbox, signal),
      readTail(source, 'stdout'),
      readTail(source, 'stderr'),
    ] as const;
    const [check, ...streams] = await Promise.all(reads).finally(() => sandbox.agent.close());
    return { check, log: excerptLog(streams) };
  } catch (error) {
    if (signal.aborted) return { log: [], error: `no response within ${formatElapsedMs(session.timeoutMs)}` };
    return { log: [], error: isNotFound(error) ? undefined : replaceControlChars(getErrorMessage(error)) };
  }
}

export function formatLastLines(taskId: string, log: readonly string[]): string[] {
  return log.length === 0
    ? []
    : [`Last log lines of task ${replaceControlChars(taskId)}:`, ...log.map((line) => `  ${line}`)];
}

export function formatOutputFile({ lines, path }: OutputFile): string[] {
  if (lines === undefined) return [`The task wrote to ${path}, which is not readable here or has changed since.`];
  return lines.length === 0 ? [`${path} is empty.`] : [`Last lines of ${path}:`, ...lines.map((line) => `  ${line}`)];
}

async function readTail(source: FileSource, name: string): Promise<readonly string[]> {
  const follower = new LogFollower(source, name, { lastBytes: TAIL_BYTES });
  const ring = new LogRing();
  for (let step = 0; step < MAX_READ_STEPS; step++) {
    const { data, isAtEnd } = await follower.step();
    ring.push(data);
    if (isAtEnd) break;
  }
  return ring.snapshot().lines;
}

async function describeCheckOutput({ agent, path }: Sandbox, signal: AbortSignal): Promise<string | undefined> {
  const file = await agent.readFile(`${path}/${CHECK_OUTPUT_FILE}`, 0, MAX_CHECK_BYTES, signal).catch(() => undefined);
  const line = new TextDecoder().decode(file?.data).trim();
  return line === '' ? undefined : `The health check printed: ${replaceControlChars(line)}`;
}
