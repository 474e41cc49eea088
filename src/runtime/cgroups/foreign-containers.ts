/**
 * Finds containers of other agents that used the same cgroup root. A stopped agent's tasks keep running and must not be
 * killed. A container has an owner while its supervisor runs and its sandbox exists; an agent whose work directory was
 * deleted never returns.
 */
import { readdir, readFile, readlink } from 'node:fs/promises';
import { basename } from 'node:path';
import type { CgroupRoot } from './root.js';

/** A supervisor's process title (supervisor/process-title.c). */
const TITLE = /^mesoctl-supervisor ([0-9a-f-]{36})\0/i;

/** Returns the ids of containers with a supervisor in `root`, excluding this agent's `known` containers. */
export async function findForeignContainers(
  root: Pick<CgroupRoot, 'supervisorPids'>,
  known: ReadonlySet<string>,
): Promise<ReadonlySet<string>> {
  const supervised = await Promise.all((await root.supervisorPids()).map((pid) => findSupervisedContainer(pid, known)));
  return new Set(supervised.filter((containerId) => containerId !== undefined));
}

async function findSupervisedContainer(pid: number, known: ReadonlySet<string>): Promise<string | undefined> {
  try {
    const containerId = TITLE.exec(await readFile(`/proc/${pid}/cmdline`, 'utf8'))?.[1];
    if (containerId === undefined || known.has(containerId)) return undefined;
    return (await hasLostSandbox(pid, containerId)) ? undefined : containerId;
  } catch {
    // The process has exited.
    return undefined;
  }
}

/** Whether the sandbox was deleted. The supervisor holds it open, and its name is the container id. */
async function hasLostSandbox(pid: number, containerId: string): Promise<boolean> {
  const open = `/proc/${pid}/fd`;
  const targets = await Promise.all(
    (await readdir(open)).map((descriptor) => readlink(`${open}/${descriptor}`).catch(() => '')),
  );
  return targets.some((target) => basename(target) === `${containerId} (deleted)`);
}
