/**
 * Confines writes to a sandbox, regardless of the names that an archive or server supplies. Each name is opened
 * relative to its open parent directory, and the kernel never follows a link. Links may point anywhere, but writes
 * follow only relative links that stay in the sandbox (links.ts).
 *
 * Deliberately synchronous: it runs in a separate process, and thread pool overhead would exceed the cost of its many
 * small calls.
 */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import {
  constants,
  fchmodSync,
  futimesSync,
  linkSync,
  lstatSync,
  openSync,
  readdirSync,
  rmdirSync,
  symlinkSync,
  unlinkSync,
  writeSync,
} from 'node:fs';
import { DirectoryStack } from '../archive/directory-stack.js';
import { DiskReserve } from '../archive/disk-reserve.js';
import { invalidFileNameError, quoteTruncatedPath, splitEntryPath } from '../archive/entry-path.js';
import { isSameFile, resolveDirectorySymlinks } from '../archive/links.js';
import { encodeRawPath } from '../archive/raw-name.js';
import { captureStderrTail, startProcess } from '../process/start-process.js';
import { describeSystemError } from '../util/system-error.js';
import { FetchFailure } from './fetch-failure.js';
import { hintGarbageCollection } from './gc-hint.js';

const MKFIFO_TIMEOUT_MS = 60_000;
const MAX_STDERR_CHARS = 200;

const SANDBOX = 'sandbox';
const { O_CREAT, O_EXCL, O_NOFOLLOW, O_RDWR } = constants;
/** The latest modification time that every file system can store. */
const LATEST_SECS = 2 ** 31 - 1;

export class SandboxTreeWriter {
  readonly #written: DirectoryStack;
  /** A second stack, for resolving the sources of hard links. */
  readonly #named: DirectoryStack;
  readonly #reserve: DiskReserve;

  /** `directory` must be in a location that only the agent can write to. */
  constructor(directory: string) {
    this.#written = new DirectoryStack(directory);
    this.#named = new DirectoryStack(directory);
    this.#reserve = new DiskReserve(`/proc/self/fd/${this.#written.root}`);
  }

  /**
   * Creates an empty file, replacing any file or link at `path`. Returns a read-write descriptor that the caller must
   * close.
   */
  createFile(path: string, mode: number): number {
    return this.#make(path, (location) => openSync(location, O_CREAT | O_EXCL | O_NOFOLLOW | O_RDWR, mode));
  }

  /** Writes at `position`, leaving the descriptor's offset at the start for later readers. */
  write(descriptor: number, data: Uint8Array, position: number): void {
    this.#reserve.spend(data.length, 0);
    try {
      writeAt(descriptor, data, position);
      hintGarbageCollection(data.length);
    } catch (error) {
      throw new FetchFailure(describeSystemError(error), error);
    }
  }

  /** Creates a directory, which is always accessible to its owner. */
  makeDirectory(path: string, mode: number): void {
    const components = splitEntryPath(SANDBOX, path);
    if (components.length === 0) return;
    const location = this.#locate(path);
    if (lstatSync(location, { throwIfNoEntry: false })?.isFile() === true) unlinkSync(location);
    const directory = this.#enter(this.#written, components);
    // A link can lead back to the sandbox itself, whose mode an archive must not change.
    if (directory !== this.#written.root) fchmodSync(directory, (mode & 0o755) | 0o700);
  }

  /** Creates a FIFO. Uses a temporary name first, because a non-UTF-8 name cannot be passed as a program argument. */
  async makeFifo(path: string, mode: number): Promise<void> {
    const temporary = `.fifo-${randomUUID()}`;
    await makeFifo(this.#written.root, temporary, (mode & 0o755) | 0o600);
    try {
      this.makeHardLink(path, temporary);
    } finally {
      this.remove(temporary);
    }
  }

  /** Creates a symbolic link with any target. */
  makeLink(path: string, target: string): void {
    this.#make(path, (location) => symlinkSync(encodeRawPath(target), location));
  }

  /** Creates a hard link to a file in the sandbox. */
  makeHardLink(path: string, existing: string): void {
    const source = this.#locate(existing, this.#named);
    if (!isSameFile(source, this.#locate(path))) this.#make(path, (location) => linkSync(source, location));
  }

  remove(path: string): void {
    unlinkSync(this.#locate(path));
  }

  close(): void {
    this.#written.close();
    this.#named.close();
  }

  #locate(path: string, stack = this.#written): Buffer {
    const [parents, name] = splitPath(path);
    return stack.entryPath(this.#enter(stack, parents), name);
  }

  /** Creates an entry with `make`, replacing any file, link or empty directory at `path`. */
  #make<T>(path: string, make: (location: Buffer) => T): T {
    this.#reserve.spend(0, 1);
    const location = this.#locate(path);
    try {
      return createOrReplace(location, make);
    } catch (error) {
      throw new FetchFailure(`cannot create ${quoteTruncatedPath(path)}: ${describeSystemError(error)}`, error);
    }
  }

  #enter(stack: DirectoryStack, components: readonly string[]): number {
    const beforeCreate = stack === this.#written ? () => this.#reserve.spend(0, 1) : undefined;
    try {
      return stack.enter(resolveDirectorySymlinks(stack, components, { isRootFileSystem: false }), beforeCreate);
    } catch (error) {
      throw new FetchFailure(
        `cannot open directory ${quoteTruncatedPath(components.join('/'))}: ${describeSystemError(error)}`,
        error,
      );
    }
  }
}

/** Writes all of `data` at `position` without moving the descriptor's offset. */
export function writeAt(descriptor: number, data: Uint8Array, position: number): void {
  for (let done = 0; done < data.length;)
    done += writeSync(descriptor, data, done, data.length - done, position + done);
}

/** Sets a file's modification time, clamped to the supported range. */
export function setModificationTime(descriptor: number, secs: number): void {
  const possible = Math.min(Math.max(0, secs), LATEST_SECS);
  futimesSync(descriptor, possible, possible);
}

function createOrReplace<T>(location: Buffer, make: (location: Buffer) => T): T {
  try {
    return make(location);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
  }
  if (lstatSync(location).isDirectory() && readdirSync(location).length === 0) rmdirSync(location);
  else unlinkSync(location);
  return make(location);
}

function splitPath(path: string): readonly [parents: readonly string[], name: string] {
  const components = splitEntryPath(SANDBOX, path);
  const name = components.at(-1);
  if (name === undefined) throw invalidFileNameError(path);
  return [components.slice(0, -1), name];
}

/**
 * Creates the FIFO `name` in the open `directory`, for which Node has no API. Uses `mkfifo` because the task's user may
 * not have access to the supervisor binary. Throws FetchFailure.
 */
async function makeFifo(directory: number, name: string, mode: number): Promise<void> {
  const child = startProcess('mkfifo', ['-m', mode.toString(8), `/proc/self/fd/3/${name}`], {
    stdio: ['ignore', 'ignore', 'pipe', directory],
    environment: { PATH: process.env.PATH ?? '/usr/bin:/bin' },
  });
  const stderr = captureStderrTail(child, MAX_STDERR_CHARS);
  try {
    await once(child, 'close', { signal: AbortSignal.timeout(MKFIFO_TIMEOUT_MS) });
  } catch (error) {
    child.kill('SIGKILL');
    throw new FetchFailure(`cannot run mkfifo to create a FIFO: ${describeSystemError(error)}`, error);
  }
  if (child.exitCode !== 0) throw new FetchFailure(`cannot create a FIFO: ${stderr()}`);
}
