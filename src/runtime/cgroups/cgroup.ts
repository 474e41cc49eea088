/**
 * Access to a cgroup v2 directory. No other TypeScript module reads or writes its files. The path is injected so that
 * tests can use a temporary directory. Errors include the path. Each value is written with a single write call.
 */
import { constants, existsSync } from 'node:fs';
import { mkdir, open, readdir, readFile, rmdir } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { Clock } from '../../base/clock.js';
import { MesoError } from '../../base/error.js';

/** A value to write to a cgroup interface file. */
export interface CgroupWrite {
  /** File name, such as "cpu.max". */
  readonly file: string;
  readonly value: string;
}

const EMPTY_POLL_MS = 10;

export class Cgroup {
  constructor(readonly path: string) {}

  child(name: string): Cgroup {
    return new Cgroup(join(this.path, name));
  }

  /** Reads an interface file. Returns undefined if the file or the cgroup does not exist. */
  async find(file: string): Promise<string | undefined> {
    try {
      return await readFile(join(this.path, file), 'utf8');
    } catch (error) {
      if (isRemoved(error)) return undefined;
      throw this.#failed('read', file, error);
    }
  }

  async write({ file, value }: CgroupWrite): Promise<void> {
    try {
      // Omit O_CREAT so that an unknown file name fails instead of creating a file.
      const handle = await open(join(this.path, file), constants.O_WRONLY);
      try {
        await handle.write(value);
      } finally {
        await handle.close();
      }
    } catch (error) {
      throw this.#failed(`write "${value}" to`, file, error);
    }
  }

  async make(): Promise<void> {
    try {
      await mkdir(this.path, { recursive: true });
    } catch (error) {
      throw this.#failed('create', '', error);
    }
  }

  /**
   * Lists the pids in this cgroup and its descendants, in the caller's pid namespace. Returns an empty list if the
   * cgroup does not exist.
   */
  async pids(): Promise<readonly number[]> {
    const own = this.ownPids();
    const below = (await this.children()).map((name) => this.child(name).pids());
    return (await Promise.all([own, ...below])).flat();
  }

  /** Like `pids`, without the descendants. */
  ownPids(): Promise<readonly number[]> {
    return this.find('cgroup.procs').then(
      (text) => parsePids(text ?? ''),
      (error) => {
        // A threaded cgroup cannot list processes; its parent lists them.
        if (codeOf(error.cause) === 'ENOTSUP') return [];
        throw error;
      },
    );
  }

  async children(): Promise<readonly string[]> {
    try {
      const entries = await readdir(this.path, { withFileTypes: true });
      return entries.filter((entry) => entry.isDirectory()).map((entry) => entry.name);
    } catch (error) {
      if (isRemoved(error)) return [];
      throw this.#failed('list', '', error);
    }
  }

  /** Returns whether this cgroup or a descendant contains a process. */
  async isPopulated(): Promise<boolean> {
    const text = await this.find('cgroup.events');
    return text !== undefined && /^populated 1$/m.test(text);
  }

  /**
   * Kills all processes in this cgroup and its descendants, including those being forked. Does nothing if the cgroup
   * does not exist.
   */
  async kill(): Promise<void> {
    try {
      await this.write({ file: 'cgroup.kill', value: '1' });
    } catch (error) {
      if (!(error instanceof MesoError && isRemoved(error.cause))) throw error;
    }
  }

  /** Kills all processes and waits until the cgroup is empty. Returns false on timeout. */
  async empty(clock: Clock, timeoutMs: number): Promise<boolean> {
    const deadlineMs = clock.now().monotonicMs + timeoutMs;
    while (await this.isPopulated()) {
      await this.kill();
      if (clock.now().monotonicMs >= deadlineMs) return false;
      await delay(EMPTY_POLL_MS);
    }
    return true;
  }

  /** Whether the cgroup exists. Synchronous, because one system call is cheaper than using the thread pool. */
  exists(): boolean {
    return existsSync(this.path);
  }

  /** Removes this cgroup and its descendants, deepest first. They must be empty. A missing cgroup is ignored. */
  async remove(): Promise<void> {
    try {
      await rmdir(this.path);
      return;
    } catch (error) {
      if (isRemoved(error)) return;
    }
    for (const name of await this.children()) await this.child(name).remove();
    try {
      await rmdir(this.path);
    } catch (error) {
      if (!isRemoved(error)) throw this.#failed('remove', '', error);
    }
  }

  /** Removes the cgroup if it has no processes or children. Returns whether it is gone. */
  async removeIfEmpty(): Promise<boolean> {
    try {
      await rmdir(this.path);
      return true;
    } catch (error) {
      return isRemoved(error);
    }
  }

  #failed(verb: string, file: string, cause: unknown): MesoError {
    const path = join(this.path, file);
    const text = cause instanceof Error ? cause.message : String(cause);
    return new MesoError('INTERNAL', `cannot ${verb} ${path}: ${text}`, { cause, details: { path } });
  }
}

/**
 * Parses cgroup.procs. Drops pid 0, which denotes a process outside this pid namespace: a signal sent to 0 would hit
 * the caller.
 */
function parsePids(text: string): readonly number[] {
  return text
    .split('\n')
    .map(Number)
    .filter((pid) => pid > 0);
}

/** Returns whether the error indicates a missing file or cgroup. ENODEV means it was removed while open. */
function isRemoved(error: unknown): boolean {
  const code = codeOf(error);
  return code === 'ENOENT' || code === 'ENODEV';
}

function codeOf(error: unknown): unknown {
  return error instanceof Error && 'code' in error ? error.code : undefined;
}
