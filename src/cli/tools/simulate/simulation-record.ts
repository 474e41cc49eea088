/**
 * Builds the `--json` output of a simulation (docs/schemas/simulate.json). Times are in seconds, shares range from 0 to
 * 1, and numbers are rounded to six digits. Pure.
 */
import type { SharedVsPartitionedResult } from '../../../simulator/partitions.js';
import type { ClaimLevelResult, DurationStats, SimulationResult, WorkloadOutcome } from '../../../simulator/result.js';

export function simulationToJson(
  result: SimulationResult,
  comparison: SharedVsPartitionedResult | undefined,
  claims: readonly ClaimLevelResult[],
): object {
  return {
    name: result.name,
    seed: result.seed,
    duration_seconds: seconds(result.durationMs),
    agents: result.agents,
    resources: result.resources.map(({ name, total, mean, max, meanOffered, series }) => ({
      name,
      total: digits(total),
      used_mean: digits(mean),
      used_max: digits(max),
      offered_mean: digits(meanOffered),
      used: series.map(digits),
    })),
    launched: result.launched,
    preempted: result.preempted,
    ended: result.ended,
    offers: result.offers,
    allocation_runs: result.allocationRuns,
    mean_task_seconds: seconds(result.meanTaskMs),
    waiting_seconds: quantiles(result.waits),
    locality: result.locality === undefined ? null : digits(result.locality),
    fairness: {
      error_mean: digits(result.fairness.mean),
      error_max: digits(result.fairness.max),
      settled_error_max: result.fairness.settledMax === undefined ? null : digits(result.fairness.settledMax),
      error: result.fairness.series.map(digits),
    },
    frameworks: result.frameworks.map(({ name, group, role, ...outcome }) => ({
      name,
      group,
      role,
      ...outcomeRecord(outcome),
    })),
    roles: result.roles.map(({ name, weight, frameworks, ...outcome }) => ({
      name,
      weight,
      frameworks,
      ...outcomeRecord(outcome),
    })),
    times_seconds: result.timesMs.map(seconds),
    partitions: comparison === undefined ? null : comparisonRecord(comparison),
    claims: claims.length === 0 ? null : claims.map(claimLevelRecord),
  };
}

function outcomeRecord(outcome: WorkloadOutcome): object {
  return {
    launched: outcome.launched,
    ended: outcome.ended,
    running: outcome.running,
    waiting: outcome.waiting ?? null,
    offers: outcome.offers,
    jobs_arrived: outcome.jobsArrived,
    jobs_done: outcome.jobsDone,
    share_mean: digits(outcome.meanShare),
    ideal_share_mean: digits(outcome.meanIdealShare),
    error_mean: digits(outcome.meanError),
    error_max: digits(outcome.maxError),
    waiting_seconds: quantiles(outcome.waits),
    job_seconds: quantiles(outcome.jobTimes),
    locality: outcome.locality === undefined ? null : digits(outcome.locality),
    share: outcome.shares.map(digits),
    ideal_share: outcome.idealShares.map(digits),
  };
}

function claimLevelRecord({ level, result }: ClaimLevelResult): object {
  return {
    level,
    resources: result.resources.map(({ name, mean }) => ({ name, used_mean: digits(mean) })),
    frameworks: result.frameworks.map(({ name, ended, waiting, waits, longestWaitMs, preempted, lostCpuMs }) => ({
      name,
      ended,
      waiting: waiting ?? null,
      waiting_seconds: quantiles(waits),
      longest_wait_seconds: longestWaitMs === undefined ? null : seconds(longestWaitMs),
      preempted,
      lost_cpu_seconds: seconds(lostCpuMs),
    })),
  };
}

function comparisonRecord({ resources, groups }: SharedVsPartitionedResult): object {
  const nullable = (ms: number | undefined) => (ms === undefined ? null : seconds(ms));
  return {
    resources: resources.map(({ name, shared, partitioned }) => ({
      name,
      used_shared: digits(shared),
      used_partitioned: digits(partitioned),
      gain: digits(shared - partitioned),
    })),
    frameworks: groups.map(({ name, tasksEnded, jobsDone, jobMs, speedUp }) => ({
      name,
      ended_shared: tasksEnded.shared,
      ended_partitioned: tasksEnded.partitioned,
      jobs_shared: jobsDone.shared,
      jobs_partitioned: jobsDone.partitioned,
      job_seconds_shared: nullable(jobMs.shared),
      job_seconds_partitioned: nullable(jobMs.partitioned),
      speed_up: speedUp === undefined ? null : digits(speedUp),
    })),
  };
}

function quantiles(of: DurationStats | undefined): object | null {
  if (of === undefined) return null;
  const { count, mean, p50, p90, p99, max } = of;
  return { count, mean: seconds(mean), p50: seconds(p50), p90: seconds(p90), p99: seconds(p99), max: seconds(max) };
}

function seconds(ms: number): number {
  return digits(ms / 1000);
}

function digits(value: number): number {
  return Number(value.toFixed(6));
}
