/** Converts a supervisor's status record to a `ContainerTermination`. Pure. */

import { SIGKILL } from '../../base/signals.js';
import { KILLED_STATUSES } from '../cgroups/oom-groups.js';
import type { ContainerTermination } from '../containerizer.js';
import { describeExternalOomKill, memoryLimitation } from '../isolators/cgroups/cgroups-mem.js';
import type { ContainerLimitation } from '../isolators/isolator.js';
import type { ContainerStatusRecord, FinalMemoryCounters } from '../state/records.js';

type Cause = Pick<ContainerTermination, 'cause' | 'failureCause'>;

const PIDS_LIMIT = "the container reached its limit of processes and threads (the agent's --pids-limit)";
/** How long a refused process or thread explains an exit. */
const PIDS_WINDOW_SECS = 15;

function findPidsCause({ finishedAtMs, hasHitPidsLimit, hitPidsLimitAtMs }: ContainerStatusRecord): Cause {
  if (hasHitPidsLimit !== true) return { cause: undefined };
  if (hitPidsLimitAtMs === undefined) return { cause: `at some time, ${PIDS_LIMIT}, which may be unrelated` };
  const seconds = Math.round((finishedAtMs - hitPidsLimitAtMs) / 1000);
  if (seconds <= PIDS_WINDOW_SECS) return { cause: PIDS_LIMIT, failureCause: 'pids-limit' };
  return { cause: `${seconds}s earlier, ${PIDS_LIMIT}, which may be unrelated` };
}

function findHostMemoryCause(memory: FinalMemoryCounters | undefined): Cause {
  const cause = describeExternalOomKill(memory);
  return { cause, failureCause: cause === undefined ? undefined : 'host-memory' };
}

/** Converts a complete status record, which may show that the program never started. */
export function statusRecordToTermination(
  containerId: string,
  record: ContainerStatusRecord,
  limitation: ContainerLimitation | undefined = memoryLimitation(record.memory),
): ContainerTermination {
  if (!record.launched) return { containerId, finishedAtMs: record.finishedAtMs };
  const ofHost = findHostMemoryCause(KILLED_STATUSES.includes(record.waitStatus) ? record.memory : undefined);
  const isUnexplained = record.waitStatus !== 0 && limitation === undefined && ofHost.cause === undefined;
  return {
    containerId,
    waitStatus: record.waitStatus,
    limitation,
    ...(isUnexplained ? findPidsCause(record) : ofHost),
    startedAtMs: record.startedAtMs,
    finishedAtMs: record.finishedAtMs,
    maxRssKb: record.maxRssKb,
    cpuTimeMs: record.cpuTimeMs,
    killedDescendants: record.killedDescendants,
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
  return { containerId, waitStatus: SIGKILL, limitation, ...findHostMemoryCause(memory) };
}

/** Reports a termination with an unknown exit status, as after a reboot. */
export function unknownTermination(containerId: string): ContainerTermination {
  return { containerId };
}

export function hasSucceeded(record: ContainerStatusRecord | undefined): boolean {
  return record?.launched === true && record.waitStatus === 0;
}
