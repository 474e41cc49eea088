/**
 * Fetches what the cluster's event stream does not include, once or periodically: the problems and the overview of apps
 * and jobs from the scheduler, and the lost masters from the leader.
 */

import { MesoError } from '../../base/error.js';
import type { OperatorClient } from '../../client/operator-client.js';
import type { ServicesClient } from '../../services/api/services-client.js';
import {
  masterProblems,
  NO_PROBLEMS,
  serviceProblemList,
  unresponsiveSchedulerProblem,
} from '../fields/health/problems.js';
import type { Problem } from '../fields/rows.js';
import { toServicesOverview } from '../fields/services/app-rows.js';
import type { ServicesStatus } from '../fields/services/service-rows.js';
import { deepEqualIgnoringUndefined } from '../model/same-value.js';
import { failureText } from './failure-text.js';
import type { ViewClock } from './ui-commands.js';

export interface ServiceProblemsSource {
  /** Connects to the scheduler. Resolves to undefined if the cluster has no services. */
  readonly connect: (signal: AbortSignal) => Promise<Pick<ServicesClient, 'problems'> | undefined>;
  readonly client: Pick<OperatorClient, 'members'>;
  readonly clock: ViewClock;
}

const INTERVAL_MS = 2_000;
const TIMEOUT_MS = 5_000;
/**
 * Ratio of the poll interval to the request duration, so that one viewer uses at most a twentieth of a slow scheduler's
 * time.
 */
const PAUSE_FACTOR = 20;
const MAX_INTERVAL_MS = 30_000;
const UNAVAILABLE: ServicesStatus = { ...NO_PROBLEMS, isUnavailable: true };
/** The list of what the user is not authorized to read. Asking again would add a denial to the audit log each time. */
const FORBIDDEN: readonly Problem[] = [];

/** Fetches the problems of masters, apps and jobs. Never rejects. */
export async function fetchServiceProblems(
  source: ServiceProblemsSource,
  signal: AbortSignal,
  before: ServicesStatus = NO_PROBLEMS,
): Promise<ServicesStatus> {
  const [services, masters] = await Promise.all([
    before.first === FORBIDDEN ? before : fetchFromScheduler(source, signal, before),
    before.masters === FORBIDDEN ? FORBIDDEN : fetchLostMasters(source, signal, before.masters ?? []),
  ]);
  return { ...services, masters };
}

async function fetchLostMasters(
  { client, clock }: ServiceProblemsSource,
  signal: AbortSignal,
  before: readonly Problem[],
): Promise<readonly Problem[]> {
  try {
    const seen = await client.members({ signal: AbortSignal.any([signal, AbortSignal.timeout(TIMEOUT_MS)]) });
    return seen.isLeader ? masterProblems(seen, clock.unixMs() / 1000, before) : before;
  } catch (error) {
    return error instanceof MesoError && error.code === 'NOT_ALLOWED' ? FORBIDDEN : before;
  }
}

/** On failure, returns the problems in `before`, preceded by an entry that reports the failure. */
async function fetchFromScheduler(
  { clock, connect }: ServiceProblemsSource,
  signal: AbortSignal,
  before: ServicesStatus,
): Promise<ServicesStatus> {
  const timeout = new AbortController();
  const timer = setTimeout(
    () => timeout.abort(new MesoError('TIMEOUT', `the scheduler did not respond within ${TIMEOUT_MS / 1000}s`)),
    TIMEOUT_MS,
  );
  const deadline = AbortSignal.any([signal, timeout.signal]);
  let isReached = false;
  try {
    const services = await connect(deadline);
    isReached = true;
    const report = await services?.problems(deadline);
    if (report === undefined) return UNAVAILABLE;
    return { ...serviceProblemList(report), overview: report.overview && toServicesOverview(report.overview) };
  } catch (error) {
    if (error instanceof MesoError && error.code === 'NOT_ALLOWED') return { ...UNAVAILABLE, first: FORBIDDEN };
    // The views already report a master that does not answer.
    if (!isReached || before.first[0]?.key === '') return before;
    const entry = unresponsiveSchedulerProblem(failureText(error), clock.unixMs() / 1000);
    return { overview: before.overview, total: before.total + 1, first: [entry, ...before.first] };
  } finally {
    clearTimeout(timer);
  }
}

/** Polls the problems until `signal` aborts, calling `onChange` with the first list and on every change. Never rejects. */
export async function followServiceProblems(
  source: ServiceProblemsSource,
  signal: AbortSignal,
  onChange: (problems: ServicesStatus) => void,
): Promise<void> {
  const { clock } = source;
  let last: ServicesStatus | undefined;
  while (!signal.aborted) {
    const startMs = clock.unixMs();
    const problems = await fetchServiceProblems(source, signal, last);
    if (signal.aborted) return;
    if (!deepEqualIgnoringUndefined(last, problems)) onChange(problems);
    last = problems;
    const pauseMs = Math.max(INTERVAL_MS, PAUSE_FACTOR * (clock.unixMs() - startMs));
    await clock.pause(Math.min(pauseMs, MAX_INTERVAL_MS), signal);
  }
}
