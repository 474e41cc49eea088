/**
 * Syncs the image store in the background, so that launches do not wait for the disk. A power loss could leave unsynced
 * layers with empty files, so an unsynced image is valid only until the next reboot (image-list.ts). Last-use times are
 * saved with the same delay.
 */
import { readFile } from 'node:fs/promises';
import { startProcess } from '../../process/start-process.js';
import type { ImageList } from './image-list.js';

/** Delay before the sync. The kernel writes back dirty pages after 30 s, so little remains by then. */
const DELAY_MS = 60_000;

export async function readBootId(): Promise<string> {
  return (await readFile('/proc/sys/kernel/random/boot_id', 'utf8')).trim();
}

export class Flusher {
  #timer: NodeJS.Timeout | undefined;

  constructor(
    private readonly directory: string,
    private readonly list: ImageList,
  ) {}

  /** Schedules a flush after an image was pulled or used. */
  schedule(): void {
    this.#timer ??= setTimeout(() => void this.#flush(), DELAY_MS).unref();
  }

  async #flush(): Promise<void> {
    this.#timer = undefined;
    const written = this.list.unflushed();
    if (written.length > 0 && (await syncFileSystem(this.directory))) this.list.markFlushed(written);
    await this.list.save().catch(() => undefined);
  }
}

/** Flushes the file system that holds `directory`. Resolves to false on failure. */
export function syncFileSystem(directory: string): Promise<boolean> {
  const environment = { PATH: process.env.PATH ?? '/usr/bin:/bin' };
  const child = startProcess('sync', ['-f', directory], { stdio: 'ignore', environment });
  return new Promise((resolve) => {
    child.once('error', () => resolve(false));
    child.once('close', (status) => resolve(status === 0));
  });
}
