/** The pids controller, which limits processes and threads to confine a fork bomb to its own container. */
import type { Cgroup, CgroupWrite } from './cgroup.js';

/** Returns the write that sets pids.max. `limit` includes the container's init process. */
export function pidsWrites(limit: number): readonly CgroupWrite[] {
  return [{ file: 'pids.max', value: String(limit) }];
}

/** Returns whether the cgroup was refused a process or thread, and still uses three quarters of its limit. */
export async function isShortOfPids(cgroup: Cgroup | undefined): Promise<boolean> {
  if (cgroup === undefined || !/^max [1-9]/m.test((await cgroup.find('pids.events')) ?? '')) return false;
  return Number(await cgroup.find('pids.current')) >= 0.75 * Number(await cgroup.find('pids.max'));
}
