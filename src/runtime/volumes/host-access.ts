/**
 * Accesses the host paths that tasks name.
 *
 * Invariant: the agent's process never touches such a path. A share that hangs would block one of Node's four file
 * system threads for good, so each access runs in a subprocess, which a cancelled launch abandons. The
 * deadline is that of the task's scheduler, because the launch succeeds if the share responds again.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { once } from 'node:events';
import { constants } from 'node:fs';
import { constants as osConstants } from 'node:os';
import { MesoError } from '../../base/error.js';
import { describeErrno } from '../launcher/failure.js';
import { captureStderrTail } from '../process/start-process.js';
import { startProcessTiedToParent } from '../process/tied-process.js';
import type { Owner } from '../sandbox/mkdir-beneath.js';
import { getSupervisorPath } from '../supervisor-path.js';

const MAX_ERROR_CHARS = 1_000;
const { ELOOP, ENOTDIR } = osConstants.errno;
/** How long an access may take before its path is reported as not responding, in ms. */
const SLOW_ACCESS_MS = 2_000;
const slowPathsOfCaller = new AsyncLocalStorage<Set<string>>();

/** Runs `work`, and keeps in `slowPaths` the host paths for which it is waiting. */
export function watchHostAccess<T>(slowPaths: Set<string>, work: () => T): T {
  return slowPathsOfCaller.run(slowPaths, work);
}

export interface HostFile extends Owner {
  /** The path without symbolic links. */
  readonly realPath: string;
  readonly permissions: number;
  readonly isDirectory: boolean;
  readonly isDevice: boolean;
}

/** Runs a mode of the supervisor that accesses `path`, and returns its output. Throws LAUNCH_FAILED, or the reason of `signal`. */
export async function accessHostPath(path: string, args: readonly string[], signal?: AbortSignal): Promise<string> {
  signal?.throwIfAborted();
  const child = startProcessTiedToParent(getSupervisorPath(), args, {
    stdio: ['ignore', 'pipe', 'pipe'],
    environment: {},
  });
  const chunks: Buffer[] = [];
  child.stdout?.on('data', (chunk: Buffer) => chunks.push(chunk));
  const readErrors = captureStderrTail(child, MAX_ERROR_CHARS);
  const slowPaths = slowPathsOfCaller.getStore();
  const slowTimer = setTimeout(() => slowPaths?.add(path), SLOW_ACCESS_MS).unref();
  const closed = once(child, 'close', { signal }).finally(() => {
    clearTimeout(slowTimer);
    slowPaths?.delete(path);
  });
  const [status] = await closed.catch((error: unknown) => {
    // Do not wait for the exit, because some file systems make even a killed process wait.
    child.kill('SIGKILL');
    child.stdout?.destroy();
    child.stderr?.destroy();
    child.unref();
    signal?.throwIfAborted();
    throw error;
  });
  if (status !== 0)
    throw new MesoError(
      'LAUNCH_FAILED',
      `cannot access the host path '${path}': ${readErrors() || 'the check was killed'}`,
    );
  return Buffer.concat(chunks).toString();
}

/** Follows the links of each path. The result for a path that cannot be resolved is its errno. */
export async function inspectHostPaths(paths: readonly string[], signal?: AbortSignal): Promise<(HostFile | number)[]> {
  if (paths.length === 0) return [];
  const output = await accessHostPath(paths.at(-1) ?? '', ['--inspect', ...paths], signal);
  return output.split('\0', paths.length).map(parseRecord);
}

export async function inspectHostPath(path: string, signal?: AbortSignal): Promise<HostFile | number> {
  return parseRecord((await accessHostPath(path, ['--inspect', path], signal)).slice(0, -1));
}

function parseRecord(record: string): HostFile | number {
  const [errno = 0, mode = 0, uid = 0, gid = 0] = record.split(' ', 4).map(Number);
  if (errno !== 0) return errno;
  const type = mode & constants.S_IFMT;
  return {
    realPath: record.slice(record.indexOf('/')),
    uid,
    gid,
    permissions: mode & 0o7777,
    isDirectory: type === constants.S_IFDIR,
    isDevice: type === constants.S_IFBLK || type === constants.S_IFCHR,
  };
}

/** Returns the ancestors of an absolute path, from the root downwards. */
export function listAncestors(path: string): string[] {
  const names = path.split('/');
  return names.slice(1).map((_, index) => names.slice(0, index + 1).join('/') || '/');
}

interface NewDirectories {
  /** The real path of an existing directory. */
  readonly top: string;
  /** The user that must still own `top`. */
  readonly uidOfTop?: number | undefined;
  readonly relativePath: string;
  /** The default is the agent's user. */
  readonly owner?: Owner | undefined;
}

/** Creates the missing directories of a path below `top`, without following links. */
export async function makeHostDirectories(
  { owner, relativePath, top, uidOfTop }: NewDirectories,
  signal?: AbortSignal,
): Promise<void> {
  const names = relativePath.split('/').filter((name) => name !== '');
  const ids = [uidOfTop, owner?.uid, owner?.gid].map((id) => String(id ?? -1));
  const output = await accessHostPath(top, ['--mkdir', top, ...ids, ...names], signal);
  if (output === '') return;
  const [errno = 0, index = 0] = output.split(' ').map(Number);
  const name = names[index] ?? top;
  if (errno === ENOTDIR || errno === ELOOP)
    throw new Error(`'${name}' is not a directory (symbolic links are not followed)`);
  throw new Error(`'${name}' cannot be ${index < 0 ? 'opened' : 'created'}: ${describeErrno(errno)}`);
}

/**
 * Gives an empty directory that belongs to root to `owner`, so that a task can write to it. A volume with data keeps its
 * owner, and so does a share that forbids the change.
 */
export async function chownIfEmpty(
  directory: string,
  { gid, uid }: Owner,
  signal?: AbortSignal,
  addedMode = 0,
): Promise<void> {
  await accessHostPath(directory, ['--chown', directory, ...[uid, gid, addedMode].map(String)], signal);
}
