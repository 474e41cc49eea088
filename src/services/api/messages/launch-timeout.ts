/** The messages of a task that did not start in time. Pure. */

import { formatElapsedMs } from '../../../base/text/format.js';

/** Describes a launch that has timed out. `wait` is the status message that says what it waited for, if any. */
export function describeLaunchStall(timeoutMs: number, wait: string | undefined): string {
  const progress = wait === undefined ? '' : ` (${wait})`;
  return `its launch made no progress for ${formatElapsedMs(timeoutMs)}${progress}`;
}

/** Formats the message of a task that was killed for `stall`, the result of `describeLaunchStall`. */
export function launchTimeoutMessage(stall: string): string {
  return `The task was killed because ${stall}. Check its agent, or raise --task-launch-timeout`;
}
