/**
 * Decides who owns a DNS name that several ids map to, such as "/b/web" and "/web-b". It depends only on stored records,
 * so every scheduler decides the same. Pure.
 */
import type { App } from '../records/apps.js';
import type { Job } from '../records/jobs.js';
import { appOrJobDnsLabel } from '../spec/dns-label.js';

/**
 * Returns the ids of the apps and jobs that lose a DNS name collision. Apps win over jobs, and then the oldest wins.
 * Workloads without a recorded creation order tie as oldest, and share the name.
 */
export function findIdsWithoutDnsName(apps: Iterable<App>, jobs: Iterable<Job>): ReadonlySet<string> {
  const claims = [
    // The id breaks ties, because apps of one deployment have the same `createdAt`.
    ...Array.from(apps, ({ createdAt, isDeleting, spec }) =>
      isDeleting ? undefined : { spec, rank: createdAt === undefined ? 'app' : `app ${createdAt} ${spec.id}` },
    ),
    ...Array.from(jobs, ({ serial = 0, spec }) => ({ spec, rank: `job ${String(serial).padStart(16, '0')}` })),
  ].filter((claim) => claim !== undefined);
  const firstRanks = new Map<string, string>();
  for (const { rank, spec } of claims) {
    const first = firstRanks.get(appOrJobDnsLabel(spec));
    if (first === undefined || rank < first) firstRanks.set(appOrJobDnsLabel(spec), rank);
  }
  return new Set(claims.flatMap(({ rank, spec }) => (rank === firstRanks.get(appOrJobDnsLabel(spec)) ? [] : spec.id)));
}
