/** Decides which problems the operators' silences cover. Pure; times are Unix seconds. */

import { isVolumeOfProject } from '../../../wire/app-reservations.js';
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

/** A project has apps such as `/shop/web`, jobs such as `shop.migrate`, and volumes. An app has only volumes. */
function isPartOf({ id, kind }: ProblemSubject, owner: ProblemSubject): boolean {
  if (kind === owner.kind) return id === owner.id;
  if (owner.kind === 'app') {
    const ofPersistenceId = `${owner.id.slice(1).replaceAll('/', '_')}#`;
    return kind === 'volume' && (id.startsWith(`${owner.id}/`) || id.startsWith(ofPersistenceId));
  }
  if (kind === 'volume') return isVolumeOfProject(id, owner.id);
  return kind === 'job' ? id.startsWith(`${owner.id}.`) : kind === 'app' && id.startsWith(`/${owner.id}/`);
}
