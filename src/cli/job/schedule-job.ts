/** Implements `job schedule`: creates a scheduled job or changes its schedule, and prints the next three run times. */

import { MesoError } from '../../base/error.js';
import { parseDuration } from '../../base/text/duration.js';
import { sh } from '../../base/text/shell-word.js';
import type { Schedule } from '../../services/jobs/job-spec.js';
import { keepsAmbiguousDayFields } from '../../services/jobs/schedule/cron-dialect.js';
import { nextDue, validateSchedule } from '../../services/jobs/schedule/next-due.js';
import { writeJob } from '../../services/spec/jobs/write-job.js';
import { dueTimeText, isSuspended } from '../../views/fields/services/job.js';
import { unwrapParsedFlag } from '../args/bad-flag.js';
import { withinTimeout } from '../cluster/session.js';
import { type ServicesSessionFlags, withServicesSession } from '../services/services-session.js';
import { checkJobId } from './job-name.js';
import { buildJobRunSpec, type JobInput, updateJobRunSpec } from './job-request.js';
import { requireJobSecrets } from './job-secrets.js';

export interface JobScheduleFlags extends ServicesSessionFlags {
  readonly cron: string;
  readonly timezone?: string | undefined;
  readonly overlap?: string | undefined;
  readonly 'catch-up'?: string | undefined;
  readonly json: boolean;
}

const TIMES_SHOWN = 3;

export function scheduleJob(id: string, input: JobInput, flags: JobScheduleFlags): Promise<void> {
  checkJobId(id);
  const invalid = validateSchedule({ cron: flags.cron, timezone: flags.timezone ?? 'UTC' }, Date.now());
  if (invalid !== undefined) throw new MesoError('BAD_INPUT', invalid.message);
  return withServicesSession(flags, async (session) => {
    const { cluster, console, services } = session;
    const { timeoutMs } = cluster;
    const known = await withinTimeout(timeoutMs, 'the response', (signal) => services.job(id, signal));
    const hasCommand = input.words.length > 0 || input.image !== undefined;
    if (known === undefined && !hasCommand)
      throw new MesoError('NOT_FOUND', `job "${id}" not found`, {
        suggestions: [sh`mesoctl job schedule ${id} --cron ${flags.cron} -- COMMAND`],
      });
    const stored = known && writeJob(known.spec);
    const run = stored
      ? updateJobRunSpec(stored.run as Record<string, unknown>, input, process.env)
      : buildJobRunSpec(input, process.env);
    const job = { id, ...stored, run, schedules: [scheduleFrom(flags, known?.spec.schedules[0])] };
    if (input.secrets !== undefined) await requireJobSecrets(job, known?.spec, session);
    const report = await withinTimeout(timeoutMs, 'the response', (signal) => services.putJob(id, job, signal));
    if (isSuspended(report))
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

function scheduleFrom(flags: JobScheduleFlags, before: Schedule | undefined): object {
  const { cron, overlap, timezone } = flags;
  return {
    ...(before ?? { id: 'default' }),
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
