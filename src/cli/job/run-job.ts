/**
 * Implements `job run` and `job retry`: starts a run now and relays its output and exit status. The run continues if
 * the client disconnects, and the job and its history remain.
 */

import { MesoError } from '../../base/error.js';
import { sh } from '../../base/text/shell-word.js';
import type { ChangeResponse, RunRequest } from '../../services/api/changes.js';
import type { Run } from '../../services/api/records/jobs.js';
import { jobIdFromRunId } from '../../services/api/records/run-id.js';
import type { JobReport } from '../../services/api/reports.js';
import { isRunActive, runToRetry } from '../../views/fields/services/job.js';
import { submitDocuments } from '../../views/operations/submit-documents.js';
import { documentOfFlags, printWarnings } from '../app/apply-documents.js';
import { invalidFlagError, unwrapParsedFlag } from '../args/bad-flag.js';
import { InterruptSignalListener } from '../input/interrupts.js';
import { parseEnvironment } from '../launch/request/task-request.js';
import {
  type ServicesSession,
  type ServicesSessionFlags,
  send,
  withServicesSession,
} from '../services/services-session.js';
import { ServicesWatch } from '../services/services-watch.js';
import { type BatchFlags, parseBatchFlags, type RunConditionFlags, resolveRunConditions } from './batch-request.js';
import { jobRunToJson } from './job-json.js';
import { findRun, parseJobName } from './job-name.js';
import { type JobInput, jobRunArgs, newJobDocument, withJobFlags } from './job-request.js';
import { MAX_RELAYED_RANKS, type RunOutputOptions, RunWatch } from './run-watch.js';
import { fetchJobOf } from './show-job.js';

export interface JobRunFlags extends ServicesSessionFlags, RunOutputOptions {
  readonly detach: boolean;
  readonly json: boolean;
}

const ENV_ONLY = 'cannot change an existing job: use job schedule or app deploy';

/** Runs the job and returns the exit status. `given` has the names of the task flags that the user set. */
export function runJob(
  name: string,
  input: JobInput,
  given: readonly string[],
  flags: JobRunFlags & BatchFlags & RunConditionFlags,
): Promise<number> {
  const id = parseJobName(name);
  const settings = parseBatchFlags(flags);
  return withServicesSession(flags, async (session) => {
    const { services } = session;
    const known = await send(session, (signal) => services.job(id, signal));
    const others = given.filter((flag) => flag !== 'env' && flag !== 'env-file');
    if (known !== undefined && others.length > 0) throw new MesoError('BAD_INPUT', `--${others[0]}: ${ENV_ONLY}`);
    if (known === undefined && input.words.length === 0 && input.image === undefined)
      throw new MesoError('NOT_FOUND', `job "${id}" not found`, {
        suggestions: [sh`mesoctl job run ${id} -- COMMAND`, 'mesoctl job list'],
      });
    if (flags['max-failures'] !== undefined && (flags.array ?? known?.spec.run.array) === undefined)
      throw invalidFlagError('--max-failures', 'applies only to an array: add --array');
    const after = await resolveRunConditions(flags, session);
    const submit = (request: RunRequest) =>
      send(session, (signal) => services.native.submitRun({ ...request, after, ...attachmentOf(flags) }, signal));
    return followNewRun(session, flags, async () => {
      const args = input.words.length === 0 ? undefined : jobRunArgs(input.words);
      if (known !== undefined) return submit({ job: id, args, env: envOf(input), ...settings });
      const job = documentOfFlags({ ...withJobFlags(newJobDocument(id), input, process.env), ...settings });
      const response = await submitDocuments([job], ([document]) => submit({ document }));
      printWarnings(response, session);
      return response;
    });
  });
}

/** Retries `target`, which is JOB/RUN, or JOB for its last run. Returns the exit status. */
export function retryJob(target: string, flags: JobRunFlags): Promise<number> {
  return withServicesSession(flags, async (session) => {
    const { report, run } = await fetchJobOf(target, session);
    const { id: name } = run === undefined ? lastFailed(report) : findRun(report, run);
    const retry = { kind: 'run', name, action: 'retry', ...attachmentOf(flags) } as const;
    return followNewRun(session, flags, () => send(session, (signal) => session.services.native.act(retry, signal)));
  });
}

function attachmentOf({ detach }: JobRunFlags) {
  return { attached: !detach, attached_ranks: MAX_RELAYED_RANKS };
}

function lastFailed(report: JobReport): Run {
  const run = runToRetry(report);
  if (run !== undefined) return run;
  const { id } = report.spec;
  if (report.runs.some(isRunActive))
    throw new MesoError('REFUSED', `${id} still has an active run`, {
      suggestions: [sh`mesoctl job logs -f ${id}`, sh`mesoctl job stop ${id}`],
    });
  const why = report.runs.length === 0 ? `${id} has not run yet` : `the last run of ${id} has not failed`;
  throw new MesoError('REFUSED', `${why}: there is nothing to retry`, { suggestions: [sh`mesoctl job run ${id}`] });
}

/** Starts a run and follows it unless `--detach` is set. Returns the exit status. */
export async function followNewRun(
  session: ServicesSession,
  flags: JobRunFlags,
  start: () => Promise<Pick<ChangeResponse, 'name'>>,
): Promise<number> {
  const interrupts = new InterruptSignalListener(1);
  let watch: ServicesWatch | undefined;
  try {
    watch = flags.detach ? undefined : await watchRuns(session, interrupts.stage(0));
    const run = await fetchRun((await start()).name, session);
    if (watch !== undefined) return await new RunWatch(run, session, watch, interrupts, flags).follow(flags);
    if (run.state === 'skipped') session.console.printMessage(`mesoctl: ${run.jobId} was skipped: ${run.message}`);
    await session.console.print(`${flags.json ? JSON.stringify(jobRunToJson(run)) : run.id}\n`);
    return 0;
  } finally {
    watch?.close();
    interrupts.close();
  }
}

async function fetchRun(id: string, session: ServicesSession): Promise<Run> {
  const jobId = jobIdFromRunId(id);
  const report = await send(session, (signal) => session.services.jobWithRun({ id, jobId }, signal));
  const run = report?.runs.find((one) => one.id === id);
  if (run === undefined) throw new MesoError('NOT_FOUND', `the run ${id} was accepted, but has been deleted since`);
  return run;
}

function envOf({ env }: JobInput): Readonly<Record<string, string>> {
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
