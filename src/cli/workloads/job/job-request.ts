/** Applies the flags of `job run` and `job schedule` to the document of a job. */

import { resolve } from 'node:path';
import { invalidFlagError } from '../../../base/flags/bad-flag.js';
import { durationSecondsSchema } from '../../../services/formats/marathon/file-schemas.js';
import type { JobDocument } from '../../../services/formats/native/document-schema.js';
import { DURATION } from '../../../services/formats/native/units.js';
import type { Run } from '../../../services/records/jobs.js';
import { ROOT_USER } from '../../../services/spec/images/image-semantics.js';
import { ENV_FILE_VARIABLE, SUBMIT_DIR_VARIABLE } from '../../../services/spec/job-spec.js';
import { commandOfRun } from '../../../services/spec/run-command.js';
import { labelOfJob } from '../../../wire/job-label.js';
import { DEFAULT_CPUS, DEFAULT_MEM } from '../../shared/args/task-resources.js';
import { applyTaskFlags } from '../app/container-request.js';
import { setForeignSetting } from '../app/foreign-settings.js';
import { parseTaskRequest, type TaskRequestInput } from '../launch/request/task-request.js';
import { parseVolumeName } from '../launch/request/task-volume.js';

export interface JobInput extends TaskRequestInput {
  /** Number of retries after a failure. */
  readonly retries?: number | undefined;
  readonly scope?: string | undefined;
  readonly output?: string | undefined;
  readonly error?: string | undefined;
  /** The label of an unnamed job. */
  readonly label?: string | undefined;
  /** True if the run gets the caller's environment. False removes an exported one from the job. */
  readonly exports?: boolean | undefined;
  /** True if the run starts in its sandbox, whatever directory it would otherwise get. */
  readonly sandbox?: boolean | undefined;
}

/** Returns a new job document with the default CPU and memory. */
export function newJobDocument(name: string): JobDocument {
  return { kind: 'job', name, cpus: Number(DEFAULT_CPUS), mem: `${DEFAULT_MEM}M` };
}

/** Returns a copy of `before` with the flags applied. Throws BAD_INPUT that names the flag. */
export function withJobFlags(before: JobDocument, input: JobInput, env: NodeJS.ProcessEnv): JobDocument {
  const { killAfter, retries, runtime, scope, volumes = [], words } = input;
  validateFlags(before, input);
  const timeout = durationSecondsSchema.optional().safeParse(killAfter);
  if (!timeout.success) throw invalidFlagError('--kill-after', timeout.error.issues[0]?.message ?? 'is invalid');
  // Validation falls back on the stored image and command, because flags such as --entrypoint require an image.
  const image = input.image ?? (typeof before.image === 'object' ? before.image.name : before.image);
  const command = words.length > 0 ? words : (before.args ?? (before.cmd === undefined ? [] : [before.cmd]));
  const request = parseTaskRequest(
    { ...input, name: 'job', image, words: command, volumes: [], killAfter: undefined },
    { userName: '', env },
  );
  const job = structuredClone(before);
  if (input.exports === false) delete job.env?.[ENV_FILE_VARIABLE];
  if (retries !== undefined) job.retries = retries;
  if (timeout.data !== undefined) job.timeout = DURATION.format(timeout.data);
  if (input.image !== undefined && (runtime !== undefined || job.metronome !== undefined)) {
    const run = { ...(job.metronome?.run as object), docker: runtime && {} };
    job.metronome = { ...job.metronome, run };
  }
  if (volumes.length > 0) {
    job.volumes = undefined;
    setForeignSetting(job, 'volumes', undefined);
  }
  // A job that had no scope moves to the default network of its new scope.
  if (scope && job.scope === undefined) {
    job.network = undefined;
    setForeignSetting(job, 'networks', undefined);
  }
  for (const key of ['output', 'error'] as const) if (input[key] !== undefined) job[key] = input[key] || undefined;
  const { workdir } = input;
  if (image === undefined && workdir !== undefined) job.workdir = workdir ? resolve(workdir) : undefined;
  applyTaskFlags(job, image === undefined ? { ...input, workdir: undefined } : input, request);
  return job;
}

/**
 * Returns the job set to start in the current directory. A job with an image or with sandbox files still starts in its
 * sandbox, because its command may refer to those files by relative paths.
 */
export function inCurrentDirectory(job: JobDocument): JobDocument {
  const { [SUBMIT_DIR_VARIABLE]: _, ...env } = job.env ?? {};
  const paths = Object.keys({ ...job.files, ...job.volumes });
  const staysInSandbox = (job.image ?? job.fetch) !== undefined || paths.some((path) => !path.startsWith('/'));
  return { ...job, env: staysInSandbox ? env : { ...env, [SUBMIT_DIR_VARIABLE]: process.cwd() } };
}

export function inSandbox(job: JobDocument): JobDocument {
  const { [SUBMIT_DIR_VARIABLE]: _, ...env } = job.env ?? {};
  return { ...job, env, workdir: undefined };
}

/** Returns the job set to load the variables that `--export` has saved in `file`, if there is one. */
export function withEnvironmentFile<Job extends Pick<JobDocument, 'env'>>(job: Job, file: string | undefined): Job {
  return file === undefined ? job : { ...job, env: { ...job.env, [ENV_FILE_VARIABLE]: file } };
}

function validateFlags(before: JobDocument, input: JobInput): void {
  const { host_user = ROOT_USER } = before;
  if (input.exports && (input.image ?? before.image) !== undefined)
    throw invalidFlagError('--export', 'cannot be used with an image: use --env');
  const { dockerParams = [], hostUser = host_user, image, mustPull, networks, runtime, scope, volumes } = input;
  if (volumes?.some((text) => parseVolumeName(text) !== undefined))
    throw invalidFlagError(
      '--volume',
      'a job cannot have a persistent volume: mount an absolute path of the agent instead',
    );
  if (image === undefined && (runtime !== undefined || mustPull === true))
    throw invalidFlagError(runtime === undefined ? '--pull' : '--runtime', 'requires --image');
  if (input.stopSignal !== undefined && (image ?? before.image) === undefined)
    throw invalidFlagError(
      '--stop-signal',
      'applies only to an image. Without one, every process gets SIGTERM: handle that signal and set --grace, or send another with "mesoctl job signal"',
    );
  if (runtime === 'lxc')
    throw invalidFlagError('--runtime', 'jobs do not support LXC system containers: use task launch');
  if (runtime === 'docker' && hostUser !== ROOT_USER)
    throw invalidFlagError(
      '--runtime',
      'Docker Engine requires the host user root: set --host-user root, or omit --runtime',
    );
  if (runtime === undefined && dockerParams.length > 0)
    throw invalidFlagError('--docker-param', 'requires a container of type DOCKER in a job: add --runtime docker');
  if (scope && networks?.includes('host'))
    throw invalidFlagError('--scope', 'requires the bridge network: remove --network host');
}

/** Returns the arguments for one run of an existing job. A single word with whitespace runs under `/bin/sh`. */
export function jobRunArgs(words: readonly string[]): string[] {
  const [first = ''] = words;
  return words.length === 1 && /\s/.test(first) ? ['/bin/sh', '-c', first] : [...words];
}

/** Wraps the words of a command, so that it starts in the run's directory, with its home and exported variables. */
export function inContextOfRun(words: readonly string[], { spec }: Run): readonly string[] {
  const command = { args: jobRunArgs(words), cmd: undefined, error: undefined, output: undefined };
  return commandOfRun({ ...spec.run, ...command }, labelOfJob(spec)).args ?? words;
}
