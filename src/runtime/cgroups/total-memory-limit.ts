/**
 * Limits all tasks together, so that the kernel kills a task before the host starts to evict the code of its daemons.
 * The limit is memory.max of --cgroups-root, which also contains recovered containers and those of further agents.
 */
import { totalmem } from 'node:os';
import { BYTES_PER_MB } from '../../base/byte-units.js';
import { Cgroup } from './cgroup.js';
import { parseMemoryBytes, workingSetBytes } from './memory.js';
import { agentLimitMarkerPath, hasOperatorLimit } from './root.js';

/** The room for growth that tasks get if they already use more than the limit. */
const HEADROOM_MB = 64;

/**
 * Returns the default limit. The host keeps 512 to 768 MB, or 40% of a small machine, which is less than an agent
 * holds back by default. An agent that offers more than the rest reduces that margin by up to a half.
 */
export function totalMemoryLimitMb(offeredMb = 0, hostMb = totalmem() / BYTES_PER_MB): number {
  const marginMb = Math.min(0.4 * hostMb, Math.max(512, hostMb / 16), 768);
  return Math.floor(Math.min(Math.max(hostMb - marginMb, offeredMb), hostMb - marginMb / 2));
}

/**
 * Moves the limit of `root` to `targetMb`, but never below the current use, and leaves an operator's limit alone.
 * Returns false if the use was too high, so that the call must be repeated later.
 */
export async function applyTotalMemoryLimit(root: Cgroup, targetMb: number): Promise<boolean> {
  if (await hasOperatorLimit(root)) return true;
  const markerOf = (bytes: number) => new Cgroup(agentLimitMarkerPath(root.path, bytes));
  const before = parseMemoryBytes((await root.find('memory.max')) ?? 'max');
  const used = workingSetBytes(Number(await root.find('memory.current')), (await root.find('memory.stat')) ?? '');
  const target = targetMb * BYTES_PER_MB;
  const limit = Math.max(target, Math.min(before, (Math.ceil(used / BYTES_PER_MB) + HEADROOM_MB) * BYTES_PER_MB));
  if (limit !== before) {
    await markerOf(limit).make();
    await root.write({ file: 'memory.max', value: String(limit) });
    await markerOf(before).remove();
  }
  return limit === target;
}
