/**
 * Creates the sandbox for a run and points the `latest` links to it. The agent owns the parent directories, and the
 * task's user owns the sandbox (src/wire/proto/DESIGN.md#sandboxes).
 *
 * Invariant: a task's user can never write to the directories above a sandbox. The rest of this code relies on it.
 *
 * Deliberately synchronous: the few calls only touch the kernel's cache and take about 10 us each. The thread pool
 * would take several times as long.
 */
import {
  chmodSync,
  chownSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readlinkSync,
  renameSync,
  rmdirSync,
  rmSync,
  symlinkSync,
  unlinkSync,
} from 'node:fs';
import { basename, dirname } from 'node:path';
import { getErrorMessage, MesoError } from '../../base/error.js';
import {
  agentDir,
  agentsDir,
  type ExecutorRunIds,
  executorDir,
  latestAgentLink,
  latestRunLink,
  runDir,
  taskLink,
} from './paths.js';

export const SANDBOX_MODE = 0o750;
const PARENT_MODE = 0o755;

export interface CreateSandboxOptions {
  readonly workDir: string;
  readonly ids: ExecutorRunIds;
  /** Owner of the sandbox. Defaults to the agent's user. */
  readonly owner?: { readonly uid: number; readonly gid: number } | undefined;
}

/** Creates a sandbox and returns its path. Idempotent. Throws MesoError DISK. */
export function createSandbox(options: CreateSandboxOptions): string {
  const { workDir, ids, owner } = options;
  const sandbox = runDir(workDir, ids);
  try {
    mkdirSync(`${executorDir(workDir, ids)}/runs`, { recursive: true, mode: PARENT_MODE });
    mkdirSandbox(sandbox, owner);
    replaceLink(latestRunLink(workDir, ids), ids.containerId);
    return sandbox;
  } catch (error) {
    // Report a fault that affects every task only for mkdir errors other than ENAMETOOLONG. A single task can cause
    // ENAMETOOLONG with its id, and a chown error with its user.
    const { code, syscall } = error as NodeJS.ErrnoException;
    throw sandboxError(sandbox, error, syscall === 'mkdir' && code !== 'ENAMETOOLONG');
  }
}

export interface CreateTaskSandboxOptions extends CreateSandboxOptions {
  readonly ids: ExecutorRunIds & { readonly parentId: string };
  readonly taskId: string;
}

/**
 * Creates the sandbox of a task in a group. Its parents belong to the agent, so a task cannot replace one with a link
 * before the next sandbox is created.
 */
export function createTaskSandbox({ ids, owner, taskId, workDir }: CreateTaskSandboxOptions): string {
  const { containerId, parentId } = ids;
  const sandbox = runDir(workDir, ids);
  const outer = runDir(workDir, { ...ids, containerId: parentId, parentId: undefined });
  try {
    for (const name of ['containers', 'tasks']) mkdirSync(`${outer}/${name}`, { recursive: true, mode: PARENT_MODE });
    mkdirSandbox(sandbox, owner);
    replaceLink(taskLink(outer, taskId), `../containers/${containerId}`);
    replaceLink(latestRunLink(workDir, ids), parentId);
    return sandbox;
  } catch (error) {
    throw sandboxError(sandbox, error);
  }
}

/** Creates a sandbox directory. Its parent must belong to the agent. */
export function mkdirSandbox(sandbox: string, owner: CreateSandboxOptions['owner']): void {
  mkdirSync(sandbox, { recursive: true, mode: SANDBOX_MODE });
  chmodSync(sandbox, SANDBOX_MODE);
  if (owner !== undefined) chownSync(sandbox, owner.uid, owner.gid);
}

function sandboxError(sandbox: string, error: unknown, isSandboxFault = false): MesoError {
  if (error instanceof MesoError) return error;
  return new MesoError('DISK', `cannot create the sandbox ${sandbox}: ${getErrorMessage(error)}`, {
    cause: error,
    details: { isSandboxFault },
  });
}

/** Creates the directory for an agent id and records the id in `meta/slaves/latest`. Throws MesoError DISK. */
export function createAgentDir(workDir: string, agentId: string): string {
  const path = agentDir(workDir, agentId);
  try {
    mkdirSync(path, { recursive: true, mode: PARENT_MODE });
    chmodSync(agentsDir(workDir), PARENT_MODE);
    // Earlier releases made this link, which makes a pattern such as `slaves/*/frameworks` match every sandbox twice.
    const oldLink = `${agentsDir(workDir)}/latest`;
    if (lstatSync(oldLink, { throwIfNoEntry: false })?.isSymbolicLink() === true) unlinkSync(oldLink);
    linkLatestAgent(workDir, agentId);
    return path;
  } catch (error) {
    throw new MesoError('DISK', `cannot create the directory ${path}: ${getErrorMessage(error)}`, {
      cause: error,
      details: { isSandboxFault: true },
    });
  }
}

/**
 * Updates the `meta/slaves/latest` link. Its target is an empty directory: scripts read only the name, and it must not
 * add a second path to the sandboxes.
 */
function linkLatestAgent(workDir: string, agentId: string): void {
  const link = latestAgentLink(workDir);
  try {
    mkdirSync(`${dirname(link)}/${agentId}`, { recursive: true, mode: PARENT_MODE });
    replaceLink(link, agentId);
    for (const name of readdirSync(dirname(link)))
      if (name !== agentId && name !== basename(link)) rmdirSync(`${dirname(link)}/${name}`);
  } catch {
    // The agent never reads the link, so a full disk must not keep it from serving its existing sandboxes.
  }
}

/** Replaces a symbolic link atomically. A correct link is left alone, because a new one needs a free inode. */
function replaceLink(path: string, target: string): void {
  if (maybeLink(path, target) || isLinkTo(path, target)) return;
  // Derive the temporary name from the target, because a task id may already have the maximum name length.
  const fresh = `${dirname(path)}/.${basename(target)}`;
  rmSync(fresh, { force: true });
  symlinkSync(target, fresh);
  renameSync(fresh, path);
}

function isLinkTo(path: string, target: string): boolean {
  try {
    return readlinkSync(path) === target;
  } catch {
    return false;
  }
}

/** Creates a symbolic link. Returns false if the path exists, as it does after an executor's first run. */
function maybeLink(path: string, target: string): boolean {
  try {
    symlinkSync(target, path);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false;
    throw error;
  }
}
