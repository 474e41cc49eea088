/** Fetches the overview of apps and jobs, which the event stream does not include, and the scheduler's own problems. */

import { MesoError } from '../../base/error.js';
import type { ServicesClient } from '../../services/api/services-client.js';
import { serviceProblemList } from '../fields/health/problems.js';
import { toServicesOverview } from '../fields/services/app-rows.js';
import type { ServicesStatus } from '../fields/services/service-rows.js';
import { deepEqualIgnoringUndefined } from '../model/same-value.js';
import { failureText } from './failure-text.js';
import type { ViewClock } from './ui-commands.js';

export interface ServiceProblemsSource {
  /** Connects to the scheduler. Resolves to undefined if the cluster has no services. */
  readonly connect: (signal: AbortSignal) => Promise<Pick<ServicesClient, 'problems'> | undefined>;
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
const NO_SERVICES: ServicesStatus = { total: 0, first: [] };
/** Sentinel status after a denied request. It stops further requests, each of which would add to the audit log. */
const FORBIDDEN: ServicesStatus = { ...NO_SERVICES };

/**
 * Polls the scheduler once. If access is denied, returns `FORBIDDEN`. On any other failure, returns `before` with the
 * error.
 */
export async function fetchServiceProblems(
  { connect }: ServiceProblemsSource,
  signal: AbortSignal,
  before = NO_SERVICES,
): Promise<ServicesStatus> {
  if (before === FORBIDDEN) return before;
  const timeout = new AbortController();
  const timer = setTimeout(
    () => timeout.abort(new MesoError('TIMEOUT', `the scheduler did not respond within ${TIMEOUT_MS / 1000}s`)),
    TIMEOUT_MS,
  );
  const deadline = AbortSignal.any([signal, timeout.signal]);
  try {
    const services = await connect(deadline);
    const report = await services?.problems(deadline);
    if (report === undefined) return NO_SERVICES;
    return { ...serviceProblemList(report), overview: report.overview && toServicesOverview(report.overview) };
  } catch (error) {
    if (error instanceof MesoError && error.code === 'NOT_ALLOWED') return FORBIDDEN;
    return { ...before, error: failureText(error) };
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
