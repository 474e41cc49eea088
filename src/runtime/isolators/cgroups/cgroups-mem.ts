/**
 * cgroups/mem: applies memory requests and limits and reports OOM kills. The supervisor stores the counters with the
 * exit status, so they survive an agent restart. See src/wire/proto/DESIGN.md#cgroup-limits.
 */

import { existsSync } from 'node:fs';
import { BYTES_PER_MB } from '../../../base/byte-units.js';
import { getErrorMessage } from '../../../base/error.js';
import type { Logger } from '../../../base/system/logger.js';
import type { CgroupWrite } from '../../cgroups/cgroup.js';
import { lowerMemoryLimit } from '../../cgroups/lower-memory.js';
import {
  memoryLowBytes,
  memoryMaxBytes,
  memoryUpdateWrites,
  memoryWrites,
  parseMemoryBytes,
  parseMemoryStatistics,
  sharedLimitMemoryWrites,
  taskGroupMemoryWrites,
} from '../../cgroups/memory.js';
import { ProtectedMemory } from '../../cgroups/protected-memory.js';
import { type CgroupRoot, hasOperatorLimit } from '../../cgroups/root.js';
import { applyTotalMemoryLimit, totalMemoryLimitMb } from '../../cgroups/total-memory-limit.js';
import type { ContainerSpec } from '../../containerizer.js';
import { Poller } from '../../monitoring/poller.js';
import type { FinalMemoryCounters } from '../../state/records.js';
import { hasOwnLimits } from '../../validation/support.js';
import type { HostIsolatorFactory, IsolatorHostDeps } from '../definition.js';
import { type ContainerLimitation, type ContainerResources, createIsolator, type Isolator } from '../isolator.js';

const LIMIT_RETRY_MS = 10_000;
const SUPERVISORS_PROTECTION: CgroupWrite = { file: 'memory.low', value: String(64 * BYTES_PER_MB) };

interface MemorySettings {
  readonly logger: Logger;
  readonly totalMemoryLimitBytes?: number | undefined;
}

export function cgroupsMemIsolator(settings: MemorySettings): HostIsolatorFactory {
  return (host) => createOnHost(host, settings);
}

/** Protects the supervisors, and lowers the limit of all tasks as their use allows. Never rejects. */
async function limitAllTasks(
  { shared, supervisors }: CgroupRoot,
  offeredMemMb: number | undefined,
  { logger, totalMemoryLimitBytes: bytes }: MemorySettings,
): Promise<Poller> {
  // The kernel rounds the limit down to whole pages, and its marker must have the same value.
  const limitMb = bytes === undefined ? totalMemoryLimitMb(offeredMemMb) : Math.floor(bytes / BYTES_PER_MB);
  if (bytes !== undefined && (await hasOperatorLimit(shared).catch(() => false)))
    logger.warn(
      { cgroup: shared.path },
      'cannot apply --total-memory-limit: memory.max of this cgroup was set externally; write "max" to it, and restart the agent',
    );
  let isDone = false;
  const poll = async () => {
    isDone ||= await applyTotalMemoryLimit(shared, limitMb).catch((error) => {
      logger.warn(
        { cgroup: shared.path, reason: getErrorMessage(error) },
        'cannot limit the total memory of tasks; set memory.max of this cgroup, or use a child of it as --cgroups-root',
      );
      return true;
    });
  };
  // The cgroup of a further agent's supervisors lacks this file, and is protected by its parent.
  await supervisors.write(SUPERVISORS_PROTECTION).catch(() => undefined);
  await poll();
  const poller = new Poller({ intervalMs: LIMIT_RETRY_MS, poll, isNeeded: () => !isDone });
  poller.begin();
  return poller;
}

function createOnHost({ cgroupRoot, offeredMemMb }: IsolatorHostDeps, settings: MemorySettings): Isolator {
  const limiting = cgroupRoot && limitAllTasks(cgroupRoot, offeredMemMb, settings);
  const canLimitSwap = cgroupRoot !== undefined && existsSync(`${cgroupRoot.cgroup.path}/memory.swap.max`);
  // As under Docker, a container may use as much swap as memory.
  const withSwap = (writes: readonly CgroupWrite[]) =>
    writes.flatMap((one) =>
      canLimitSwap && one.file === 'memory.max' ? [one, { ...one, file: 'memory.swap.max' }] : one,
    );
  const protectedMemory = cgroupRoot && new ProtectedMemory(cgroupRoot.cgroup, cgroupRoot.mount);
  const protect = (containerId: string, { requests }: ContainerResources) =>
    protectedMemory?.set(containerId, memoryLowBytes(requests.memMb, isRevocable(requests)));
  return createIsolator('cgroups/mem', {
    async recover({ cgroup, containerId }) {
      const low = await cgroup?.find('memory.low');
      if (low !== undefined) protectedMemory?.set(containerId, parseMemoryBytes(low));
    },
    async prepare(spec: ContainerSpec) {
      await limiting;
      const size = spec.within?.size;
      // A nested container is covered by its parent's protection.
      if (spec.within === undefined) protect(spec.containerId, spec);
      else if (size !== undefined) protect(spec.within.containerId, size);
      const bounds = { ...boundsOf(spec), killsOneProcess: spec.docker !== undefined };
      return {
        cgroupWrites: hasOwnLimits(spec) ? withSwap(memoryWrites(bounds)) : sharedLimitMemoryWrites(bounds),
        outerCgroupWrites: size && withSwap(taskGroupMemoryWrites(boundsOf(size))),
      };
    },
    async watch({ ended }) {
      return memoryLimitation((await ended).memory);
    },
    async shrink({ cgroup, sharesLimits }, resources, isDryRun = false) {
      if (cgroup !== undefined && sharesLimits !== true)
        await lowerMemoryLimit(cgroup, memoryMaxBytes(boundsOf(resources)), isDryRun);
    },
    async update({ cgroup, containerId, within }, resources) {
      const currentMax = (await cgroup?.find('memory.max')) ?? 'max';
      for (const write of withSwap(memoryUpdateWrites(boundsOf(resources), currentMax))) await cgroup?.write(write);
      if (within === undefined) protect(containerId, resources);
    },
    async usage({ cgroup }) {
      return parseMemoryStatistics({
        current: await cgroup?.find('memory.current'),
        stat: await cgroup?.find('memory.stat'),
        max: await cgroup?.find('memory.max'),
        low: await cgroup?.find('memory.low'),
      });
    },
    close: async () => (await limiting)?.close(),
    cleanup(containerId) {
      protectedMemory?.delete(containerId);
      return Promise.resolve();
    },
  });
}

function boundsOf({ requests, limits }: ContainerResources) {
  return { requestMb: requests.memMb, limitMb: limits.memMb, isRevocable: isRevocable(requests) };
}

function isRevocable({ revocable }: ContainerResources['requests']): boolean {
  return revocable?.includes('mem') === true;
}

function megabytes(bytes: number): string {
  return `${(bytes / BYTES_PER_MB).toFixed(1)} MB`;
}

/** Returns the usage breakdown, or nothing if it was sampled after the kernel freed the memory. */
function usageBreakdown({ anonBytes, fileBytes, kernelBytes, peakBytes }: FinalMemoryCounters): readonly string[] {
  if (2 * (anonBytes + fileBytes + kernelBytes) < (peakBytes ?? 0)) return [];
  return [`anon ${megabytes(anonBytes)}`, `file ${megabytes(fileBytes)}`, `kernel ${megabytes(kernelBytes)}`];
}

function describeUsage(memory: FinalMemoryCounters): string {
  const peak = memory.peakBytes === undefined ? [] : [`peak ${megabytes(memory.peakBytes)}`];
  return [...peak, ...usageBreakdown(memory)].join(', ');
}

/** Describes an OOM kill of a container that was within its own limit. Returns undefined if there was no such kill. */
export function describeExternalOomKill(memory: FinalMemoryCounters | undefined): string | undefined {
  if (memory === undefined || memory.oomKill === 0 || memory.oom > 0) return undefined;
  const used = memory.peakBytes === undefined ? '' : ` (peak ${megabytes(memory.peakBytes)})`;
  return `the host or a parent cgroup ran out of memory; the container was within its own limit${used}`;
}

/** Returns the limitation, with usage figures, if the container was OOM-killed at its own limit. */
export function memoryLimitation(memory: FinalMemoryCounters | undefined): ContainerLimitation | undefined {
  if (memory === undefined || memory.oomKill === 0 || memory.oom === 0) return undefined;
  const limit = `${megabytes(memory.limitBytes)}${memory.isShared === true ? ' shared with other containers' : ''}`;
  return {
    reason: 'REASON_CONTAINER_LIMITATION_MEMORY',
    message: `Memory limit exceeded: limit ${limit}, ${describeUsage(memory)}`,
    resources: [{ name: 'mem', type: 'SCALAR', scalar: { value: memory.limitBytes / BYTES_PER_MB } }],
  };
}
