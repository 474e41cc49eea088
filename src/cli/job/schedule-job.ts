/** Implements `job schedule`: creates a scheduled job or changes its schedule, and prints the next three run times. */

import { MesoError } from '../../base/error.js';
import { parseDuration } from '../../base/text/duration.js';
import { sh } from '../../base/text/shell-word.js';
import { writeJob } from '../../services/api/definition-formats.js';
import type { Schedule } from '../../services/api/definitions.js';
import { dueTimeText } from '../../services/api/messages/due-time.js';
import { keepsAmbiguousDayFields, nextDue, validateSchedule } from '../../services/api/schedules.js';
import { isSuspended, scheduleText } from '../../views/fields/services/job.js';
import { invalidFlagError, unwrapParsedFlag } from '../args/bad-flag.js';
import { withinTimeout } from '../cluster/session.js';
import { type ServicesSessionFlags, withServicesSession } from '../services/services-session.js';
import { type BatchFlags, parseBatchFlags, rejectJobList } from './batch-request.js';
import { checkJobId } from './job-name.js';
import { buildJobRunSpec, type JobInput, updateJobRunSpec } from './job-request.js';
import { requireJobSecrets } from './job-secrets.js';

export interface JobScheduleFlags extends ServicesSessionFlags, BatchFlags {
  readonly cron?: string | undefined;
  readonly after?: readonly string[] | undefined;
  readonly timezone?: string | undefined;
  readonly overlap?: string | undefined;
  readonly 'catch-up'?: string | undefined;
  readonly json: boolean;
}

const TIMES_SHOWN = 3;

export function scheduleJob(id: string, input: JobInput, flags: JobScheduleFlags): Promise<void> {
  checkJobId(id);
  validateTrigger(flags);
  const { after, cron } = flags;
  for (const parent of after ?? []) rejectJobList('after', parent);
  const settings = parseBatchFlags(flags);
  return withServicesSession(flags, async (session) => {
    const { cluster, console, services } = session;
    const { timeoutMs } = cluster;
    const known = await withinTimeout(timeoutMs, 'the response', (signal) => services.job(id, signal));
    const hasCommand = input.words.length > 0 || input.image !== undefined;
    if (known === undefined && !hasCommand)
      throw new MesoError('NOT_FOUND', `job "${id}" not found`, {
        suggestions: [sh`mesoctl job schedule ${id} ${cron ? '--cron' : '--after'} ${cron ?? 'JOB'} -- COMMAND`],
      });
    const stored = known && writeJob(known.spec);
    const run = stored
      ? updateJobRunSpec(stored.run as Record<string, unknown>, input, process.env)
      : buildJobRunSpec(input, process.env);
    const suspended = known !== undefined && isSuspended(known);
    const job = {
      id,
      ...stored,
      run: { ...run, ...settings },
      schedules: cron === undefined ? [] : [scheduleFrom(cron, flags, known?.spec.schedules[0], suspended)],
      after,
      suspended: (after && suspended) || undefined,
    };
    if (input.secrets !== undefined) await requireJobSecrets(job, known?.spec, session);
    const report = await withinTimeout(timeoutMs, 'the response', (signal) => services.putJob(id, job, signal));
    const replaced = after === undefined ? known?.spec.dependencies : known?.spec.schedules;
    if (known !== undefined && replaced?.length)
      console.printMessage(`Removed the previous trigger of ${id}: ${scheduleText(known.spec)}.`);
    if (after !== undefined) console.printMessage(`${id} runs ${scheduleText(report.spec)}.`);
    else if (isSuspended(report))
      console.printMessage(`${id} stays suspended. After ${sh`mesoctl job resume ${id}`} it runs at:`);
    else console.printMessage(`${id} is ${known === undefined ? '' : 'now '}scheduled, next at:`);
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

function scheduleFrom(cron: string, flags: JobScheduleFlags, before: Schedule | undefined, suspended: boolean): object {
  const { overlap, timezone } = flags;
  return {
    ...(before ?? { id: 'default', enabled: !suspended }),
    cron,
    // --cron is required for every change, so repeating the day fields of a Metronome schedule must not change its days.
    dialect: before !== undefined && keepsAmbiguousDayFields(cron, before) ? before.dialect : undefined,
    ...(timezone === undefined ? {} : { timezone }),
    ...(overlap === undefined ? {} : { concurrencyPolicy: overlap.toUpperCase() }),
    ...(flags['catch-up'] === undefined ? {} : { startingDeadlineSeconds: secondsFrom(flags['catch-up']) }),
  };
}

function isoOf(at: number): string {
  return new Date(at).toISOString();
}

function timesOf(schedule: Schedule | undefined): readonly number[] {
  const times: number[] = [];
  for (let at: number | undefined = Date.now(); schedule !== undefined && times.length < TIMES_SHOWN; ) {
    at = nextDue(schedule, at);
    if (at === undefined) break;
    times.push(at);
  }
  return times;
}

function secondsFrom(text: string): number {
  return unwrapParsedFlag('--catch-up', parseDuration(text)) / 1000;
}
