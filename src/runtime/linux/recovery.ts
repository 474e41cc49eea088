/**
 * Recovers containers after an agent restart. A terminated container has a status file, unless it died with a killed
 * supervisor. Containers missing from the checkpoint are destroyed. Pids are always verified by start time.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { getErrorMessage } from '../../base/error.js';
import { Cgroup } from '../cgroups/cgroup.js';
import { type ForeignContainers, findForeignContainers } from '../cgroups/foreign-containers.js';
import { findMemoryRecord } from '../cgroups/read-memory.js';
import { type CgroupRoot, isContainerId } from '../cgroups/root.js';
import type { ContainerCheckpoint, ContainerTermination } from '../containerizer.js';
import { isSameProcess } from '../process/process-tree.js';
import { killInitProcess, stopJoinedInit } from './container.js';
import type { HostRuntime } from './host-runtime.js';
import type { LinuxContainerizerOptions } from './linux-containerizer-options.js';
import { killedTermination, statusRecordToTermination, unknownTermination } from './termination.js';

const EMPTY_TIMEOUT_MS = 10_000;

type RecoveryDeps = Pick<LinuxContainerizerOptions, 'clock' | 'logger'>;

/** Returns the termination of a container whose supervisor has exited, after killing any remaining processes. */
export async function recoverTermination(
  checkpoint: ContainerCheckpoint,
  isThisBoot: boolean,
  runtime: HostRuntime,
  deps: RecoveryDeps,
): Promise<ContainerTermination> {
  const { containerId } = checkpoint;
  const record = runtime.records.findStatus(containerId);
  const hadRecord = runtime.records.findContainer(containerId) !== undefined;
  const cgroup = checkpoint.cgroup === undefined ? undefined : new Cgroup(checkpoint.cgroup);
  if (isThisBoot) await killOrphanedInit(containerId, runtime);
  await cgroup?.empty(deps.clock, EMPTY_TIMEOUT_MS);
  const memory = cgroup === undefined ? undefined : await findMemoryRecord(cgroup);
  await removeCgroup(cgroup, containerId, deps);
  if (record !== undefined) return statusRecordToTermination(containerId, record);
  return isThisBoot && hadRecord ? killedTermination(containerId, memory) : unknownTermination(containerId);
}

/**
 * Kills an init that outlived its supervisor: either briefly, or because an image's pid 1 changed its user and lost
 * PDEATHSIG.
 */
export async function killOrphanedInit(containerId: string, runtime: HostRuntime): Promise<void> {
  const record = runtime.records.findContainer(containerId);
  if (record === undefined || record.bootId !== runtime.bootId) return;
  if (await isSameProcess(record.initPid, record.initStartTicks)) {
    try {
      await stopJoinedInit(record.initPid);
      if (await isSameProcess(record.initPid, record.initStartTicks))
        await killInitProcess(record.initPid, record.cgroup !== undefined);
    } catch {
      // The process has already exited.
    }
  }
}

async function removeCgroup(cgroup: Cgroup | undefined, containerId: string, { logger }: RecoveryDeps): Promise<void> {
  await cgroup?.remove().catch((error) => {
    logger.warn({ containerId, reason: getErrorMessage(error) }, 'cannot remove a cgroup');
  });
}

/** Destroys and cleans up this agent's containers that are not in `known`, and those that no agent owns. Returns the containers of other agents. */
export async function destroyOrphans(
  known: ReadonlySet<string>,
  runtime: HostRuntime,
  deps: RecoveryDeps,
): Promise<ForeignContainers> {
  const ours = new Set([...known, ...(await runtime.records.containers())]);
  const { cgroupRoot } = runtime;
  const foreign = cgroupRoot === undefined ? new Map<string, number>() : await findForeignContainers(cgroupRoot, ours);
  const foreignIds = new Set(foreign.keys());
  if (foreignIds.size > 0)
    deps.logger.warn(
      { containers: [...foreignIds] },
      'ignoring containers of another agent on this host: restart that agent, or stop its tasks with its --work-dir and --recover cleanup',
    );
  const left =
    cgroupRoot === undefined ? new Map<string, Cgroup>() : await findOrphanedCgroups(cgroupRoot, known, foreignIds);
  const orphans = [...new Set([...ours, ...left.keys()])].filter((containerId) => !known.has(containerId));
  await Promise.all(
    orphans.map(async (containerId) => {
      // Do not log a container that terminated cleanly and left only its record.
      if (left.has(containerId) || runtime.records.findStatus(containerId) === undefined)
        deps.logger.info({ containerId }, 'destroying an orphaned container that is not in the checkpoint');
      await destroyOrphan(containerId, left.get(containerId), runtime, deps);
    }),
  );
  return foreign;
}

/** Returns orphaned cgroups. A task group's cgroup is not orphaned while any child has an owner. */
async function findOrphanedCgroups(
  root: CgroupRoot,
  known: ReadonlySet<string>,
  foreignIds: ReadonlySet<string>,
): Promise<ReadonlyMap<string, Cgroup>> {
  const left = new Map<string, Cgroup>();
  for (const containerId of await root.containers()) {
    if (known.has(containerId) || foreignIds.has(containerId)) continue;
    const cgroup = root.container(containerId);
    const inside = (await cgroup.children()).filter(isContainerId);
    if (inside.some((id) => foreignIds.has(id))) continue;
    if (!inside.some((id) => known.has(id))) left.set(containerId, cgroup);
    else for (const id of inside) if (!known.has(id)) left.set(id, cgroup.child(id));
  }
  return left;
}

async function destroyOrphan(
  containerId: string,
  left: Cgroup | undefined,
  runtime: HostRuntime,
  deps: RecoveryDeps,
): Promise<void> {
  const record = runtime.records.findContainer(containerId);
  const cgroup = record?.cgroup === undefined ? left : new Cgroup(record.cgroup);
  await killOrphanedInit(containerId, runtime);
  const isEmpty = (await cgroup?.empty(deps.clock, EMPTY_TIMEOUT_MS)) ?? true;
  if (!isEmpty) deps.logger.error({ containerId }, 'failed to kill the processes of an orphaned container');
  // Wait for the supervisor to write its status and exit before removing the record.
  if (record !== undefined && record.bootId === runtime.bootId)
    await Promise.race([
      runtime.launcher.watch(record.supervisorPid, record.supervisorStartTicks),
      delay(EMPTY_TIMEOUT_MS, undefined, { ref: false }),
    ]);
  await removeCgroup(cgroup, containerId, deps);
  await runtime.records.remove(containerId);
}
