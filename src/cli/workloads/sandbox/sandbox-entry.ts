/**
 * Lists sandbox entries by relative path. Tasks choose the names, so they are untrusted: names that would escape their
 * directory are dropped.
 */

import { isNotFound, MesoError } from '../../../base/error.js';
import { type Rejection, reject } from '../../../base/rejection.js';
import { sh } from '../../../base/text/shell-word.js';
import type { RelocatingAgentClient } from '../../../client/relocating-agent-client.js';
import { replaceControlChars } from '../../../views/text/width.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import type { Sandbox } from '../../shared/tasks/open-sandbox.js';

export interface SandboxEntry {
  /** Path relative to the sandbox, without a leading slash. The root is ''. */
  readonly path: string;
  readonly kind: 'file' | 'directory' | 'link' | 'other';
  readonly info: mesos.FileInfo;
}

/** Matches the sandbox mount point in containers that have an image. */
const MOUNTED_AT = /^\/mnt\/mesos\/sandbox(?=\/|$)/;
const KIND_BITS = 0o170000;
const KINDS: ReadonlyMap<number, SandboxEntry['kind']> = new Map([
  [0o100000, 'file'],
  [0o040000, 'directory'],
  [0o120000, 'link'],
]);

/** Normalizes user input into a path relative to the sandbox, rejecting paths outside it. */
export function parseSandboxPath(text: string): string | Rejection {
  const path = text.replace(MOUNTED_AT, '.');
  if (path.startsWith('/'))
    return reject('invalid', `"${text}" is not in the sandbox: use a path relative to the sandbox`);
  const parts = path.split('/').filter((part) => part !== '' && part !== '.');
  if (parts.includes('..')) return reject('invalid', `"${text}" points outside the sandbox`);
  return parts.join('/');
}

export interface SandboxLocation {
  readonly agent: Pick<RelocatingAgentClient, 'listFiles'>;
  /** The sandbox root in the agent's file API. */
  readonly path: string;
}

/** Lists a directory. Returns undefined if `path` is not a directory, and throws NOT_FOUND if it does not exist. */
export async function readDirectory(
  { agent, path: root }: SandboxLocation,
  path: string,
  signal?: AbortSignal,
): Promise<readonly SandboxEntry[] | undefined> {
  try {
    const infos = await agent.listFiles(agentFilePath(root, path), signal);
    return infos.flatMap((info) => {
      const name = info.path.slice(info.path.lastIndexOf('/') + 1);
      const isName = name !== '' && name !== '.' && name !== '..' && !name.includes('\0');
      return isName ? [{ path: path === '' ? name : `${path}/${name}`, kind: kindOf(info), info }] : [];
    });
  } catch (error) {
    if (error instanceof MesoError && error.code === 'BAD_INPUT') return undefined;
    throw error;
  }
}

/** Finds an entry by listing its parent directory. Throws NOT_FOUND. */
export async function findEntry(location: SandboxLocation, path: string, signal?: AbortSignal): Promise<SandboxEntry> {
  const entries = await readDirectory(location, path.split('/').slice(0, -1).join('/'), signal);
  const entry = entries?.find((one) => one.path === path);
  if (entry === undefined) throw new MesoError('NOT_FOUND', `${path} not found`);
  return entry;
}

/**
 * Returns the contents of a directory, or the entry itself for anything else, including a dangling link. Throws
 * NOT_FOUND.
 */
export async function listOrStat(
  location: SandboxLocation,
  path: string,
  signal?: AbortSignal,
): Promise<readonly SandboxEntry[] | SandboxEntry> {
  const entries = await readDirectory(location, path, signal).catch((error: unknown) => {
    if (path !== '' && isNotFound(error)) return undefined;
    throw error;
  });
  return entries ?? findEntry(location, path, signal);
}

/** Returns the full path for the agent's file API. */
export function agentFilePath(root: string, path: string): string {
  return path === '' ? root : `${root}/${path}`;
}

/** Builds the error for a missing path in an existing sandbox. */
export function sandboxFileNotFoundError({ task }: Pick<Sandbox, 'task'>, path: string): MesoError {
  const id = replaceControlChars(task.task_id.value);
  const above = path.split('/').slice(0, -1).join('/');
  return new MesoError('NOT_FOUND', replaceControlChars(`${path} not found in the sandbox of ${id}`), {
    details: { task: task.task_id.value, path },
    suggestions: [sh`mesoctl task files ${above === '' ? [id] : [id, above]}`],
  });
}

function kindOf({ mode = 0 }: mesos.FileInfo): SandboxEntry['kind'] {
  return KINDS.get(mode & KIND_BITS) ?? 'other';
}
