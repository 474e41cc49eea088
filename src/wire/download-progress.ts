/**
 * The progress of a task's download, and the TASK_STARTING status message that reports it. Agents of every release use
 * the same message format, and only this file parses it.
 */
import { formatBytes, formatPercent } from '../base/text/format.js';

export interface DownloadProgress {
  /** The URI being downloaded, or `docker://NAME` for an image. */
  readonly uri: string;
  /** Number of completed files, out of the `files` that the task requested. */
  readonly files_done: number;
  readonly files: number;
  /** Bytes received of the current file, and its size if the source reports one. */
  readonly bytes: number;
  readonly total_bytes?: number | undefined;
}

export const IMAGE_SCHEME = 'docker://';
const MESSAGE_PREFIX = 'Downloading ';
const IMAGE_PREFIX = 'image ';

/** Formats progress, such as `https://host/model.tgz, 12M of 300M (4%), file 1 of 2` or `image alpine:3.20, 12M`. */
export function formatDownloadProgress({ bytes, files, files_done, total_bytes, uri }: DownloadProgress): string {
  const total =
    total_bytes === undefined ? '' : ` of ${formatBytes(total_bytes)} (${formatPercent(bytes, total_bytes)})`;
  const what = uri.startsWith(IMAGE_SCHEME) ? `${IMAGE_PREFIX}${uri.slice(IMAGE_SCHEME.length)}` : uri;
  return `${what}, ${formatBytes(bytes)}${total}${files === 1 ? '' : `, file ${files_done + 1} of ${files}`}`;
}

/** Formats the status message for a download. `progress` is undefined while the download is queued behind others. */
export function formatDownloadMessage(progress: DownloadProgress | undefined): string {
  return `${MESSAGE_PREFIX}${progress === undefined ? 'is queued behind other downloads on the agent' : formatDownloadProgress(progress)}`;
}

export function isDownloadMessage(message: string | undefined): message is string {
  return message?.startsWith(MESSAGE_PREFIX) === true;
}

export function isImageDownloadMessage(message: string | undefined): boolean {
  return message?.startsWith(`${MESSAGE_PREFIX}${IMAGE_PREFIX}`) === true;
}
