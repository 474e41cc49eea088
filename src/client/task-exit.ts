/**
 * Extracts how a task exited from its TaskStatus. The API has no exit status field, so agents write it into `message`
 * in a wording that Mesos has never changed (docs/reference/protocol.md#how-tasks-end). Only this file parses that text. Pure.
 */

import { SIGRTMIN } from '../base/signals.js';
import type * as mesos from '../wire/gen/mesos.js';

/** The exit status or terminating signal of a task's process. */
export type ProcessEnd =
  { readonly kind: 'exited'; readonly exitStatus: number } | { readonly kind: 'signaled'; readonly signal: number };

/** Signal numbers by their glibc strsignal(3) description. Real-time signals are parsed separately. */
const SIGNAL_OF_NAME: Readonly<Record<string, number>> = {
  Hangup: 1,
  Interrupt: 2,
  Quit: 3,
  'Illegal instruction': 4,
  'Trace/breakpoint trap': 5,
  Aborted: 6,
  'Bus error': 7,
  'Floating point exception': 8,
  Killed: 9,
  'User defined signal 1': 10,
  'Segmentation fault': 11,
  'User defined signal 2': 12,
  'Broken pipe': 13,
  'Alarm clock': 14,
  Terminated: 15,
  'Stack fault': 16,
  'Child exited': 17,
  Continued: 18,
  'Stopped (signal)': 19,
  Stopped: 20,
  'Stopped (tty input)': 21,
  'Stopped (tty output)': 22,
  'Urgent I/O condition': 23,
  'CPU time limit exceeded': 24,
  'File size limit exceeded': 25,
  'Virtual timer expired': 26,
  'Profiling timer expired': 27,
  'Window changed': 28,
  'I/O possible': 29,
  'Power failure': 30,
  'Bad system call': 31,
};

/** Reads the exit status or the signal from a status message. Returns undefined if it has neither. */
export function findProcessEnd({ message }: Pick<mesos.TaskStatus, 'message'>): ProcessEnd | undefined {
  if (message === undefined) return undefined;
  const exited = /\bexited with status (\d{1,3})\b/.exec(message)?.[1];
  if (exited !== undefined) return { kind: 'exited', exitStatus: Number(exited) };
  const name = /\bterminated with signal (.+?)(?: \(core dumped\))?(?:[:;.]|$)/m.exec(message)?.[1]?.trim();
  if (name === undefined) return undefined;
  const number = SIGNAL_OF_NAME[name] ?? numberedSignal(name);
  return number === undefined ? undefined : { kind: 'signaled', signal: number };
}

const SIGNAL_BASE = 128;

/**
 * Returns the exit status as a shell reports it: the exit code, or 128 plus the signal number if a signal terminated
 * the process. Undefined if the message gives neither.
 */
export function exitStatusOf(status: Pick<mesos.TaskStatus, 'message'>): number | undefined {
  const found = findProcessEnd(status);
  if (found === undefined) return undefined;
  return found.kind === 'exited' ? found.exitStatus : SIGNAL_BASE + found.signal;
}

/** Returns the id of the task in the same group whose failure or kill terminated this task, if any. */
export function findFailedGroupTask({ message = '' }: Pick<mesos.TaskStatus, 'message'>): string | undefined {
  return /: task '(.+)' of its group (?:has failed|was killed)$/.exec(message)?.[1];
}

function numberedSignal(name: string): number | undefined {
  const match = /^(Real-time|Unknown) signal (\d+)$/.exec(name);
  if (match === null) return undefined;
  return Number(match[2]) + (match[1] === 'Real-time' ? SIGRTMIN : 0);
}
