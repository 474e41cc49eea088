/** Decides which problems the operators' silences cover. Pure; times are Unix seconds. */

import type { Silence } from '../../../wire/gen/mesoctl-history.js';
import type { Problem, ProblemSubject } from '../../../wire/gen/mesoctl-problems.js';

/** Returns the problem with `silenced_until` set if it is silenced, and otherwise without that field. */
export function markSilenced(problem: Problem, silences: readonly Silence[], now: number): Problem {
  const end = silences.length === 0 ? 0 : silenceEndOf(problem, silences);
  const silenced_until = end > now ? end : undefined;
  return problem.silenced_until === silenced_until ? problem : { ...problem, silenced_until };
}

/**
 * Returns until when silences cover both the problem's subject and all that it affects, or 0. A silence applies only to
 * its own role, which is the role that its author was authorized for.
 */
function silenceEndOf({ omitted = [], subject, symptoms = [] }: Problem, silences: readonly Silence[]): number {
  const [first] = symptoms;
  if (first === undefined || omitted.length > 0) return 0;
  // These subjects only stand for the apps of their symptoms.
  const subjects = subject.kind === 'apps' || subject.kind === 'routes' ? [] : [{ subject, role: first.role }];
  const ends = [...subjects, ...symptoms].map((affected) =>
    silences
      .filter(({ role, subject }) => role === affected.role && isPartOf(affected.subject, subject))
      .reduce((end, { until }) => Math.max(end, until), 0),
  );
  return Math.min(...ends);
}

/**
 * A project has the apps `/shop/web`, the jobs `shop.migrate`, and the volumes `/shop:data` and `/shop/db/INSTANCE`. Agents
 * name those volumes by their persistence ids, `shop#data#UUID` and `shop_db#data#UUID`.
 */
function isPartOf({ id, kind }: ProblemSubject, owner: ProblemSubject): boolean {
  if (kind === owner.kind) return id === owner.id;
  return listPrefixes(kind, owner).some((prefix) => id.startsWith(prefix));
}

function listPrefixes(kind: string, { id, kind: ownerKind }: ProblemSubject): readonly string[] {
  if (ownerKind === 'app') return kind === 'volume' ? [`${id}/`, `${id.slice(1).replaceAll('/', '_')}#`] : [];
  if (kind === 'job') return [`${id}.`];
  return kind === 'app' || kind === 'volume' ? [`/${id}/`, `/${id}:`, `${id}_`, `${id}#`] : [];
}
