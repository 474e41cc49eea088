/** Translates a job that was written for Metronome into a definition with the same meaning here. Pure; invalid input is left to `readJob`. */
import { type JobSpec, METRONOME_WAIT_SECONDS, type Schedule, UNLIMITED_WAIT_SECONDS } from '../../jobs/job-spec.js';
import { keepsAmbiguousDayFields } from '../../jobs/schedule/cron-dialect.js';

type Json = Readonly<Record<string, unknown>>;

/** Fills in Metronome's cron dialect and `maxLaunchDelay`. A job that already waits without limit (`before`) continues to. */
export function withMetronomeDefaults(job: Json, before?: JobSpec): Json {
  const wait =
    before?.run.maxLaunchDelaySeconds === UNLIMITED_WAIT_SECONDS ? UNLIMITED_WAIT_SECONDS : METRONOME_WAIT_SECONDS;
  const mark = (one: unknown) => (isObject(one) ? { ...one, dialect: one.dialect ?? 'metronome' } : one);
  return {
    ...job,
    ...(isObject(job.run) && { run: { ...job.run, maxLaunchDelay: job.run.maxLaunchDelay ?? wait } }),
    ...(job.schedule === undefined ? {} : { schedule: mark(job.schedule) }),
    ...(Array.isArray(job.schedules) ? { schedules: job.schedules.map(mark) } : {}),
  };
}

/** Restores what a Metronome client cannot send back: a timeout next to a retry deadline, and the dialect of unchanged day fields. */
export function restoreNonMetronomeSettings(spec: JobSpec, before: JobSpec, sent: Json): JobSpec {
  const hidden = before.run.retryDeadlineSeconds === undefined ? undefined : before.run.timeoutSeconds;
  const sentSchedules = [sent.schedule ?? sent.schedules].flat();
  const restoreDialect = (schedule: Schedule, i: number): Schedule => {
    const [json, old] = [sentSchedules[i], before.schedules.find(({ id }) => id === schedule.id)];
    const isExplicit = isObject(json) && typeof json.dialect === 'string';
    return old === undefined || isExplicit || !keepsAmbiguousDayFields(schedule.cron, old)
      ? schedule
      : { ...schedule, dialect: old.dialect };
  };
  return {
    ...spec,
    run: { ...spec.run, timeoutSeconds: spec.run.timeoutSeconds ?? hidden },
    schedules: spec.schedules.map(restoreDialect),
  };
}

function isObject(value: unknown): value is Json {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
