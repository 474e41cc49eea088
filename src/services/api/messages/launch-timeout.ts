/** The message of a task that did not start in time. Pure. */

import { formatElapsedMs } from '../../../base/text/format.js';
import { isDownloadMessage } from '../../../wire/download-progress.js';

/** Formats the message for a launch timeout. `lastMessage` comes from the task's last status update. */
export function launchTimeoutMessage(timeoutMs: number, lastMessage: string | undefined): string {
  const progress = isDownloadMessage(lastMessage) ? ` (${lastMessage})` : '';
  return `The task was killed because its launch made no progress for ${formatElapsedMs(timeoutMs)}${progress}. Check its agent, or raise --task-launch-timeout`;
}
