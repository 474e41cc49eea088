/**
 * The results of a simulation. Shares and fractions range from 0 to 1, times are virtual milliseconds, and each series
 * has one point per sample.
 */
import type { ClaimLevel } from './scenario.js';

export interface SimulationResult {
  readonly name: string;
  readonly seed: number;
  readonly durationMs: number;
  readonly agents: number;
  /** The sample times of all series. */
  readonly timesMs: readonly number[];
  /** Utilization of each scalar resource. */
  readonly resources: readonly ResourceUse[];
  readonly frameworks: readonly FrameworkOutcome[];
  readonly roles: readonly RoleOutcome[];
  readonly fairness: FairnessErrorStats;
  readonly waits: DurationStats | undefined;
  readonly launched: number;
  readonly ended: number;
  readonly preempted: number;
  readonly offers: number;
  /** Fraction of the tasks with a locality preference that ran where their input is. Undefined if there were none. */
  readonly locality: number | undefined;
  readonly allocationRuns: number;
  /** Mean duration of the launched tasks. */
  readonly meanTaskMs: number;
}

/** One run of a comparison of the same workload at each level of claims. */
export interface ClaimLevelResult {
  readonly level: ClaimLevel;
  readonly result: SimulationResult;
}

export interface ResourceUse {
  readonly name: string;
  readonly total: number;
  /** Mean fraction of `total` that tasks used. `max` and `series` are fractions too. */
  readonly mean: number;
  readonly max: number;
  readonly series: readonly number[];
  /** Mean fraction of `total` that was in outstanding offers. */
  readonly meanOffered: number;
}

/** Summary statistics of durations, in ms. */
export interface DurationStats {
  readonly count: number;
  readonly mean: number;
  readonly p50: number;
  readonly p90: number;
  readonly p99: number;
  readonly max: number;
}

export interface WorkloadOutcome {
  readonly launched: number;
  readonly ended: number;
  readonly jobsArrived: number;
  readonly jobsDone: number;
  readonly offers: number;
  /** Tasks still waiting at the end. Undefined for an endless backlog. */
  readonly waiting: number | undefined;
  readonly running: number;
  /** Dominant share of the resources used by the workload's tasks, averaged since the start of the simulation. */
  readonly meanShare: number;
  readonly meanIdealShare: number;
  readonly shares: readonly number[];
  readonly idealShares: readonly number[];
  /** Mean absolute difference between the actual and the ideal share over all samples. `maxError` is the largest. */
  readonly meanError: number;
  readonly maxError: number;
  /** Task waiting times. Undefined if no task was launched, or only backlog tasks. */
  readonly waits: DurationStats | undefined;
  /** The longest wait for a first launch, including tasks that never started. Undefined for backlogs. */
  readonly longestWaitMs: number | undefined;
  readonly preempted: number;
  /** The CPU time that preempted tasks had been allocated. */
  readonly lostCpuMs: number;
  readonly jobTimes: DurationStats | undefined;
  readonly locality: number | undefined;
}

export interface FrameworkOutcome extends WorkloadOutcome {
  readonly name: string;
  readonly group: string;
  readonly role: string;
}

export interface RoleOutcome extends WorkloadOutcome {
  readonly name: string;
  readonly weight: number;
  readonly frameworks: number;
}

/**
 * The fairness error: at each sample, the largest difference between any framework's dominant share and its ideal DRF
 * share.
 */
export interface FairnessErrorStats {
  readonly series: readonly number[];
  readonly mean: number;
  readonly max: number;
  /**
   * The largest error, ignoring one mean task duration after each framework starts or stops. Undefined if no sample
   * remains or demand is not steady.
   */
  readonly settledMax: number | undefined;
}
