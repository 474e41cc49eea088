/**
 * Implements `job run`: starts a run now and relays its output and exit status. Unless it has
 * a lease, the run continues if the client disconnects.
 */

import { MesoError } from '../../../base/error.js';
import { invalidFlagError, unwrapParsedFlag } from '../../../base/flags/bad-flag.js';
import { workloadName } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import type { ChangeResponse, RunRequest } from '../../../services/api/changes.js';
import { canNeverStart, describeWaitReason } from '../../../services/api/messages/queue-messages.js';
import type { RunReport } from '../../../services/api/reports.js';
import type { JobDocument } from '../../../services/formats/native/document-schema.js';
import { LEASE } from '../../../services/formats/native/units.js';
import { jobIdFromRunId } from '../../../services/records/run-id.js';
import { ENV_FILE_VARIABLE, SUBMIT_DIR_VARIABLE } from '../../../services/spec/job-spec.js';
import { projectNameOf, serviceNameOf } from '../../../services/spec/project-spec.js';
import { submitDocuments } from '../../../views/operations/submit-documents.js';
import { isJobLabel, JOB_LABEL_KEY, JOB_LABEL_RULE } from '../../../wire/job-label.js';
import { parseTimeExpression } from '../../shared/args/parse-time.js';
import { DEFAULT_CPUS, DEFAULT_MEM } from '../../shared/args/task-resources.js';
import { attemptEach } from '../../shared/errors/join-failures.js';
import { InterruptSignalListener } from '../../shared/input/interrupts.js';
import {
  type ServicesSession,
  type ServicesSessionFlags,
  send,
  withServicesSession,
} from '../../shared/sessions/services-session.js';
import { ServicesWatch } from '../../shared/sessions/services-watch.js';
import { documentOfFlags, printWarnings } from '../app/apply-documents.js';
import { resolveMachineNames } from '../launch/request/machine-names.js';
import { parseEnvironment } from '../launch/request/task-request.js';
import { getTerminalEnvVars } from '../task/local-terminal.js';
import { type RunConditionFlags, resolveRunConditions } from './after-flags.js';
import { type BatchFlags, parseBatchFlags } from './batch-request.js';
import { submitWithEnvironment } from './exported-environment.js';
import { describeIgnoredInput } from './ignored-input.js';
import { jobRunToJson } from './job-json.js';
import { parseJobName } from './job-name.js';
import {
  inCurrentDirectory,
  inSandbox,
  type JobInput,
  jobRunArgs,
  newJobDocument,
  withEnvironmentFile,
  withJobFlags,
} from './job-request.js';
import { requireFeature } from './require-feature.js';
import { findJobsToRun } from './resolve-job.js';
import { MAX_RELAYED_RANKS, type RunOutputOptions, RunWatch } from './run-watch.js';
import {
  checkInheritance,
  describeDirectoryChange,
  describeStuckRuns,
  describeZeroTimeLimit,
  findSbatchHabits,
} from './submission-checks.js';

export interface JobRunFlags extends ServicesSessionFlags, RunOutputOptions {
  readonly detach: boolean;
  readonly json: boolean;
  readonly lease?: string | undefined;
  readonly suspend?: boolean | undefined;
  readonly 'start-at'?: string | undefined;
}

/** Runs the job, or a temporary one if `name` is undefined. Returns the exit status. `given` has the names of the task flags that the user set. */
export function runJob(
  name: string | undefined,
  input: JobInput,
  given: readonly string[],
  flags: JobRunFlags & BatchFlags & RunConditionFlags,
): Promise<number> {
  // Slurm's `-t 30` would otherwise create a job named 30 without a time limit.
  if (flags.tty && !flags.interactive && /^\d[\d:-]*$/.test(name ?? ''))
    throw invalidFlagError(
      '-t',
      `allocates a terminal. Use --kill-after for a time limit, or -it for a job named ${name}`,
    );
  validateNames(name, input.label);
  const settings = parseBatchFlags(flags);
  const hasCommand = input.words.length > 0 || input.image !== undefined;
  if (name === undefined && !hasCommand)
    throw new MesoError('BAD_INPUT', 'nothing to run: specify a job, or a command after --', {
      suggestions: ['mesoctl job run -- COMMAND', 'mesoctl job list'],
    });
  const tie = tieToCommand(flags);
  const start_at = parseStartTime(flags['start-at']);
  const env = { ...(flags.tty && getTerminalEnvVars()), ...envOf(input) };
  return withServicesSession(flags, async (session) => {
    const { native } = session.services;
    if (tie.lease !== undefined) await requireFeature('leases', '--lease', session);
    if (start_at !== undefined) await requireFeature('start-times', '--start-at', session);
    if (flags.suspend) await requireFeature('run-changes', '--suspend', session);
    if (input.label !== undefined || input.exports) await requireFeature('submissions', '--name or --export', session);
    const named = name === undefined ? [] : await findJobsToRun(name, session);
    const [report] = named;
    const id = name === undefined ? undefined : (report?.spec.id ?? parseJobName(name));
    const resource = id === undefined ? undefined : await send(session, (signal) => native.job({ name: id }, signal));
    const stored = resource?.definition as JobDocument | undefined;
    if (id !== undefined && stored === undefined && input.image === undefined) await warnOfService(id, session);
    if (id !== undefined && stored === undefined && !hasCommand)
      throw new MesoError('NOT_FOUND', `job "${name}" not found`, {
        suggestions: [sh`mesoctl job run ${workloadName(id)} -- COMMAND`, 'mesoctl job list'],
      });
    if (flags['max-failures'] !== undefined && (flags.array ?? stored?.array) === undefined)
      throw invalidFlagError('--max-failures', 'applies only to an array: add --array');
    const hasImage = (input.image ?? stored?.image) !== undefined;
    if (input.sandbox && hasImage) throw invalidFlagError('--sandbox', 'cannot be used with an image: use --workdir');
    const inherited = hasCommand && report && stored && checkInheritance(report, stored, input, settings);
    if (inherited) session.console.printMessage(`mesoctl: ${inherited}`);
    const variables = { ...stored?.env, ...env };
    const hasPath = input.exports === true || 'PATH' in variables || ENV_FILE_VARIABLE in variables;
    for (const warning of hasCommand ? await findSbatchHabits(input.words, hasImage || hasPath) : [])
      session.console.printMessage(`mesoctl: warning: ${warning}`);
    const { array, nodes } = { ...stored, ...settings };
    const ignoredInput = flags.interactive ? undefined : await describeIgnoredInput((array ?? nodes) !== undefined);
    if (ignoredInput !== undefined) session.console.printMessage(`mesoctl: warning: ${ignoredInput}`);
    for (const warning of [...describeStuckRuns(named), ...describeZeroTimeLimit(input)])
      session.console.printMessage(`mesoctl: warning: ${warning}`);
    const after = await resolveRunConditions(flags, session);
    const common = { after, start_at, paused: flags.suspend || undefined, ...tie, ...attachmentOf(flags) };
    const submit = (request: RunRequest) =>
      send(session, (signal) => native.submitRun({ ...request, ...common }, signal));
    const start = async (envFile?: string) => {
      const args = input.words.length === 0 ? undefined : jobRunArgs(input.words);
      // Without a full document, a run request can override the job's `env` and `args` but no other task setting. A job
      // with output files needs the document even if only its command changes, because with an image, output files
      // require `cmd` instead of `args`.
      const needsDocument =
        envFile !== undefined ||
        input.sandbox ||
        given.some((flag) => flag !== 'env' && flag !== 'env-file') ||
        (args && (stored?.output ?? stored?.error));
      // A job that has since been deployed or scheduled keeps its directory.
      const followsCaller = report?.submission !== undefined && stored?.env?.[SUBMIT_DIR_VARIABLE];
      const directory = followsCaller ? { [SUBMIT_DIR_VARIABLE]: process.cwd() } : {};
      if (stored !== undefined && !needsDocument) {
        const response = await submit({ job: id, args, env: { ...directory, ...env }, ...settings });
        const move = followsCaller && !(SUBMIT_DIR_VARIABLE in env) && describeDirectoryChange(stored, process.cwd());
        if (move) session.console.printMessage(`mesoctl: warning: ${move}`);
        return response;
      }
      const where = await resolveMachineNames(input.where, session.cluster.client);
      const job = {
        ...withEnvironmentFile(buildDocument(id, stored, { ...input, where }, session), envFile),
        ...settings,
      };
      if (input.label !== undefined) job.labels = { [JOB_LABEL_KEY]: input.label };
      const overrides = { keep_job: stored && true, env: flags.tty ? env : undefined };
      const response = await submitDocuments([documentOfFlags(job)], ([document]) =>
        // Another client may have created the job since it was read, and a run must not replace it.
        submit({ document, ...overrides, if_version: stored ? undefined : null }).catch((error: unknown) => {
          if (stored || !(error instanceof MesoError) || error.details.reason !== 'exists') throw error;
          return submit({ document, ...overrides, keep_job: true });
        }),
      );
      printWarnings(response, session);
      return response;
    };
    return followNewRun(session, flags, () => (input.exports ? submitWithEnvironment(session, start) : start()));
  });
}

/** Returns the time in ISO 8601. Throws BAD_INPUT, also for a time in the past, which is probably a mistyped date. */
function parseStartTime(text: string | undefined): string | undefined {
  if (text === undefined) return undefined;
  const now = Date.now();
  const at = unwrapParsedFlag('--start-at', parseTimeExpression(text, now));
  if (at < now) throw invalidFlagError('--start-at', `"${text}" is in the past: give a later time, or omit the flag`);
  return new Date(at).toISOString();
}

/** Points to `project run` if the new job would have the name of a project's app. */
async function warnOfService(id: string, session: ServicesSession): Promise<void> {
  const [name, service] = [projectNameOf(id), serviceNameOf(id)];
  if (name === undefined) return;
  const project = await send(session, (signal) => session.services.native.project({ name }, signal)).catch(
    () => undefined,
  );
  if (project?.services.some((one) => one.name === service))
    session.console.printMessage(
      `mesoctl: warning: ${name}/${service} is an app, and a job of that name gets none of its settings. To run a command with them: ${sh`mesoctl project run ${name} ${service} -- COMMAND`}`,
    );
}

/** Throws BAD_INPUT. A `name` that may be a label is validated as a job's name only after the lookup. */
function validateNames(name: string | undefined, label: string | undefined): void {
  if (name !== undefined && label !== undefined)
    throw invalidFlagError('--name', `labels an unnamed job: omit it, or the job "${name}"`);
  if (label !== undefined && !isJobLabel(label)) throw invalidFlagError('--name', JOB_LABEL_RULE);
  if (name !== undefined && !isJobLabel(name)) parseJobName(name);
}

function buildDocument(
  id: string | undefined,
  stored: JobDocument | undefined,
  input: JobInput,
  { console }: ServicesSession,
) {
  const job = withJobFlags(stored ?? newJobDocument(id ?? ''), input, process.env);
  if (stored === undefined && (input.gpus ?? 0) > 0 && (input.cpus ?? input.mem) === undefined)
    console.printMessage(
      `mesoctl: warning: each task gets only ${DEFAULT_CPUS} CPUs and ${DEFAULT_MEM} MB in addition to its GPUs. Set --cpus and --mem`,
    );
  // A named job starts in its sandbox by default, because scripts written for earlier releases rely on that.
  const startsHere = id === undefined || input.output || input.error || stored?.env?.[SUBMIT_DIR_VARIABLE];
  const placed = input.sandbox ? inSandbox(job) : startsHere ? inCurrentDirectory(job) : job;
  return { ...placed, name: job.name || undefined };
}

/** Returns the keys that make a run stop when this command exits. */
export function tieToCommand({
  detach,
  interactive,
  lease,
  tty,
}: JobRunFlags): Pick<RunRequest, 'interactive' | 'lease'> {
  if (lease !== undefined) unwrapParsedFlag('--lease', LEASE.parse(lease));
  const flag = interactive || tty ? '-i or -t' : lease && '--lease';
  if (detach && flag)
    throw invalidFlagError('--detach', `cannot be used with ${flag}, whose run stops when this command exits`);
  return { lease, ...((interactive || tty) && { interactive: tty ? 'terminal' : 'stdin' }) };
}

export function attachmentOf({ detach, tty }: JobRunFlags) {
  // `attached` makes the task wait for a log reader. It is false with `--detach`, and with `--tty` on a terminal, which
  // receives the output directly.
  return { attached: !detach && !(tty && process.stdout.isTTY), attached_ranks: MAX_RELAYED_RANKS };
}

/**
 * Starts a run with each of `starts`, and follows the runs in turn unless `--detach` is set. Returns the first exit status
 * that is not 0. A start that resolves to undefined has started no run.
 */
export async function followNewRun(
  session: ServicesSession,
  flags: JobRunFlags,
  ...starts: readonly (() => Promise<Pick<ChangeResponse, 'name'> | undefined>)[]
): Promise<number> {
  const interrupts = new InterruptSignalListener(1);
  let watch: ServicesWatch | undefined;
  try {
    watch = flags.detach ? undefined : await watchRuns(session, interrupts.stage(0));
    const submissions: Promise<RunReport | undefined>[] = [];
    for (const start of starts) {
      submissions.push(start().then((started) => started && fetchRun(started.name, session)));
      // A failure is reported below, so that the runs that did start are still printed or followed.
      await Promise.allSettled(submissions.slice(-1));
    }
    const statuses: number[] = [];
    await attemptEach(submissions, async (submission) => {
      const run = await submission;
      if (run === undefined) return;
      if (watch === undefined) await printNewRun(run, flags, session);
      else statuses.push(await new RunWatch(run, session, watch, interrupts, flags).follow(flags));
    });
    return statuses.find((status) => status !== 0) ?? 0;
  } finally {
    watch?.close();
    interrupts.close();
  }
}

async function printNewRun(run: RunReport, { json }: JobRunFlags, { console }: ServicesSession): Promise<void> {
  const job = workloadName(run.jobId);
  if (run.state === 'skipped') console.printMessage(`mesoctl: ${job} was skipped: ${run.message}`);
  if (run.queued !== undefined && canNeverStart(run.queued))
    console.printMessage(`mesoctl: warning: ${job} ${describeWaitReason(run.queued)}. It stays queued`);
  await console.print(`${json ? JSON.stringify(jobRunToJson(run)) : run.id}\n`);
}

async function fetchRun(id: string, session: ServicesSession): Promise<RunReport> {
  const jobId = jobIdFromRunId(id);
  const report = await send(session, (signal) => session.services.jobWithRun({ id, jobId }, signal));
  const run = report?.runs.find((one) => one.id === id);
  if (run === undefined) throw new MesoError('NOT_FOUND', `the run ${id} was accepted, but has been deleted since`);
  return run;
}

export function envOf({ env }: Pick<JobInput, 'env'>): Readonly<Record<string, string>> {
  const given = unwrapParsedFlag('--env', parseEnvironment(env, process.env));
  return Object.fromEntries((given?.variables ?? []).map(({ name, value = '' }) => [name, value]));
}

/** Opens a watch whose subjects are run IDs. */
export function watchRuns({ services }: ServicesSession, signal: AbortSignal): Promise<ServicesWatch> {
  return ServicesWatch.open({
    services,
    signal,
    subjectOf: ({ body }) => (typeof body.runId === 'string' ? body.runId : undefined),
  });
}
