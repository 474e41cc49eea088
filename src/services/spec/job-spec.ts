/**
 * The stored job definition, with Metronome's field names and all defaults filled in. Durations are in seconds and
 * sizes in MB.
 */

import type { RateLimits } from '../../wire/rate-limits.js';
import type { AccountDefaults } from './account-defaults.js';
import type { AppContainer, AppNetwork, ImageSettings } from './app-spec.js';
import type {
  Constraint,
  FetchUri,
  FileMap,
  ResourceLimits,
  SecretDeclarations,
  SecretReference,
  SharedVolumeMount,
} from './common-spec.js';

export interface JobSpec {
  /** Job id, such as "report" or "team.report". */
  readonly id: string;
  readonly description?: string | undefined;
  readonly labels: Readonly<Record<string, string>>;
  readonly run: RunSpec;
  readonly schedules: readonly Schedule[];
  /** Ids of the parent jobs, whose success starts a run. Never empty, and never set together with a schedule. */
  readonly dependencies?: readonly string[] | undefined;
  /** True if the success of the parents starts no run. */
  readonly suspended?: true | undefined;
}

/** The settings for batch work. Metronome's responses omit them. */
export interface BatchSettings {
  /** The indexes of an array in Slurm's syntax, such as "0-999%50". Excludes `nodes`. */
  readonly array?: string | undefined;
  /** The number of failed indexes at which an array stops. Undefined means no limit. */
  readonly maxFailures?: number | undefined;
  /** The size of a gang, which has one task on each of that many agents. */
  readonly nodes?: number | undefined;
  /** Scheduling priority from 1 to 100. `priorityOf` supplies the default. */
  readonly priority?: number | undefined;
  readonly preemptible?: boolean | undefined;
  /** How often a run, or each index of an array, returns to the queue at its time limit instead of timing out. */
  readonly requeue?: number | undefined;
}

/** The settings that a single run may override. An absent key keeps the job's value. */
export type RunSettings = BatchSettings &
  Partial<Pick<RunSpec, 'interactive' | 'startAt'>> & {
    readonly maxLaunchDelaySeconds?: number;
    /** Constraints that apply in addition to the job's, which may have changed by the time of a retry. */
    readonly addedConstraints?: RunSpec['constraints'];
  };

export function withRunSettings(run: RunSpec, { addedConstraints, ...settings }: RunSettings = {}): RunSpec {
  return { ...run, ...settings, ...(addedConstraints && { constraints: [...run.constraints, ...addedConstraints] }) };
}

export interface RunSpec extends ImageSettings, BatchSettings {
  readonly cmd?: string | undefined;
  readonly args?: readonly string[] | undefined;
  /** The working directory of a job without an image. Metronome's responses omit this key and the next two. */
  readonly workdir?: string | undefined;
  /** File name pattern for stdout (run-command.ts). Stderr goes to the same file unless `error` is set. */
  readonly output?: string | undefined;
  readonly error?: string | undefined;
  /**
   * Whether the client attaches its stdin or a terminal to the task. Set only on a run, never on a job. The run is
   * stopped unless the client keeps renewing its lease.
   */
  readonly interactive?: 'stdin' | 'terminal' | undefined;
  /** The earliest start, in Unix ms. Set only on a run, never on a job. */
  readonly startAt?: number | undefined;
  readonly cpus: number;
  readonly mem: number;
  readonly disk: number;
  readonly gpus: number;
  /** Limits above `cpus` and `mem`. Metronome's responses omit them. */
  readonly resourceLimits?: ResourceLimits | undefined;
  /** The network and disk limits of each task or pod. Never empty. */
  readonly rateLimits?: RateLimits | undefined;
  readonly env: Readonly<Record<string, string | SecretReference>>;
  readonly secrets: SecretDeclarations;
  readonly files?: FileMap | undefined;
  /** The secret with the image's registry credentials, named as in `files`. Metronome's responses omit it. */
  readonly pullSecret?: string | undefined;
  readonly fetch: readonly FetchUri[];
  readonly container?: AppContainer | undefined;
  /** Mounts of the project's shared volumes. Never empty. Metronome's responses omit it. */
  readonly sharedVolumes?: readonly SharedVolumeMount[] | undefined;
  readonly networks: readonly AppNetwork[];
  /** The scope whose apps the job reaches by name. Metronome's responses omit it. */
  readonly scope?: string | undefined;
  /** Further scopes of the role whose apps the tasks reach by name. Never empty. */
  readonly reaches?: readonly string[] | undefined;
  readonly constraints: readonly Constraint[];
  readonly user?: string | undefined;
  readonly role: string;
  /** Role and user taken from a bound account's defaults. They also apply to later definitions that omit them. */
  readonly accountDefaults?: AccountDefaults | undefined;
  /** Number of retries after a failure. With 0, the command starts at most once. */
  readonly retries: number;
  /** Time limit for all attempts of a run together. Undefined means no limit. */
  readonly timeoutSeconds?: number | undefined;
  /**
   * Time from the run's creation after which failures are no longer retried. Never kills a task. Metronome calls it
   * `activeDeadlineSeconds`.
   */
  readonly retryDeadlineSeconds?: number | undefined;
  readonly maxLaunchDelaySeconds: number;
  readonly taskKillGracePeriodSeconds?: number | undefined;
}

/** Value of `retries` that represents Metronome's ON_FAILURE policy, which has no retry limit. */
export const UNLIMITED_RETRIES = 1_000_000;

/**
 * Value of `maxLaunchDelaySeconds` that represents no limit (68 years). Earlier releases and Metronome's clients need a
 * number, and some of those clients store it in 32 bits.
 */
export const UNLIMITED_WAIT_SECONDS = 2 ** 31 - 1;

/** The default of `maxLaunchDelaySeconds` in Metronome and in earlier releases. */
export const METRONOME_WAIT_SECONDS = 3600;

/**
 * Environment variable that holds the starting directory of a run with neither `workdir` nor an image. It applies only
 * if the directory exists on the agent.
 */
export const SUBMIT_DIR_VARIABLE = 'MESOCTL_SUBMIT_DIR';

/** Environment variable that holds the path of the file with the submitter's variables (`job run --export`). */
export const ENV_FILE_VARIABLE = 'MESOCTL_EXPORT_FILE';

/** Maximum number of parents of a job, and of conditions of a run. */
export const MAX_PARENTS = 100;

export type CronDialect = 'vixie' | 'metronome';

export interface Schedule {
  readonly id: string;
  readonly cron: string;
  /** Decides how the two day fields combine (schedule/cron-dialect.ts). */
  readonly dialect?: CronDialect | undefined;
  /** A name from the tz database, or a fixed offset such as `GMT+2`. */
  readonly timezone: string;
  /** An ISO 8601 time before which no run is due. Metronome's responses omit it. */
  readonly start?: string | undefined;
  /** Maximum delay between a run's due time and its start. */
  readonly startingDeadlineSeconds: number;
  readonly concurrencyPolicy: 'ALLOW' | 'FORBID' | 'REPLACE';
  readonly enabled: boolean;
}

/** A run condition as a client sends it. Without `runId`, it refers to the job's newest run. */
export type RequestedRunCondition = Omit<RunCondition, 'runId'> & { readonly runId?: string | undefined };

/** A condition on the outcome of another run. Every outcome other than `succeeded` is a failure. */
export interface RunCondition {
  readonly jobId: string;
  readonly runId: string;
  readonly on: 'success' | 'failure' | 'any';
  /** Joins conditions on `failure`: their runs must all end, and one failure suffices. Releases before 0.5.0 ignore it. */
  readonly group?: number | undefined;
}
