/** Converts a supervisor's status record to a `ContainerTermination`. Pure. */

import { SIGKILL } from '../../base/signals.js';
import type { ContainerTermination } from '../containerizer.js';
import { describeExternalOomKill, memoryLimitation } from '../isolators/cgroups/cgroups-mem.js';
import type { ContainerLimitation } from '../isolators/isolator.js';
import type { ContainerStatusRecord, FinalMemoryCounters } from '../state/records.js';

const PIDS_LIMIT = {
  cause: "the container reached its limit of processes and threads (the agent's --pids-limit)",
  failureCause: 'pids-limit',
} as const;

/** Converts a complete status record, which may show that the program never started. */
export function statusRecordToTermination(
  containerId: string,
  record: ContainerStatusRecord,
  limitation: ContainerLimitation | undefined = memoryLimitation(record.memory),
): ContainerTermination {
  if (!record.launched) return { containerId, finishedAtMs: record.finishedAtMs };
  const cause = record.waitStatus === SIGKILL ? describeExternalOomKill(record.memory) : undefined;
  const isUnexplained = record.waitStatus !== 0 && limitation === undefined && cause === undefined;
  return {
    containerId,
    waitStatus: record.waitStatus,
    limitation,
    ...(isUnexplained && record.hasHitPidsLimit === true ? PIDS_LIMIT : { cause }),
    startedAtMs: record.startedAtMs,
    finishedAtMs: record.finishedAtMs,
    maxRssKb: record.maxRssKb,
    cpuTimeMs: record.cpuTimeMs,
  };
}

/**
 * Reports SIGKILL for a supervisor that died without a status, because all its container's processes are then killed.
 */
export function killedTermination(
  containerId: string,
  memory: FinalMemoryCounters | undefined,
  limitation: ContainerLimitation | undefined = memoryLimitation(memory),
): ContainerTermination {
  return { containerId, waitStatus: SIGKILL, limitation, cause: describeExternalOomKill(memory) };
}

/** Reports a termination with an unknown exit status, as after a reboot. */
export function unknownTermination(containerId: string): ContainerTermination {
  return { containerId };
}
