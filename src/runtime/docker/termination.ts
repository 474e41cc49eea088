/** Converts Docker's state of an exited container to a `ContainerTermination`. Pure. */

import { BYTES_PER_MB } from '../../base/byte-units.js';
import { SIGKILL } from '../../base/signals.js';
import type { ContainerTermination } from '../containerizer.js';
import { NO_MEMORY_LIMIT } from './container-resources.js';
import type { EngineContainer } from './engine/engine.js';
import { exitCodeToWaitStatus } from './exit-status.js';

const NEVER = '0001-01-01T00:00:00Z';

/**
 * Builds the termination. If `inspected` is undefined, the container was removed externally and its status is unknown.
 * `wasKilled` means that the agent killed it.
 */
export function buildDockerTermination(
  containerId: string,
  inspected: EngineContainer | undefined,
  { nowMs, wasKilled }: { readonly nowMs: number; readonly wasKilled: boolean },
): ContainerTermination {
  if (inspected === undefined) return { containerId };
  const { ExitCode, FinishedAt, OOMKilled, StartedAt } = inspected.State;
  const startedAtMs = timeOf(StartedAt);
  const finishedAtMs = timeOf(FinishedAt) ?? nowMs;
  if (startedAtMs === undefined) return { containerId, finishedAtMs };
  // Docker reports both SIGKILL and `exit 137` as exit code 137. As in Mesos, treat the code as a normal exit status
  // unless the container is known to have been killed.
  const isKilled = (wasKilled || OOMKilled) && exitCodeToWaitStatus(ExitCode) === SIGKILL;
  const ended = { containerId, waitStatus: isKilled ? SIGKILL : (ExitCode & 0xff) << 8, startedAtMs, finishedAtMs };
  // OOMKilled covers any process of the container at any time, so it explains the exit only after a SIGKILL.
  if (!OOMKilled || ExitCode === 0) return ended;
  if (ended.waitStatus !== SIGKILL || wasKilled)
    return { ...ended, cause: 'a process in the container was killed by the OOM killer' };
  return [0, NO_MEMORY_LIMIT].includes(inspected.HostConfig.Memory)
    ? { ...ended, cause: 'the host ran out of memory', failureCause: 'host-memory' }
    : { ...ended, limitation: limitationOf(inspected) };
}

/** Converts a Docker timestamp to Unix ms, or to undefined if it is unset. */
function timeOf(time: string): number | undefined {
  const ms = time === NEVER ? Number.NaN : Date.parse(time);
  return Number.isNaN(ms) ? undefined : ms;
}

/** Describes an exceeded memory limit. Docker does not report the usage. */
function limitationOf({ HostConfig: { Memory } }: EngineContainer): ContainerTermination['limitation'] {
  const limitMb = Memory / BYTES_PER_MB;
  return {
    reason: 'REASON_CONTAINER_LIMITATION_MEMORY',
    message: `Memory limit exceeded: limit ${limitMb.toFixed(1)} MB`,
    resources: [{ name: 'mem', type: 'SCALAR', scalar: { value: limitMb } }],
  };
}
