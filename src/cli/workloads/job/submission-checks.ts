/** Tells the user of `job run` where a command would not run in the context that they expect. */

import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import { text } from 'node:stream/consumers';
import { MesoError } from '../../../base/error.js';
import { workloadName } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { canNeverStart, describeWaitReason } from '../../../services/api/messages/queue-messages.js';
import type { JobReport } from '../../../services/api/reports.js';
import { durationSecondsSchema } from '../../../services/formats/marathon/file-schemas.js';
import type { JobDocument } from '../../../services/formats/native/document-schema.js';
import { ENV_FILE_VARIABLE, SUBMIT_DIR_VARIABLE } from '../../../services/spec/job-spec.js';
import { JOB_LABEL_KEY, labelOfJob } from '../../../wire/job-label.js';
import { type JobInput, newJobDocument, withJobFlags } from './job-request.js';

/** The keys that identify a job or usually come from the account, and the command, which the run replaces. */
const IGNORED_KEYS = ['kind', 'name', 'labels', 'cmd', 'args', 'role', 'user', 'host_user', 'network', 'metronome'];
/** The keys that decide which code a command runs, and where its results go. */
const PERSONAL_KEYS = ['workdir', 'output', 'error', 'env', 'files'];
const FLAG_OF_KEY: Readonly<Record<string, string>> = {
  fetch: 'uri',
  files: 'config-file',
  timeout: 'kill-after',
  volumes: 'volume',
  wait: 'max-wait',
};
/** sbatch reads its options only from the top of a script. */
const SCRIPT_HEAD_BYTES = 16_384;

/**
 * Returns a message about the settings that a run with its own command inherits from an earlier submission, if there
 * are any. `settings` has the keys that other flags set. Throws NOT_ALLOWED if they include another account's personal settings.
 */
export function checkInheritance(
  { isOwnSubmission, spec, submission }: JobReport,
  stored: JobDocument,
  input: JobInput,
  settings: Partial<JobDocument>,
): string | undefined {
  if (submission === undefined) return undefined;
  const inherited = findInherited(stored, input, settings);
  const personal = [...inherited].flatMap(([key, flag]) => (PERSONAL_KEYS.includes(key) ? flag : []));
  const [name, label] = [workloadName(spec.id), labelOfJob(spec) ?? spec.id];
  if (isOwnSubmission !== true && personal.length > 0)
    throw new MesoError(
      'NOT_ALLOWED',
      `the name ${name} is taken by a job of ${submission.account ?? 'another user'}, and your command would inherit its ${personal.join(', ')}. Use --name for a run of your own`,
      { suggestions: [sh`mesoctl job run --name ${label} -- COMMAND`] },
    );
  if (inherited.size === 0) return undefined;
  return `this run inherits ${[...inherited.values()].join(', ')} from the job ${name}. A run with --name ${label} inherits nothing`;
}

/** Returns the flags that would override the inherited settings, by their keys. */
function findInherited(
  stored: JobDocument,
  input: JobInput,
  settings: Partial<JobDocument>,
): ReadonlyMap<string, string> {
  // Some flags are valid only with an image.
  const { host_user, image } = stored;
  const given = { ...withJobFlags({ kind: 'job', name: '', host_user, image }, input, process.env), ...settings };
  const own: Record<string, unknown> = {
    ...given,
    // An empty value of these flags removes the setting.
    ...{ error: input.error, image: input.image, output: input.output, workdir: input.sandbox ?? input.workdir },
    env: { ...given.env, [SUBMIT_DIR_VARIABLE]: '', ...(input.exports && { [ENV_FILE_VARIABLE]: '' }) },
  };
  const defaults: Record<string, unknown> = { ...newJobDocument('') };
  const inherited = new Map<string, string>();
  for (const [key, value] of Object.entries(stored)) {
    const flag = `--${FLAG_OF_KEY[key] ?? key.replaceAll('_', '-')}`;
    if (key === 'env' || key === 'files') {
      const names = Object.keys(value as object).filter((name) => !Object.hasOwn(own[key] ?? {}, name));
      if (names.length > 0) inherited.set(key, `${flag} ${names.join(' ')}`);
    } else if (!IGNORED_KEYS.includes(key) && own[key] === undefined && value !== defaults[key])
      inherited.set(key, flag);
  }
  return inherited;
}

/**
 * Returns a warning if a rerun from `directory` leaves the one in which 0.3.0 would have run it. That release had no
 * labels, and a job's `workdir` or image takes precedence in both.
 */
export function describeDirectoryChange(stored: JobDocument, directory: string): string | undefined {
  const first = stored.env?.[SUBMIT_DIR_VARIABLE];
  if (typeof first !== 'string' || first === directory) return undefined;
  if ((stored.workdir ?? stored.image ?? stored.labels?.[JOB_LABEL_KEY]) !== undefined) return undefined;
  return `this run starts in the current directory, whereas version 0.3.0 used the one from which the job was submitted. If the agents cannot enter that directory, add --sandbox. Otherwise add ${sh`--workdir ${first}`}`;
}

/** Returns a warning for each of the jobs whose newest run can never start, because a corrected run does not replace it. */
export function describeStuckRuns(jobs: readonly JobReport[]): readonly string[] {
  return jobs.flatMap(({ runs: [run] }) =>
    run?.queued !== undefined && canNeverStart(run.queued)
      ? `the earlier run ${run.id} stays queued: it ${describeWaitReason(run.queued)}. To remove it: ${sh`mesoctl job stop ${run.id}`}`
      : [],
  );
}

/** Returns a warning about a time limit of zero, which means no limit in Slurm. */
export function describeZeroTimeLimit({ killAfter }: JobInput): readonly string[] {
  return killAfter !== undefined && durationSecondsSchema.safeParse(killAfter).data === 0
    ? ['--kill-after 0 kills a run as soon as it starts. For no time limit, omit the flag']
    : [];
}

/** Returns warnings about a command that relies on sbatch's behaviour. `hasOwnPath` is false if it gets the default PATH. */
export async function findSbatchHabits(words: readonly string[], hasOwnPath: boolean): Promise<readonly string[]> {
  const warnings: string[] = [];
  // The script is the command itself, or the first argument of a shell.
  for (const path of words.join(' ').trim().split(/\s+/, 2))
    if (/^#SBATCH\s/m.test(await readHead(path)))
      warnings.push(`the #SBATCH lines of ${path} are ignored. Pass them as flags, such as --gpus and --kill-after`);
  const { CONDA_DEFAULT_ENV, CONDA_PREFIX, VIRTUAL_ENV } = process.env;
  // Conda activates its base environment in every shell.
  const active = VIRTUAL_ENV || (CONDA_DEFAULT_ENV === 'base' ? undefined : CONDA_PREFIX);
  if (active && !hasOwnPath)
    warnings.push(`the run does not use the active environment ${active}. Add --export, or -e PATH`);
  return warnings;
}

/** Returns the start of a regular file, or '' if there is no such file or it cannot be read. */
async function readHead(path: string): Promise<string> {
  try {
    if (!(await stat(path)).isFile()) return '';
    return await text(createReadStream(path, { end: SCRIPT_HEAD_BYTES }));
  } catch {
    return '';
  }
}
