/** Evaluates limit readings as the leader does. */
import { findLimitProblem } from '../../src/daemon/master/problems/limit-problems.js';
import type { LimitReading, Problem } from '../../src/wire/gen/mesoctl-problems.js';

export function listLimitProblems(
  readings: readonly LimitReading[],
  nowMs = 0,
  open: readonly Problem[] = [],
): Problem[] {
  const observation = { before: new Map(open.map((one) => [one.id, one])), now: nowMs / 1000 };
  return readings.flatMap((reading) => findLimitProblem(observation, reading) ?? []);
}

export function listLimitTitles(readings: readonly LimitReading[], nowMs = 0): string[] {
  return listLimitProblems(readings, nowMs).map(({ severity, title }) => `${severity} ${title}`);
}
