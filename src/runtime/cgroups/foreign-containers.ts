/**
 * Finds containers of other agents that used the same cgroup root. A stopped agent's tasks keep running and must not be
 * killed. A container has an owner while its supervisor runs and its sandbox exists; an agent whose work directory was
 * deleted never returns.
 */
import { readlink, realpath, stat } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { entriesOf, readOrEmpty } from '../../base/system/optional-files.js';
import type { AbandonedWorkDir } from '../../wire/gen/mesoctl-link.js';
import type { CgroupRoot } from './root.js';

/** A supervisor's process title (supervisor/process-title.c). */
const TITLE = /^mesoctl-supervisor ([0-9a-f-]{36})\0/i;
const DELETED = ' (deleted)';
/** Matches the work directory in the sandbox path of a task, or else of a standalone container. */
const WORK_DIR = /^.+?(?=\/slaves\/[^/]+\/frameworks\/)|^.+?(?=\/containers\/[^/]+$)/;
/** A line of /proc/locks, with the holder's pid and the inode. */
const LOCK = /^\d+: FLOCK +\w+ +WRITE (\d+) \w+:\w+:(\d+) /gm;

/** The pids of supervisors, by container id. */
export type ForeignContainers = ReadonlyMap<string, number>;

/** Returns the containers with a supervisor in `root`, excluding this agent's `known` containers. */
export async function findForeignContainers(
  root: Pick<CgroupRoot, 'supervisorPids'>,
  known: ReadonlySet<string>,
): Promise<ForeignContainers> {
  const found = new Map<string, number>();
  for (const pid of await root.supervisorPids()) {
    const containerId = TITLE.exec(await readOrEmpty(`/proc/${pid}/cmdline`))?.[1];
    if (containerId === undefined || known.has(containerId)) continue;
    if (!(await findSandbox(pid, containerId))?.endsWith(DELETED)) found.set(containerId, pid);
  }
  return found;
}

/** Returns the work directories of the containers that still run, unless a running agent uses that directory. */
export async function listAbandonedWorkDirs(containers: ForeignContainers): Promise<AbandonedWorkDir[]> {
  const counts = new Map<string, number>();
  for (const [containerId, pid] of containers) {
    const path = WORK_DIR.exec((await findSandbox(pid, containerId)) ?? '')?.[0];
    if (path !== undefined) counts.set(path, (counts.get(path) ?? 0) + 1);
  }
  const abandoned: AbandonedWorkDir[] = [];
  for (const [path, count] of counts) if (!(await hasRunningAgent(path))) abandoned.push({ path, containers: count });
  return abandoned;
}

/** Returns the current path of the sandbox. The supervisor holds it open, and its name is the container id. */
async function findSandbox(pid: number, containerId: string): Promise<string | undefined> {
  const paths = await listOpenFiles(pid);
  const named = paths.filter((path) => [containerId, `${containerId}${DELETED}`].includes(basename(path)));
  // The directory of the container's records has the same name.
  return named.find((path) => path.endsWith(DELETED)) ?? named.find((path) => WORK_DIR.test(path));
}

/** Whether a launcher has locked the runtime directory. Trying the lock instead could make a starting agent fail. */
async function hasRunningAgent(workDir: string): Promise<boolean> {
  const runtimeDir = await realpath(join(workDir, 'runtime')).catch(() => '');
  const inode = (await stat(runtimeDir, { bigint: true }).catch(() => undefined))?.ino;
  // The device in /proc/locks differs from that of `stat` on some file systems, so compare the holder's open files.
  for (const [, pid, locked] of (await readOrEmpty('/proc/locks')).matchAll(LOCK))
    if (locked === String(inode) && (await listOpenFiles(Number(pid))).includes(runtimeDir)) return true;
  return false;
}

/** Returns no paths if the process has exited. */
async function listOpenFiles(pid: number): Promise<readonly string[]> {
  const open = `/proc/${pid}/fd`;
  const descriptors = await entriesOf(open);
  return Promise.all(descriptors.map((descriptor) => readlink(`${open}/${descriptor}`).catch(() => '')));
}
