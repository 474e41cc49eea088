/**
 * Pure functions that derive from the history which notifications a receiver gets, and when. Times are Unix seconds;
 * Infinity means that the event has not happened.
 */

import type { Problem } from '../../../wire/gen/mesoctl-problems.js';
import { ANNOUNCE_AFTER_SECONDS, type Episode, worstOf } from '../history/history-log.js';

export const QUIET_SECONDS = 120;

/** A problem that lasted long enough to be announced, with its recurrences. It is resolved `QUIET_SECONDS` after `until`. */
export interface Incident {
  readonly problem: Problem;
  readonly since: number;
  readonly until: number;
  readonly announceAt: number;
  /** The cause when the incident was announced. It keeps an alert's labels stable if `problem.cause` changes. */
  readonly announcedCause?: Problem['cause'] | undefined;
  /** When the incident first became critical, or `announceAt` if that is later. */
  readonly criticalAt: number;
}

export interface Notice extends Incident {
  /**
   * How the incident has changed since the receiver's last message. `missed` means that it both began and was resolved
   * since then. `regrouped` means that it has closed, but symptoms of it have moved to another open problem.
   */
  readonly status: 'new' | 'ongoing' | 'resolved' | 'regrouped' | 'missed';
}

/**
 * Groups the episodes of one problem into incidents. `createdAt` is the receiver's creation time: an incident that was
 * already open then is announced just after `createdAt`.
 */
export function findIncidents(episodes: readonly Episode[], createdAt: number): Incident[] {
  const groups: { since: number; until: number; announceAt: number; members: Episode[] }[] = [];
  for (const episode of episodes) {
    const { states, until } = episode;
    const since = states.find(({ problem }) => !isRoutine(problem))?.time;
    if (since === undefined) continue;
    const dueAt = since + ANNOUNCE_AFTER_SECONDS;
    const confirmed = states.find((state) => !state.unconfirmed && state.until >= dueAt);
    const last = groups.at(-1);
    if (last !== undefined && since < last.until + QUIET_SECONDS) {
      last.members.push(episode);
      last.until = until;
    } else if (confirmed !== undefined && until > Math.max(dueAt, createdAt))
      groups.push({ since, until, announceAt: Math.max(dueAt, confirmed.time, createdAt + 0.001), members: [episode] });
  }
  return groups.flatMap(({ announceAt, members, since, until }) => {
    const states = members.flatMap((episode) => episode.states).filter((state) => state.until > announceAt);
    const critical = states.find(({ problem }) => problem.severity === 'CRITICAL');
    const criticalAt = Math.max(announceAt, critical?.time ?? Number.POSITIVE_INFINITY);
    const problem = worstOf(states);
    return problem ? [{ problem, since, until, announceAt, announcedCause: states[0]?.problem.cause, criticalAt }] : [];
  });
}

/**
 * Whether a problem is planned downtime, an isolated batch failure or a waiting claim. Routine problems appear in the
 * problem list, but trigger no notification.
 */
function isRoutine({ cause, symptoms }: Problem): boolean {
  const { code, planned, severity } = symptoms?.[0] ?? {};
  const isIsolatedFailure = severity === 'WARNING' && (code === 'failed' || code === 'run-failed');
  return cause === 'OTHER' && (planned === true || isIsolatedFailure || code === 'idle-claim');
}

/** Returns the incidents, with their statuses, for a receiver that was last notified at the time `position`. */
export function toNotices(incidents: readonly Incident[], position: number, now: number): Notice[] {
  const isUnsent = (time: number) => time > position && time <= now;
  const symptomsOf = ({ problem }: Incident) => (problem.symptoms ?? []).map(({ id }) => id);
  const openProblemOf = new Map(
    incidents.filter(({ until }) => until > now).flatMap((one) => symptomsOf(one).map((id) => [id, one.problem.id])),
  );
  const statusOf = (incident: Incident): Notice['status'] => {
    const { announceAt, criticalAt, problem, until } = incident;
    if (until + QUIET_SECONDS > now) return isUnsent(announceAt) || isUnsent(criticalAt) ? 'new' : 'ongoing';
    if (isUnsent(announceAt)) return 'missed';
    const hasMoved = symptomsOf(incident).some((id) => (openProblemOf.get(id) ?? problem.id) !== problem.id);
    return hasMoved && ['OTHER', 'RELEASE'].includes(problem.cause) ? 'regrouped' : 'resolved';
  };
  return incidents
    .filter(({ announceAt, until }) => announceAt <= now && until + QUIET_SECONDS > position)
    .map((incident) => ({ ...incident, status: statusOf(incident) }));
}
