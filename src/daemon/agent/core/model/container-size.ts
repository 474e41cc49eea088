/** Computes a container's requests and limits from its executor and tasks. See docs/reference/protocol.md#requests-and-limits. */

import type { ResourceEntry } from '../../../../offers/resources/resource-kind.js';
import { fromMilli, type RangeList, sumRanges } from '../../../../offers/resources/resource-value.js';
import { Resources } from '../../../../offers/resources/resources.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import type { ContainerRequestsAndLimits } from '../protocol.js';

/**
 * `executor` is undefined for a command task. With `isCpuRequestHard` (--cgroups-enable-cfs), a task without a CPU
 * limit is limited to its request.
 */
export function containerSize(
  executor: Pick<mesos.ExecutorInfo, 'resources'> | undefined,
  tasks: readonly Pick<mesos.TaskInfo, 'resources' | 'limits'>[],
  isCpuRequestHard = false,
): ContainerRequestsAndLimits {
  const own = Resources.of(executor?.resources ?? []);
  const requested = tasks.map(({ resources, limits }) => ({ resources: Resources.of(resources ?? []), limits }));
  /** If any task sets this limit, the container's limit is the sum of what the executor and each task may use. */
  const limit = (name: 'cpus' | 'mem', isRequestHard: boolean) =>
    requested.some(({ limits }) => limits?.[name] !== undefined)
      ? requested.reduce(
          (total, { limits, resources }) =>
            total + (limits?.[name]?.value ?? (isRequestHard ? resources.scalar(name) : Number.POSITIVE_INFINITY)),
          own.scalar(name),
        )
      : undefined;
  return {
    requests: requestsOf([own, ...requested.map(({ resources }) => resources)].flatMap(({ entries }) => entries)),
    limits: { cpus: limit('cpus', isCpuRequestHard), memMb: limit('mem', true) },
  };
}

/**
 * Sums the requests in one pass. This runs whenever a task is added or removed, and an executor may have a thousand.
 */
function requestsOf(entries: readonly ResourceEntry[]): ContainerRequestsAndLimits['requests'] {
  const sums = new Map<string, number>();
  const revocable = new Set<string>();
  const ports: RangeList[] = [];
  for (const { kind, milli, ranges } of entries) {
    // Volumes are sized separately.
    if (kind.disk?.volume !== undefined) continue;
    sums.set(kind.name, (sums.get(kind.name) ?? 0) + milli);
    if (kind.revocable) revocable.add(kind.name);
    if (kind.name === 'ports' && ranges.length > 0) ports.push(ranges);
  }
  const sum = (name: string) => fromMilli(sums.get(name) ?? 0);
  const revocableNames = (['cpus', 'mem'] as const).filter((name) => revocable.has(name));
  return {
    cpus: sum('cpus'),
    memMb: sum('mem'),
    diskMb: sum('disk'),
    ...(ports.length === 0 ? {} : { ports: sumRanges(ports) }),
    ...(revocableNames.length === 0 ? {} : { revocable: revocableNames }),
    ...(sum('gpus') === 0 ? {} : { gpus: sum('gpus') }),
  };
}
