/** Operator-facing descriptions of the effect of each missing isolator. */
import type { IsolatorName } from './names.js';

const LOSS_OF: Readonly<Partial<Record<IsolatorName, string>>> = {
  'cgroups/cpu': 'no cpu shares or limits',
  'cgroups/mem': 'no memory limit',
  'cgroups/pids': 'no limit of processes',
  'namespaces/pid': 'tasks see the processes of this machine',
  'namespaces/mnt': 'tasks see the mounts of this machine',
  'namespaces/ipc': 'tasks share shared memory with this machine',
  'namespaces/uts': 'tasks share the host name',
  'namespaces/cgroup': 'tasks see the cgroups of this machine',
};

/** `cgroups/mem (no memory limit), cgroups/pids (no limit of processes)` */
export function describeMissingIsolation(isolators: readonly IsolatorName[]): string {
  return isolators.map((isolator) => `${isolator} (${LOSS_OF[isolator] ?? 'reduced'})`).join(', ');
}
