/**
 * History of a job's finished runs, newest first. Each outcome has its own limit, so frequent successes do not evict
 * failures.
 */
import { findDecidingRun, isRunFinished, type Run, type RunTotals } from '../records/jobs.js';

const MAX_RUNS_BY_OUTCOME = { succeeded: 50, failed: 50, notStarted: 20 } as const;
/**
 * Total number of finished runs across all jobs above which archived jobs are evicted, and then histories are trimmed. A
 * run takes about 1 kB of memory.
 */
export const MAX_TOTAL_RUNS = 30_000;
/** How long an unnamed job and the outcomes of members outlast their run. */
export const RETENTION_MS = 30 * 24 * 3_600_000;
/** Minimum number of runs per outcome that trimming leaves in a job's history. */
const MIN_RUNS_BY_OUTCOME = 3;

/**
 * Prepends a run to a job's history and trims it. `totals` holds the overall number of jobs and of retained finished
 * runs.
 */
export function addToHistory(
  runs: readonly Run[],
  run: Run,
  totals: { readonly jobs: number; readonly runs: number },
): readonly Run[] {
  const share = Math.max(
    MIN_RUNS_BY_OUTCOME,
    Math.floor(MAX_TOTAL_RUNS / totals.jobs / Object.keys(MAX_RUNS_BY_OUTCOME).length),
  );
  const limit = totals.runs < MAX_TOTAL_RUNS ? Number.POSITIVE_INFINITY : share;
  const counts = { succeeded: 0, failed: 0, notStarted: 0 };
  const all = [{ ...run, totals: countRunOutcomes([run, ...runs]) }, ...runs];
  const deciding = findDecidingRun(all);
  return all.filter((one) => {
    const kind = kindOf(one);
    return ++counts[kind] <= Math.min(MAX_RUNS_BY_OUTCOME[kind], limit) || one === deciding;
  });
}

/** Removes runs that never started from a history, and from the totals of the newer runs. */
export function removeFromHistory(runs: readonly Run[], removed: ReadonlySet<Run>): readonly Run[] {
  let missed = [...removed].filter(({ state }) => state === 'missed').length;
  return runs.flatMap((run) => {
    const { state, totals } = run;
    if (!removed.has(run)) return { ...run, totals: totals && { ...totals, failed: totals.failed - missed } };
    if (state === 'missed') missed--;
    return [];
  });
}

/** Counts the ended runs of a job, including evicted ones. `runs` is newest first. A skipped run is neither a success nor a failure. */
export function countRunOutcomes(runs: readonly Run[]): RunTotals {
  let [succeeded, failed] = [0, 0];
  for (const run of runs) {
    const { state, totals } = run;
    if (totals !== undefined) return { succeeded: succeeded + totals.succeeded, failed: failed + totals.failed };
    if (state === 'succeeded') succeeded++;
    else if (isRunFinished(run) && state !== 'skipped') failed++;
  }
  return { succeeded, failed };
}

function kindOf({ state }: Run): keyof typeof MAX_RUNS_BY_OUTCOME {
  if (state === 'succeeded') return 'succeeded';
  return state === 'missed' || state === 'skipped' ? 'notStarted' : 'failed';
}
