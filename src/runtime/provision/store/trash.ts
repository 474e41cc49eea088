/**
 * Deletes directories by renaming them at once and removing them in batches in a child process. Images have tens of
 * thousands of files, which would keep the agent busy.
 */
import { randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, renameSync } from 'node:fs';
import { mkdir, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { Logger } from '../../../base/system/logger.js';
import { captureStderrTail, startProcess } from '../../process/start-process.js';

/** Whether a name is a UUID and was therefore created by the store. Other files may belong to the operator. */
export function isStoreEntryName(name: string): boolean {
  return /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/.test(name);
}

const BATCH_SIZE = 500;
const MAX_STDERR_CHARS = 300;
/** Without root, read-only directories must be made writable before they can be emptied. */
const SCRIPT = '[ "$(id -u)" = 0 ] || chmod -R u+rwX -- "$@"; exec rm -rf -- "$@"';

export class Trash {
  #emptying: Promise<void> | undefined;

  /** `directory` must be private to the agent and on the same file system as the paths to delete. */
  constructor(
    private readonly directory: string,
    private readonly logger: Pick<Logger, 'warn'>,
  ) {}

  /** Creates the trash directory and starts deleting leftovers from before an agent restart. */
  async open(): Promise<void> {
    await mkdir(this.directory, { recursive: true, mode: 0o700 });
    void this.empty();
  }

  /** Moves a path to the trash. A missing path is ignored. */
  take(path: string): void {
    try {
      renameSync(path, join(this.directory, randomUUID()));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
      if (!existsSync(path)) return;
      // The trash directory was deleted externally.
      mkdirSync(this.directory, { recursive: true, mode: 0o700 });
      renameSync(path, join(this.directory, randomUUID()));
    }
    void this.empty();
  }

  /** Resolves when the trash is empty or no more can be deleted. */
  empty(): Promise<void> {
    this.#emptying ??= this.#deleteAll().finally(() => {
      this.#emptying = undefined;
    });
    return this.#emptying;
  }

  async #deleteAll(): Promise<void> {
    try {
      for (let left = await this.#list(); left.length > 0;) {
        await this.#delete(left.slice(0, BATCH_SIZE));
        const still = await this.#list();
        if (left.slice(0, BATCH_SIZE).every((path) => still.includes(path))) return;
        left = still;
      }
    } catch (error) {
      this.logger.warn({ error, directory: this.directory }, 'failed to delete unused image data');
    }
  }

  async #list(): Promise<readonly string[]> {
    return (await readdir(this.directory)).filter(isStoreEntryName).map((name) => join(this.directory, name));
  }

  #delete(paths: readonly string[]): Promise<void> {
    const environment = { PATH: process.env.PATH ?? '/usr/bin:/bin' };
    const child = startProcess('/bin/sh', ['-c', SCRIPT, 'sh', ...paths], {
      stdio: ['ignore', 'ignore', 'pipe'],
      environment,
    });
    const complaint = captureStderrTail(child, MAX_STDERR_CHARS);
    return new Promise((resolve, reject) => {
      child.once('error', reject);
      child.once('close', (status) => {
        if (status !== 0) this.logger.warn({ complaint: complaint() }, 'failed to delete some unused image data');
        resolve();
      });
    });
  }
}
