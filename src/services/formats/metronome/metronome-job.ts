/** Translates a job that was written for Metronome into a definition with the same meaning here. Pure; invalid input is left to `readJob`. */
import { isJsonObject } from '../../../base/json-object.js';
import { type JobSpec, METRONOME_WAIT_SECONDS, type Schedule, UNLIMITED_WAIT_SECONDS } from '../../spec/job-spec.js';
import { keepsAmbiguousDayFields } from '../../spec/schedule/cron-dialect.js';

type Json = Readonly<Record<string, unknown>>;

/** Fills in Metronome's cron dialect and `maxLaunchDelay`. A job that already waits without limit (`before`) continues to. */
export function withMetronomeDefaults(job: Json, before?: JobSpec): Json {
  const wait =
    before?.run.maxLaunchDelaySeconds === UNLIMITED_WAIT_SECONDS ? UNLIMITED_WAIT_SECONDS : METRONOME_WAIT_SECONDS;
  const mark = (one: unknown) => (isJsonObject(one) ? { ...one, dialect: one.dialect ?? 'metronome' } : one);
  return {
    ...job,
    ...(isJsonObject(job.run) && { run: { ...job.run, maxLaunchDelay: job.run.maxLaunchDelay ?? wait } }),
    ...(job.schedule === undefined ? {} : { schedule: mark(job.schedule) }),
    ...(Array.isArray(job.schedules) ? { schedules: job.schedules.map(mark) } : {}),
  };
}

/** Restores what a Metronome client cannot send back: a timeout next to a retry deadline, a schedule's start, and the dialect of unchanged day fields. */
export function restoreNonMetronomeSettings(spec: JobSpec, before: JobSpec, sent: Json): JobSpec {
  const hidden = before.run.retryDeadlineSeconds === undefined ? undefined : before.run.timeoutSeconds;
  const sentSchedules = [sent.schedule ?? sent.schedules].flat();
  const restoreSchedule = (schedule: Schedule, i: number): Schedule => {
    const [json, old] = [sentSchedules[i], before.schedules.find(({ id }) => id === schedule.id)];
    const isExplicit = isJsonObject(json) && typeof json.dialect === 'string';
    if (old === undefined) return schedule;
    const keepsDialect = !isExplicit && keepsAmbiguousDayFields(schedule.cron, old);
    return { ...(old.start && { start: old.start }), ...schedule, ...(keepsDialect && { dialect: old.dialect }) };
  };
  return {
    ...spec,
    run: { ...spec.run, timeoutSeconds: spec.run.timeoutSeconds ?? hidden },
    schedules: spec.schedules.map(restoreSchedule),
  };
}
