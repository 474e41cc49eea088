/**
 * Watches the images and files that launches wait for, and reports to the core while they make progress.
 *
 * An image pull, or a fetch that has not begun, can wait for another download: for a free slot, a shared layer or a cached file. These are therefore
 * reported while any download advances. One that has stalled fails by its own stall timeout.
 */
import type { FetchProgress } from '../../../runtime/fetcher/messages.js';
import { type DownloadProgress, formatDownloadMessage, IMAGE_SCHEME } from '../../../wire/download-progress.js';
import type { AgentEvent } from '../core/protocol.js';
import type { ImageProgress } from '../images/container-images.js';

/** Progress polling interval. Must be below the minimum --executor-registration-timeout. */
const POLL_INTERVAL_MS = 500;

export interface DownloadProgressSources {
  readonly images: { progressOf(containerId: string): ImageProgress | undefined };
  readonly fetcher: { progressOf(containerId: string): FetchProgress | undefined };
}

/** Lists a container's downloads. The image comes first, because it usually takes longer than the files. */
export function listContainerDownloads(
  { fetcher, images }: DownloadProgressSources,
  containerId: string,
): readonly DownloadProgress[] {
  const [image, file] = [images.progressOf(containerId), fetcher.progressOf(containerId)];
  const downloads: DownloadProgress[] = [];
  if (image !== undefined) {
    const { bytes, name, totalBytes } = image;
    downloads.push({ uri: `${IMAGE_SCHEME}${name}`, files_done: 0, files: 1, bytes, total_bytes: totalBytes });
  }
  if (file !== undefined) {
    const { bytes, count, done, totalBytes, uri } = file;
    downloads.push({ uri, files_done: done, files: count, bytes, total_bytes: totalBytes });
  }
  return downloads;
}

export class DownloadProgressPoller {
  readonly #sources: DownloadProgressSources;
  readonly #post: (event: AgentEvent) => void;
  /** The progress at the last poll, by container id. */
  readonly #last = new Map<string, string>();
  #timer: NodeJS.Timeout | undefined;

  constructor(sources: DownloadProgressSources, post: (event: AgentEvent) => void) {
    this.#sources = sources;
    this.#post = post;
  }

  /** Watches the container's downloads until `done` settles. */
  watch(containerId: string, done: Promise<unknown>): void {
    this.#last.set(containerId, this.#sample(containerId));
    this.#timer ??= setInterval(() => this.#poll(), POLL_INTERVAL_MS).unref();
    const stop = () => {
      this.#last.delete(containerId);
      if (this.#last.size > 0) return;
      clearInterval(this.#timer);
      this.#timer = undefined;
    };
    done.then(stop, stop);
  }

  #poll(): void {
    const advanced = new Set<string>();
    for (const [containerId, last] of this.#last) {
      const sample = this.#sample(containerId);
      if (sample !== last) advanced.add(containerId);
      this.#last.set(containerId, sample);
    }
    if (advanced.size === 0) return;
    for (const containerId of this.#last.keys()) {
      const [download] = listContainerDownloads(this.#sources, containerId);
      const mayBeWaiting = download === undefined || download.uri.startsWith(IMAGE_SCHEME);
      if (!mayBeWaiting && !advanced.has(containerId)) continue;
      this.#post({ kind: 'download-progress', containerId, message: formatDownloadMessage(download) });
    }
  }

  #sample(containerId: string): string {
    const [image, file] = [this.#sources.images.progressOf(containerId), this.#sources.fetcher.progressOf(containerId)];
    return [image?.bytes, image?.unpackedBytes, file?.done, file?.bytes].map((count) => count ?? 0).join();
  }
}
