/**
 * What became of containers while no agent looked. A container that ended has its status file; one whose supervisor
 * was killed has none and was killed with it; one that no checkpoint knows is destroyed. Nothing here trusts a pid
 * without its start time.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { messageOf } from '../base/error.js';
import { Cgroup } from './cgroups/cgroup.js';
import { findNeighbours } from './cgroups/neighbours.js';
import { findMemoryRecord } from './cgroups/read-memory.js';
import { type CgroupRoot, isContainerId } from './cgroups/root.js';
import { killInitProcess } from './container.js';
import type { ContainerCheckpoint, ContainerTermination } from './containerizer.js';
import type { LinuxContainerizerOptions } from './linux-containerizer-options.js';
import type { Machine } from './machine.js';
import { isSameProcess } from './process-tree.js';
import { killedTermination, terminationOf, unknownTermination } from './termination.js';

const EMPTY_TIMEOUT_MS = 10_000;

type Surroundings = Pick<LinuxContainerizerOptions, 'clock' | 'logger'>;

/** The end of a container whose supervisor does not live any more; what it left in its cgroup is killed first. */
export async function findEnded(
  checkpoint: ContainerCheckpoint,
  isThisBoot: boolean,
  machine: Machine,
  surroundings: Surroundings,
): Promise<ContainerTermination> {
  const { containerId } = checkpoint;
  const record = machine.records.findStatus(containerId);
  const hadRecord = machine.records.findContainer(containerId) !== undefined;
  const cgroup = checkpoint.cgroup === undefined ? undefined : new Cgroup(checkpoint.cgroup);
  if (isThisBoot) await killInit(containerId, machine);
  await cgroup?.empty(surroundings.clock, EMPTY_TIMEOUT_MS);
  const memory = cgroup === undefined ? undefined : await findMemoryRecord(cgroup);
  await removeCgroup(cgroup, containerId, surroundings);
  if (record !== undefined) return terminationOf(containerId, record);
  return isThisBoot && hadRecord ? killedTermination(containerId, memory) : unknownTermination(containerId);
}

/** Init dies with its supervisor; this is for the moment in between, and for an image's process 1 that has changed its user. */
export async function killInit(containerId: string, machine: Machine): Promise<void> {
  const record = machine.records.findContainer(containerId);
  if (record === undefined || record.bootId !== machine.bootId) return;
  if (await isSameProcess(record.initPid, record.initStartTicks)) {
    try {
      await killInitProcess(record.initPid, record.cgroup !== undefined);
    } catch {
      // It ended in between.
    }
  }
}

async function removeCgroup(cgroup: Cgroup | undefined, containerId: string, { logger }: Surroundings): Promise<void> {
  await cgroup?.remove().catch((error) => {
    logger.warn({ containerId, reason: messageOf(error) }, 'cannot remove a cgroup');
  });
}

/** Destroys every container of this agent that is not in `known`, and what nobody keeps any more; removes what it left. */
export async function destroyOrphans(
  known: ReadonlySet<string>,
  machine: Machine,
  surroundings: Surroundings,
): Promise<void> {
  const ours = new Set([...known, ...(await machine.records.containers())]);
  const { cgroupRoot } = machine;
  const neighbours = cgroupRoot === undefined ? new Set<string>() : await findNeighbours(cgroupRoot, ours);
  if (neighbours.size > 0)
    surroundings.logger.warn(
      { containers: [...neighbours] },
      'tasks of another agent run on this machine; they are left alone: start it again, or delete its work directory',
    );
  const left = cgroupRoot === undefined ? new Map<string, Cgroup>() : await findLeft(cgroupRoot, known, neighbours);
  const orphans = [...new Set([...ours, ...left.keys()])].filter((containerId) => !known.has(containerId));
  await Promise.all(
    orphans.map(async (containerId) => {
      // Of one that had ended in good order only its record is left.
      if (left.has(containerId) || machine.records.findStatus(containerId) === undefined)
        surroundings.logger.info({ containerId }, 'destroying a container that no checkpoint knows');
      await destroyOrphan(containerId, left.get(containerId), machine, surroundings);
    }),
  );
}

/** The cgroups of nobody's containers. One that has no process of its own is somebody's as long as one in it is. */
async function findLeft(
  root: CgroupRoot,
  known: ReadonlySet<string>,
  neighbours: ReadonlySet<string>,
): Promise<ReadonlyMap<string, Cgroup>> {
  const left = new Map<string, Cgroup>();
  for (const containerId of await root.containers()) {
    if (known.has(containerId) || neighbours.has(containerId)) continue;
    const cgroup = root.container(containerId);
    const inside = (await cgroup.children()).filter(isContainerId);
    if (inside.some((id) => neighbours.has(id))) continue;
    if (!inside.some((id) => known.has(id))) left.set(containerId, cgroup);
    else for (const id of inside) if (!known.has(id)) left.set(id, cgroup.child(id));
  }
  return left;
}

async function destroyOrphan(
  containerId: string,
  left: Cgroup | undefined,
  machine: Machine,
  surroundings: Surroundings,
): Promise<void> {
  const record = machine.records.findContainer(containerId);
  const cgroup = record?.cgroup === undefined ? left : new Cgroup(record.cgroup);
  await killInit(containerId, machine);
  const isEmpty = (await cgroup?.empty(surroundings.clock, EMPTY_TIMEOUT_MS)) ?? true;
  if (!isEmpty) surroundings.logger.error({ containerId }, 'processes of an orphan cannot be killed');
  // Its supervisor sees the end, writes a status and leaves: only then may its directory go.
  if (record !== undefined && record.bootId === machine.bootId)
    await Promise.race([
      machine.launcher.watch(record.supervisorPid, record.supervisorStartTicks),
      delay(EMPTY_TIMEOUT_MS, undefined, { ref: false }),
    ]);
  await removeCgroup(cgroup, containerId, surroundings);
  await machine.records.remove(containerId);
}
