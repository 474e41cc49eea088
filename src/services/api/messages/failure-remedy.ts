/** Names the setting to change, or the action to take, for each known cause of a task failure. Pure. */

import { formatMegabytes } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import type { FailureCause } from '../../../wire/failure-cause.js';

interface FailedWorkload {
  /** Memory and disk are in MB. */
  readonly mem: number;
  readonly disk: number;
  readonly resourceLimits?: { readonly mem?: number | 'unlimited' | undefined } | undefined;
  readonly host: string | undefined;
}

export function suggestFailureRemedy(
  cause: FailureCause,
  { disk, host = 'its agent', mem, resourceLimits }: FailedWorkload,
): string {
  switch (cause) {
    case 'host-memory':
      return `Memory ran out on ${host}, which its log cannot show. Tasks above their reservations are killed first: raise --mem ("mem" in a file, "mem_reservation" in Compose), now ${formatMegabytes(mem)}, to what it uses, or limit the other tasks there.`;
    case 'memory-limit':
      if (typeof resourceLimits?.mem === 'number')
        return `It ran out of memory: raise "limits.mem" ("mem_limit" in Compose), now ${formatMegabytes(resourceLimits.mem)}.`;
      return `It ran out of memory: raise --mem ("mem" in a file), now ${formatMegabytes(mem)}.`;
    case 'disk-limit':
      return `It exceeded a disk limit: raise --disk ("disk" in a file), now ${formatMegabytes(disk)}.`;
    case 'pids-limit':
      return `It reached the limit of processes and threads: start fewer, or raise --pids-limit of the agent on ${host}.`;
    case 'docker-engine':
      return `Start the Docker engine on ${host}, or correct --docker-socket of that agent.`;
    case 'drain':
      return 'The program is not at fault. Retry the run. With --preemptible, a drained run returns to the queue.';
    case 'launch':
      return 'Fix the reported error. The command never started, so there is no log.';
  }
}

/** Describes a forced kill, as a phrase that follows "was" or "were". */
export function forcedKillText(graceSeconds: number): string {
  return `killed with SIGKILL after the grace period of ${graceSeconds}s, so unsaved data may be lost`;
}

export const FORCED_KILL_REMEDY = 'Launch it with a longer --grace, or check that the program handles its stop signal.';

/** Returns the command that prints a task's whole output. By default, `task logs` omits stderr, where most errors are. */
export function taskLogsCommand(taskId: string): string {
  return sh`mesoctl task logs ${taskId} --stdout --stderr`;
}
