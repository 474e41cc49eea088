/**
 * Finds the processes of an exec by an inherited environment variable, because Docker cannot signal them. Only
 * processes in the container's cgroups are inspected, since reading the environment of a hung process can block
 * forever.
 */
import { readFile } from 'node:fs/promises';
import { tryReadSync } from '../../../base/system/optional-files.js';
import { pidBatches } from '../../process/process-tree.js';
import { sendSignalToAll } from '../../process/send-signal.js';
import type { ContainerIdAndInitPid } from '../container-init.js';

const VARIABLE = 'MESOCTL_EXEC';

/** Returns the `NAME=VALUE` environment entry that marks the processes of an exec. */
export function execMarkerEnvEntry(...ids: readonly string[]): string {
  return `${VARIABLE}=${ids.join('.')}`;
}

/**
 * Signals every process in `containers` with an environment entry that starts with one of `marks`. Throws the system
 * error if that is not permitted.
 */
export async function signalMarkedProcesses(
  containers: readonly ContainerIdAndInitPid[],
  marks: readonly string[],
  signalNumber: number,
): Promise<void> {
  sendSignalToAll(await findMarked(containers, marks), signalNumber);
}

async function findMarked(
  containers: readonly ContainerIdAndInitPid[],
  marks: readonly string[],
): Promise<readonly number[]> {
  const found: number[] = [];
  // Not every engine names cgroups after containers.
  const own = new Set(containers.map(({ pid }) => cgroupsOf(pid)));
  const isInside = (pid: number) => {
    const cgroups = cgroupsOf(pid);
    return cgroups !== undefined && (own.has(cgroups) || containers.some(({ id }) => cgroups.includes(id)));
  };
  for await (const pids of pidBatches())
    for (const pid of pids.filter(isInside)) {
      const variables = (await readFile(`/proc/${pid}/environ`, 'latin1').catch(() => '')).split('\0');
      if (variables.some((variable) => marks.some((mark) => variable.startsWith(mark)))) found.push(pid);
    }
  return found;
}

/** Reads /proc/PID/cgroup. The read is synchronous because it takes only microseconds. */
function cgroupsOf(pid: number): string | undefined {
  return tryReadSync(`/proc/${pid}/cgroup`, 'latin1');
}
