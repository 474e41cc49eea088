/** Decides which due times of a job start a run and which were missed. Pure. */
import type { JobSpec, Schedule } from '../spec/job-spec.js';
import { maxLatenessMs, type NextDueTimeFn, nextJobDueTime } from '../spec/schedule/job-due-time.js';

export interface DueTime {
  readonly at: number;
  readonly schedule: Schedule;
  /** True if it is too late to start this run. */
  readonly isMissed: boolean;
}

/** Minimum interval between two due times. */
const MIN_INTERVAL_MS = 60_000;
/** Maximum number of missed runs recorded at once. Only the earliest are recorded. */
const MAX_MISSED_RUNS = 20;

export interface DueTimes {
  /** Elapsed due times, oldest first. Only the newest may run; the others were missed. */
  readonly times: readonly DueTime[];
  /** The next future due time, or undefined if there is none. */
  readonly next: number | undefined;
}

/** Returns the due times from `first` to `now`. */
export function listElapsedDueTimes(spec: JobSpec, first: number, now: number, nextDue: NextDueTimeFn): DueTimes {
  const second = nextJobDueTime(spec, first, nextDue);
  if (second === undefined || second > now) return { times: [dueAt(spec, first, now, nextDue)], next: second };
  const newest = newestDue(spec, second, now, nextDue);
  const missed: DueTime[] = [];
  for (let at: number | undefined = first; at !== undefined && at < newest && missed.length < MAX_MISSED_RUNS;) {
    missed.push({ at, schedule: scheduleAt(spec, at, nextDue), isMissed: true });
    at = nextJobDueTime(spec, at, nextDue);
  }
  return { times: [...missed, dueAt(spec, newest, now, nextDue)], next: nextJobDueTime(spec, now, nextDue) };
}

function dueAt(spec: JobSpec, at: number, now: number, nextDue: NextDueTimeFn): DueTime {
  const schedule = scheduleAt(spec, at, nextDue);
  return { at, schedule, isMissed: now - at > maxLatenessMs(schedule) };
}

/** Finds the latest past due time by binary search, because the scheduler may have been down for weeks. */
function newestDue(spec: JobSpec, known: number, now: number, nextDue: NextDueTimeFn): number {
  let newest = known;
  for (let end = now; end - newest >= MIN_INTERVAL_MS;) {
    const middle = (newest + end) / 2;
    const next = nextJobDueTime(spec, middle, nextDue);
    if (next !== undefined && next <= now) newest = next;
    else end = middle;
  }
  return newest;
}

/** Returns the first enabled schedule that is due at `at`. */
function scheduleAt({ schedules }: JobSpec, at: number, nextDue: NextDueTimeFn): Schedule {
  const enabled = schedules.filter((schedule) => schedule.enabled);
  const [only] = enabled;
  const found = enabled.length === 1 ? only : enabled.find((schedule) => nextDue(schedule, at - 1) === at);
  return found ?? (schedules[0] as Schedule);
}
