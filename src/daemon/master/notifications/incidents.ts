/**
 * Pure functions that derive from the history which notifications a receiver gets, and when. Times are Unix seconds;
 * Infinity means that the event has not happened.
 */

import type { Problem } from '../../../wire/gen/mesoctl-problems.js';
import { ANNOUNCE_AFTER_SECONDS, type Episode, type ProblemState, worstOf } from '../history/history-log.js';

export const QUIET_SECONDS = 120;
const ROUTINE_CODES: ReadonlySet<string | undefined> = new Set([
  'downloading',
  'idle-claim',
  'ingress-idle',
  'ingress-unverified',
]);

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
  /** Whether another problem has absorbed this one. `until` is then the end of the absorbed symptoms. */
  readonly isAbsorbed?: boolean;
  /** Whether the problem was silenced in its last state. */
  readonly isSilenced?: boolean;
  /** When the problem last outlasted a silence. */
  readonly unsilencedAt?: number | undefined;
}

export interface Notice extends Incident {
  /**
   * How the incident has changed since the receiver's last message. `missed` means that it both began and was resolved
   * since then. `withheld` means that its announcement is due, but the problem is silenced or not in the list.
   */
  readonly status: 'new' | 'ongoing' | 'resolved' | 'withheld' | 'missed';
}

/**
 * Groups the episodes of one problem into incidents. `createdAt` is the receiver's creation time: an incident that was
 * already open then is announced just after `createdAt`.
 */
export function findIncidents(episodes: readonly Episode[], createdAt: number): Incident[] {
  const groups: { since: number; until: number; announceAt: number; members: Episode[] }[] = [];
  for (const episode of episodes) {
    const { states, until } = episode;
    const first = states.find(({ problem }) => !isRoutine(problem));
    if (first === undefined) continue;
    const [since, dueAt] = [first.time, dueTimeOf(first)];
    const confirmed = states.find((state) => isAnnounceable(state) && state.until >= dueAt);
    const last = groups.at(-1);
    if (last !== undefined && since < last.until + QUIET_SECONDS) {
      last.members.push(episode);
      last.until = Math.max(last.until, until);
    } else if (confirmed !== undefined && until > Math.max(dueAt, createdAt))
      groups.push({ since, until, announceAt: Math.max(dueAt, confirmed.time, createdAt + 0.001), members: [episode] });
  }
  return groups.flatMap(({ announceAt, members, since, until }) => {
    const states = members.flatMap((episode) => episode.states).filter((state) => state.until > announceAt);
    const critical = states.find((state) => state.problem.severity === 'CRITICAL' && !hasSilence(state));
    const criticalAt = Math.max(announceAt, critical?.time ?? Number.POSITIVE_INFINITY);
    const problem = worstOf(states);
    const [announcedCause, isAbsorbed] = [states[0]?.problem.cause, states.at(-1)?.until !== until];
    const unsilencedAt = states.findLast((state, at) => !hasSilence(state) && hasSilence(states[at - 1]))?.time;
    const details = { announcedCause, isAbsorbed, isSilenced: hasSilence(states.at(-1)), unsilencedAt };
    return problem ? [{ problem, since, until, announceAt, criticalAt, ...details }] : [];
  });
}

function isAnnounceable(state: ProblemState): boolean {
  return !state.unconfirmed && !hasSilence(state) && !isRoutine(state.problem);
}

function hasSilence(state: ProblemState | undefined): boolean {
  return state?.problem.silenced_until !== undefined;
}

/**
 * Returns when a problem that was listed in this state is announced. The wait lets a brief problem end, and a more
 * basic cause appear. A machine's failure has no such cause, so its wait includes the time before it was listed.
 */
function dueTimeOf({ problem, time }: ProblemState): number {
  const start = problem.cause === 'MACHINE' ? Math.min(problem.since, time) : time;
  return Math.max(time, start + ANNOUNCE_AFTER_SECONDS);
}

/**
 * Whether a problem is planned downtime, an isolated batch failure, a run's download, a waiting claim, or an ingress that may well be
 * serving. Routine problems appear in the problem list, but trigger no notification.
 */
function isRoutine({ cause, symptoms }: Problem): boolean {
  const { code, planned, severity } = symptoms?.[0] ?? {};
  const isIsolatedFailure = severity === 'WARNING' && (code === 'failed' || code === 'run-failed');
  return cause === 'OTHER' && (planned === true || isIsolatedFailure || ROUTINE_CODES.has(code));
}

/**
 * Returns the incidents, with their statuses, for a receiver that was last notified at the time `position`. `withheld`
 * has the ids of the problems that had that status then.
 */
export function toNotices(
  incidents: readonly Incident[],
  position: number,
  now: number,
  withheld: ReadonlySet<string> = new Set(),
): Notice[] {
  const isUnsent = (time: number) => time > position && time <= now;
  const statusOf = (incident: Incident): Notice['status'] | undefined => {
    const { announceAt, criticalAt, isAbsorbed, isSilenced, problem, unsilencedAt = 0, until } = incident;
    const [isResolved, isMuted] = [until + QUIET_SECONDS <= now, isAbsorbed || isSilenced];
    if (announceAt <= position && !withheld.has(problem.id)) {
      if (isResolved) return 'resolved';
      const hasUpdate = isUnsent(criticalAt) || (isUnsent(unsilencedAt) && until > now);
      return hasUpdate && !isMuted ? 'new' : 'ongoing';
    }
    if (isResolved) return isMuted ? undefined : 'missed';
    return isMuted || until <= now ? 'withheld' : 'new';
  };
  return incidents
    .filter(({ announceAt, until }) => announceAt <= now && until + QUIET_SECONDS > position)
    .flatMap((incident) => {
      const status = statusOf(incident);
      return status ? [{ ...incident, status }] : [];
    });
}
