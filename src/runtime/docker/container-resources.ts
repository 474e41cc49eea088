/** Translates requests and limits into Docker's resource fields, with the same values as in cgroups/. Pure. */

import { MIN_QUOTA_US, PERIOD_US } from '../cgroups/cpu.js';
import { memoryLowBytes, memoryMaxBytes } from '../cgroups/memory.js';
import type { ContainerSpec } from '../containerizer.js';
import type { EngineResources } from './engine/engine.js';

const SHARES_PER_CPU = 1024;
/** CPU shares per revocable CPU. */
const SHARES_PER_REVOCABLE_CPU = 10;
const MIN_SHARES = 2;
const MAX_SHARES = 262_144;
/** Docker's update call cannot remove a memory limit, so this value exceeds the memory of any host. */
export const NO_MEMORY_LIMIT = 2 ** 60;
const NO_CPU_LIMIT = -1;

type Size = Pick<ContainerSpec, 'limits' | 'requests'>;

/** Returns the resources of a new container. Omitted fields are unlimited. */
export function buildInitialResources(size: Size, enableCfs: boolean): EngineResources {
  const memory = memoryLimitOf(size);
  return { ...shareOf(size, enableCfs), ...(Number.isFinite(memory) ? memoryFields(memory) : {}) };
}

/**
 * Returns the update for a running container whose memory limit is `currentBytes` (0 if unlimited). The limit is only
 * raised, because all of it may be in use.
 */
export function buildResourceUpdate(size: Size, enableCfs: boolean, currentBytes: number): EngineResources {
  const memory = Math.min(NO_MEMORY_LIMIT, memoryLimitOf(size));
  const isRaised = currentBytes !== 0 && memory > currentBytes;
  return { CpuQuota: NO_CPU_LIMIT, ...shareOf(size, enableCfs), ...(isRaised ? memoryFields(memory) : {}) };
}

/**
 * Returns the update that lowers a memory limit of `currentBytes` (0 if unlimited), or undefined if `size` does not
 * lower it.
 */
export function buildLowerMemoryLimitUpdate(
  size: Size,
  currentBytes: number,
): ReturnType<typeof memoryFields> | undefined {
  const memory = memoryLimitOf(size);
  return memory < currentBytes ? memoryFields(memory) : undefined;
}

function shareOf({ limits, requests }: Size, enableCfs: boolean): EngineResources {
  const cpus = limits.cpus ?? (enableCfs ? requests.cpus : Number.POSITIVE_INFINITY);
  const perCpu = requests.revocable?.includes('cpus') === true ? SHARES_PER_REVOCABLE_CPU : SHARES_PER_CPU;
  return {
    CpuShares: Math.min(MAX_SHARES, Math.max(MIN_SHARES, Math.floor(perCpu * requests.cpus))),
    ...(Number.isFinite(cpus)
      ? { CpuPeriod: PERIOD_US, CpuQuota: Math.max(MIN_QUOTA_US, Math.floor(cpus * PERIOD_US)) }
      : {}),
    MemoryReservation: memoryLowBytes(requests.memMb, requests.revocable?.includes('mem')),
  };
}

function memoryLimitOf({ limits, requests }: Size): number {
  return memoryMaxBytes({ requestMb: requests.memMb, limitMb: limits.memMb });
}

/**
 * Returns a memory limit with Docker's default amount of swap. Docker rejects a memory limit above the stored
 * `MemorySwap`.
 */
function memoryFields(bytes: number) {
  return { Memory: bytes, MemorySwap: 2 * bytes };
}
