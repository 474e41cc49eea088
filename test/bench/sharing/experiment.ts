/** The engines, policies and workloads of the sharing experiment, and the figures of one trial. */
import type { Figures } from '../compare.js';

/** `share` is in CPUs. A task holds `taskCpus` for `taskSeconds`. MPI's task is a gang on two agents. */
export const ENGINES = {
  spark: { title: 'Spark', share: 2, taskCpus: 1, taskSeconds: 5 },
  dask: { title: 'Dask', share: 2, taskCpus: 1, taskSeconds: 5 },
  short: { title: 'Short tasks', share: 2, taskCpus: 2, taskSeconds: 1 },
  mpi: { title: 'MPI', share: 4, taskCpus: 4, taskSeconds: 10 },
} as const;
export type Engine = keyof typeof ENGINES;

export const sum = (values: readonly number[]) => values.reduce((total, value) => total + value, 0);
export const TOTAL_CPUS = sum(Object.values(ENGINES).map(({ share }) => share));

/** `quotaFlag` is the flag of `quota set` that gets each engine's share. */
export const ARMS = {
  static: { title: 'Static limits', quotaFlag: '--limit' },
  fair: { title: 'Fair sharing', quotaFlag: undefined },
  lending: { title: 'Guarantees with lending', quotaFlag: '--guarantee' },
} as const;
export type Arm = keyof typeof ARMS;

export interface Submission {
  readonly engine: Engine;
  /** Seconds after the start of the trial. */
  readonly at: number;
  readonly tasks: number;
}

export const WORKLOADS: Readonly<Record<string, readonly Submission[]>> = {
  bursts: [
    { engine: 'spark', at: 0, tasks: 80 },
    { engine: 'dask', at: 100, tasks: 50 },
    { engine: 'short', at: 60, tasks: 40 },
    { engine: 'mpi', at: 40, tasks: 1 },
    { engine: 'mpi', at: 140, tasks: 1 },
  ],
  // Every engine fills its own share for a minute, which leaves nothing to lend.
  control: [
    { engine: 'spark', at: 0, tasks: 24 },
    { engine: 'dask', at: 0, tasks: 24 },
    { engine: 'short', at: 0, tasks: 60 },
    { engine: 'mpi', at: 0, tasks: 6 },
  ],
};

/** The CPUs of each engine's launched tasks, and the machine's load average. */
export interface Sample {
  readonly at: number;
  readonly cpus: Partial<Record<Engine, number>>;
  readonly load: number;
}

export interface Trial {
  readonly submissions: readonly (Submission & { readonly seconds: number })[];
  readonly samples: readonly Sample[];
}

export function durationOf({ submissions }: Trial): number {
  return Math.max(...submissions.map(({ at, seconds }) => at + seconds));
}

export function figuresOf(trial: Trial): Figures {
  const { samples, submissions } = trial;
  const duration = durationOf(trial);
  const allocated = samples.map(
    ({ at, cpus }, i) => sum(Object.values(cpus)) * ((samples[i + 1]?.at ?? duration) - at),
  );
  const useful = submissions.map(({ engine, tasks }) => tasks * ENGINES[engine].taskCpus * ENGINES[engine].taskSeconds);
  const times = submissions.map(({ at, engine, seconds }) => [`${ENGINES[engine].title} from ${at} s, s`, seconds]);
  return {
    ...Object.fromEntries(times),
    'All work, s': duration,
    'Allocated CPUs, %': (100 * sum(allocated)) / (TOTAL_CPUS * duration),
    'Useful slot time, %': (100 * sum(useful)) / (TOTAL_CPUS * duration),
    'Load average': sum(samples.map(({ load }) => load)) / samples.length,
  };
}
