/** Implements `job schedule`: creates a scheduled job or changes its schedule, and prints the next three run times. */

import { MesoError } from '../../../base/error.js';
import { invalidFlagError } from '../../../base/flags/bad-flag.js';
import { withoutUndefined } from '../../../base/json-object.js';
import { workloadName } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { retryOnConflict } from '../../../client/conditional-write.js';
import { dueTimeText } from '../../../services/api/messages/due-time.js';
import type { JobDocument, ScheduleKeys } from '../../../services/formats/native/document-schema.js';
import type { Schedule } from '../../../services/spec/job-spec.js';
import { keepsAmbiguousDayFields } from '../../../services/spec/schedule/cron-dialect.js';
import { nextDue, validateSchedule } from '../../../services/spec/schedule/next-due.js';
import { isSuspended, scheduleText } from '../../../views/fields/services/job.js';
import { type ServicesSessionFlags, send, withServicesSession } from '../../shared/sessions/services-session.js';
import { applyDocuments, documentOfFlags, printChanges, printWarnings } from '../app/apply-documents.js';
import { parseDurationFlag } from '../app/container-request.js';
import { resolveMachineNames } from '../launch/request/machine-names.js';
import { rejectJobList } from './after-flags.js';
import { type BatchFlags, parseBatchFlags } from './batch-request.js';
import { submitWithEnvironment } from './exported-environment.js';
import { parseJobName } from './job-name.js';
import { type JobInput, newJobDocument, withEnvironmentFile, withJobFlags } from './job-request.js';
import { requireFeature } from './require-feature.js';
import { fetchJob } from './resolve-job.js';
import { describeZeroTimeLimit } from './submission-checks.js';

export interface JobScheduleFlags extends ServicesSessionFlags, BatchFlags {
  readonly cron?: string | undefined;
  readonly after?: readonly string[] | undefined;
  readonly timezone?: string | undefined;
  readonly overlap?: ScheduleKeys['overlap'];
  readonly 'catch-up'?: string | undefined;
  readonly json: boolean;
}

const TIMES_SHOWN = 3;

export function scheduleJob(name: string, input: JobInput, flags: JobScheduleFlags): Promise<void> {
  const id = parseJobName(name);
  const shown = workloadName(id);
  validateTrigger(flags);
  const { after, cron } = flags;
  for (const parent of after ?? []) rejectJobList('after', parent);
  const settings = parseBatchFlags(flags);
  return withServicesSession(flags, async (session) => {
    const { console, services } = session;
    for (const warning of describeZeroTimeLimit(input)) console.printMessage(`mesoctl: warning: ${warning}`);
    let wasAbsent = false;
    const readAndWrite = async (envFile?: string) => {
      const stored = await send(session, (signal) => services.native.job({ name: id }, signal));
      wasAbsent ||= stored === undefined;
      const known = stored && (await fetchJob(id, session));
      const hasCommand = input.words.length > 0 || input.image !== undefined;
      if (known === undefined && !hasCommand)
        throw new MesoError('NOT_FOUND', `job "${shown}" not found`, {
          suggestions: [sh`mesoctl job schedule ${shown} ${cron ? '--cron' : '--after'} ${cron ?? 'JOB'} -- COMMAND`],
        });
      const before = (stored?.definition as JobDocument | undefined) ?? newJobDocument(id);
      const where = await resolveMachineNames(input.where, session.cluster.client);
      const job = {
        ...withEnvironmentFile(withJobFlags(before, { ...input, where }, process.env), envFile),
        ...settings,
      };
      setTrigger(job, flags, known !== undefined && isSuspended(known));
      const response = await applyDocuments([documentOfFlags(job)], { if_version: stored?.version ?? null }, session);
      return { job: id, known, response };
    };
    // Commands that create the same job all succeed, one after the other. A conflict on an existing job is an error.
    const isRetried = (error: unknown) =>
      wasAbsent && error instanceof MesoError && ['exists', 'version-mismatch'].includes(String(error.details.reason));
    const store = (envFile?: string) =>
      retryOnConflict(session.cluster.timeoutMs, `job ${shown}`, () => readAndWrite(envFile), isRetried);
    if (input.exports) await requireFeature('submissions', '--export', session);
    const { known, response } = await (input.exports ? submitWithEnvironment(session, store) : store());
    printWarnings(response, session);
    printChanges(response.changes, session, { showsSummary: false });
    const report = await fetchJob(id, session);
    const replaced = after === undefined ? known?.spec.dependencies : known?.spec.schedules;
    if (known !== undefined && replaced?.length)
      console.printMessage(`Removed the previous trigger of ${shown}: ${scheduleText(known.spec)}.`);
    if (after !== undefined) console.printMessage(`${shown} runs ${scheduleText(report.spec)}.`);
    else if (isSuspended(report))
      console.printMessage(`${shown} stays suspended. After ${sh`mesoctl job resume ${shown}`} it runs at:`);
    else console.printMessage(`${shown} is ${known === undefined ? '' : 'now '}scheduled, next at:`);
    const times = timesOf(report.spec.schedules[0]);
    await console.print(
      flags.json
        ? `${JSON.stringify({ id, next: times.map(isoOf) })}\n`
        : times.map((at) => `${dueTimeText(at, report.spec.schedules)}\n`).join(''),
    );
  });
}

function validateTrigger(flags: JobScheduleFlags): void {
  const { after, cron, timezone = 'UTC' } = flags;
  const ofCron = (['cron', 'timezone', 'overlap', 'catch-up'] as const).find((name) => flags[name] !== undefined);
  if (after !== undefined && ofCron !== undefined)
    throw invalidFlagError(`--${ofCron}`, 'cannot be combined with --after: a job has either a schedule or parents');
  if (after !== undefined) return;
  if (cron === undefined) throw new MesoError('BAD_INPUT', 'specify when the job runs, with --cron or --after');
  const invalid = validateSchedule({ cron, timezone }, Date.now());
  if (invalid !== undefined) throw new MesoError('BAD_INPUT', invalid.message);
}

/**
 * Replaces the job's trigger with `--cron` or `--after`. With `--cron`, settings that the flags omit come from the
 * job's first existing schedule.
 */
function setTrigger(job: JobDocument, flags: JobScheduleFlags, isSuspended: boolean): void {
  const { after, cron, overlap, timezone } = flags;
  const { schedules, suspended: _, ...metronome } = job.metronome ?? {};
  const [[own], [foreign]] = [[job.schedule ?? []].flat(), (schedules ?? []) as readonly Schedule[]];
  Object.assign(job, { after, metronome, schedule: undefined });
  if (cron === undefined) {
    job.metronome = { ...metronome, suspended: isSuspended || undefined };
    return;
  }
  const keys = withoutUndefined({ overlap, timezone, catch_up: parseDurationFlag('--catch-up', flags['catch-up']) });
  if (foreign === undefined) {
    job.schedule = { ...(typeof own === 'object' ? own : { enabled: !isSuspended }), ...keys, cron };
    return;
  }
  // Keeps the stored cron dialect if the day fields are unchanged. Every edit must repeat `--cron`, and that must not
  // change the days on which a Metronome schedule runs.
  const dialect = keepsAmbiguousDayFields(cron, foreign) ? foreign.dialect : undefined;
  const concurrencyPolicy = overlap?.toUpperCase() ?? foreign.concurrencyPolicy;
  job.metronome = { ...metronome, schedules: [{ ...foreign, ...keys, cron, dialect, concurrencyPolicy }] };
}

function isoOf(at: number): string {
  return new Date(at).toISOString();
}

function timesOf(schedule: Schedule | undefined): readonly number[] {
  const times: number[] = [];
  for (let at: number | undefined = Date.now(); schedule !== undefined && times.length < TIMES_SHOWN;) {
    at = nextDue(schedule, at);
    if (at === undefined) break;
    times.push(at);
  }
  return times;
}
