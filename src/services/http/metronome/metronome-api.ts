/**
 * The Metronome API. `/v1/jobs` has separate routes for schedules and runs; `/v0/scheduled-jobs` takes a job and its
 * schedules in one body. Clients distinguish errors only by status code.
 */
import { MesoError } from '../../../base/error.js';
import { systemClock } from '../../../base/system/clock.js';
import { isSame } from '../../core/configuration.js';
import type { JobSpec, Schedule } from '../../jobs/job-spec.js';
import type { Job, JobAnswer, JobChange, Run } from '../../jobs/protocol.js';
import { isOver } from '../../jobs/run.js';
import { readSchedules } from '../../jobs/schedule/read-schedules.js';
import { jobWarnings } from '../../spec/job-warnings.js';
import { withHiddenSettings, withMetronomeDialect } from '../../spec/metronome-job.js';
import { readJob } from '../../spec/read-job.js';
import { isSpecErrors, SpecErrors } from '../../spec/spec-errors.js';
import type { SpecWarning } from '../../spec/warnings.js';
import { keptOfJob } from '../../spec/write-job.js';
import type { ApiRequest, Fields } from '../api-request.js';
import { findWay, type Paths } from '../find-way.js';
import { listInSlices } from '../in-slices.js';
import { isRefusal, json, Refusal, type Reply } from '../reply.js';
import { withWarnings } from '../warning-header.js';
import { showMetronomeMetrics } from './info.js';
import { asMetronomeRun, writeJobInfo, writeJobRun, writeSchedule, writeSchedules } from './job-json.js';

interface Asked {
  readonly request: ApiRequest;
  readonly id: string;
  /** The schedule id or run id from the path. */
  readonly part: string;
}

type Way = (asked: Asked) => Reply | Promise<Reply>;

const NO_EMBED: ReadonlySet<string> = new Set();

export const METRONOME_PATHS: Paths<Way> = [
  [/^v1\/jobs$/, { get: listJobs, post: ({ request }) => createJob(request) }],
  [/^v1\/jobs\/([^/]+)$/, { get: showJob, put: (asked) => updateJob(asked, false), delete: deleteJob }],
  [/^v1\/jobs\/([^/]+)\/schedules$/, { get: listSchedules, post: addSchedule }],
  [/^v1\/jobs\/([^/]+)\/schedules\/([^/]+)$/, { get: showSchedule, put: changeSchedule, delete: removeSchedule }],
  [/^v1\/jobs\/([^/]+)\/runs$/, { get: listRuns, post: startRun }],
  [/^v1\/jobs\/([^/]+)\/runs\/([^/]+)$/, { get: showRun }],
  // Metronome's docs use `action`, but its clients use `actions`.
  [/^v1\/jobs\/([^/]+)\/runs\/([^/]+)\/actions?\/stop$/, { post: stopRun }],
  [/^v1\/queue$/, { get: ({ request }) => showQueue(request) }],
  [/^v1\/metrics$/, { get: ({ request }) => showMetronomeMetrics(request) }],
  [/^v0\/scheduled-jobs$/, { post: ({ request }) => createJob(request) }],
  [/^v0\/scheduled-jobs\/([^/]+)$/, { put: (asked) => updateJob(asked, true) }],
];

/**
 * Dispatches a Metronome request. `path` starts with the API version and is percent-decoded, without leading or
 * trailing slashes.
 */
export function answerMetronome(request: ApiRequest, path: string): Reply | Promise<Reply> {
  const found = findWay(METRONOME_PATHS, { base: '', method: request.method, path });
  return isRefusal(found) ? found : found.way({ request, id: found.first, part: found.second });
}

/* ---------------------------------------------------------------- jobs */

async function listJobs({ request }: Asked): Promise<Reply> {
  const { rights, services } = request;
  const { unixMs } = systemClock.now();
  const embed = embedOf(request);
  const jobs = [...services.jobs.jobs.values()].filter(({ spec }) => rights.maySee(spec.run));
  const write = (job: Job) => [writeJobInfo(job, metronomeRuns(request, job.spec.id), embed, unixMs)];
  return { status: 200, body: await listInSlices(jobs, write) };
}

function showJob({ id, request }: Asked): Reply {
  const job = findJob(request, id);
  if (isRefusal(job)) return job;
  const embed = embedOf(request);
  const info = writeJobInfo(job, metronomeRuns(request, id), embed, systemClock.now().unixMs);
  return json(embed.has('activeRuns') ? { activeRuns: [], ...info } : info);
}

async function createJob(request: ApiRequest): Promise<Reply> {
  const fields = await request.readFields();
  const spec = metronomeSpecOf(request, fields, {});
  if (isRefusal(spec)) return spec;
  return withWarnings(await askFor(request, { type: 'put-job', spec, isNew: true }, 201), jobWarnings(fields, spec));
}

async function updateJob({ id, request }: Asked, hasSchedules: boolean): Promise<Reply> {
  const fields = await request.readFields();
  const before = findJob(request, id);
  if (isRefusal(before)) return before;
  const spec = metronomeSpecOf(request, fields, { id, before: before.spec });
  if (isRefusal(spec)) return spec;
  const schedules = hasSchedules ? spec.schedules : before.spec.schedules;
  const warnings = jobWarnings(fields, spec);
  if (spec.schedules.length > 0 && !isSame(spec.schedules, schedules))
    warnings.push({ at: ['schedules'], why: `this route does not change schedules. Use /v1/jobs/${id}/schedules` });
  return withWarnings(await askFor(request, { type: 'put-job', spec: { ...spec, schedules } }), warnings);
}

function deleteJob({ id, request }: Asked): Reply | Promise<Reply> {
  const job = findJob(request, id);
  if (isRefusal(job)) return job;
  const stopsRuns = request.flag('stopCurrentJobRuns');
  const written = json(writeJobInfo(job, [], NO_EMBED, systemClock.now().unixMs));
  return askFor(request, { type: 'delete-job', jobId: id, stopsRuns }, 200, () => written);
}

/* ---------------------------------------------------------------- schedules */

function listSchedules({ id, request }: Asked): Reply {
  const job = findJob(request, id);
  return isRefusal(job) ? job : json(writeSchedules(job, systemClock.now().unixMs));
}

function showSchedule({ id, part, request }: Asked): Reply {
  const job = findJob(request, id);
  return isRefusal(job) ? job : writeOne(job, part);
}

async function addSchedule({ id, request }: Asked): Promise<Reply> {
  const fields = await request.readFields();
  const job = findJob(request, id);
  if (isRefusal(job)) return job;
  const schedule = scheduleOf(job, fields);
  if (isRefusal(schedule)) return schedule;
  if (job.spec.schedules.some((other) => other.id === schedule.id))
    return new Refusal(409, `A schedule with id ${schedule.id} already exists`);
  const reply = await putSchedules(request, job, [...job.spec.schedules, schedule], schedule.id, 201);
  return withWarnings(reply, scheduleWarnings(job, fields, schedule));
}

async function changeSchedule({ id, part, request }: Asked): Promise<Reply> {
  const fields = await request.readFields();
  const job = findJob(request, id);
  if (isRefusal(job)) return job;
  if (!job.spec.schedules.some((other) => other.id === part)) return unknownSchedule(part);
  const schedule = scheduleOf(job, isRefusal(fields) ? fields : { ...fields, id: part });
  if (isRefusal(schedule)) return schedule;
  const schedules = job.spec.schedules.map((other) => (other.id === part ? schedule : other));
  return withWarnings(await putSchedules(request, job, schedules, part, 200), scheduleWarnings(job, fields, schedule));
}

function removeSchedule({ id, part, request }: Asked): Reply | Promise<Reply> {
  const job = findJob(request, id);
  if (isRefusal(job)) return job;
  const schedules = job.spec.schedules.filter((other) => other.id !== part);
  if (schedules.length === job.spec.schedules.length) return unknownSchedule(part);
  const change: JobChange = { type: 'put-job', spec: { ...job.spec, schedules } };
  return askFor(request, change, 200, () => ({ status: 200 }));
}

function putSchedules(
  request: ApiRequest,
  job: Job,
  schedules: readonly Schedule[],
  id: string,
  status: number,
): Promise<Reply> {
  return askFor(request, { type: 'put-job', spec: { ...job.spec, schedules } }, status, (answer) =>
    answer.type === 'job' ? { ...writeOne(answer.job, id), status } : json({}, { status }),
  );
}

/** Parses a schedule and validates it as part of its job. */
function scheduleOf({ spec }: Job, fields: Fields | Refusal): Schedule | Refusal {
  if (isRefusal(fields)) return fields;
  const sent = { id: spec.id, run: { cmd: 'true' }, schedules: [fields] };
  const job = readJob(withMetronomeDialect(sent));
  const read = isSpecErrors(job)
    ? job
    : readSchedules(withHiddenSettings(job, spec, sent).schedules, systemClock.now().unixMs, spec.schedules);
  if (!isSpecErrors(read)) return read[0] ?? new Refusal(422, 'Invalid JSON');
  // The request's body is the schedule itself, so its paths do not start with `/schedules(0)`.
  const { details, message } = new SpecErrors(
    read.kind,
    read.faults.map(({ at, why }) => ({ at: at.slice(2), why })),
  );
  return new Refusal(422, message, { details });
}

function scheduleWarnings({ spec }: Job, fields: object, schedule: Schedule): SpecWarning[] {
  const warnings = jobWarnings({ run: {}, schedules: [fields] }, { ...spec, schedules: [schedule] });
  return warnings.map(({ at, why }) => ({ at: at.slice(2), why }));
}

function writeOne(job: Job, id: string): Reply {
  const schedule = job.spec.schedules.find((one) => one.id === id);
  return schedule === undefined ? unknownSchedule(id) : json(writeSchedule(job, schedule, systemClock.now().unixMs));
}

function unknownSchedule(id: string): Refusal {
  return new Refusal(404, 'Schedule not found', { id });
}

/* ---------------------------------------------------------------- runs */

function listRuns({ id, request }: Asked): Reply {
  const job = findJob(request, id);
  if (isRefusal(job)) return job;
  return json(
    metronomeRuns(request, id)
      .filter((run) => !isOver(run))
      .map(writeJobRun),
  );
}

function showRun({ id, part, request }: Asked): Reply {
  const job = findJob(request, id);
  if (isRefusal(job)) return job;
  const run = metronomeRuns(request, id).find((one) => one.id === part);
  return run === undefined ? new Refusal(404, 'Job Run not found', { jobSpec: id, id: part }) : json(writeJobRun(run));
}

function startRun({ id, request }: Asked): Reply | Promise<Reply> {
  const job = findJob(request, id);
  return isRefusal(job) ? job : askFor(request, { type: 'run-job', jobId: id }, 201);
}

function stopRun({ id, part, request }: Asked): Reply | Promise<Reply> {
  const job = findJob(request, id);
  if (isRefusal(job)) return job;
  return askFor(request, { type: 'stop-run', jobId: id, runId: part }, 200, () => showRun({ id, part, request }));
}

function showQueue(request: ApiRequest): Reply {
  const { rights, services } = request;
  const queue = [...services.jobs.jobs.values()].flatMap(({ spec }) => {
    if (!rights.maySee(spec.run)) return [];
    const runs = metronomeRuns(request, spec.id).filter(({ state }) => state === 'waiting');
    return runs.length === 0 ? [] : [{ jobId: spec.id, runs: runs.map(({ id }) => ({ runId: id })) }];
  });
  return json(queue);
}

/* ---------------------------------------------------------------- shared */

function embedOf({ query }: ApiRequest): ReadonlySet<string> {
  return new Set(query.getAll('embed').flatMap((value) => value.split(',')));
}

/** A run keeps the definition that it started with, which may have another role than the job has now. */
export function visibleRuns({ rights, services }: ApiRequest, id: string): readonly Run[] {
  return services.jobs.runsOf(id).filter(({ spec }) => rights.maySee(spec.run));
}

function metronomeRuns(request: ApiRequest, id: string): readonly Run[] {
  return visibleRuns(request, id).map(asMetronomeRun);
}

function findJob({ rights, services }: ApiRequest, id: string): Job | Refusal {
  const job = services.jobs.jobs.get(id);
  return job !== undefined && rights.maySee(job.spec.run) ? job : new Refusal(404, 'Job not found', { id });
}

/** Returns the complete, validated definition. */
export function specOf(
  { rights }: ApiRequest,
  fields: Fields | Refusal,
  { before, id }: { readonly id?: string; readonly before?: JobSpec | undefined },
): JobSpec | Refusal {
  if (isRefusal(fields)) return fields;
  const read = readJob(id === undefined ? fields : { ...fields, id }, rights.defaults, before?.run);
  if (isSpecErrors(read)) return new Refusal(422, read.message, { details: read.details });
  return before === undefined ? read : keptOfJob(read, before, fields);
}

function metronomeSpecOf(
  request: ApiRequest,
  fields: Fields | Refusal,
  target: Parameters<typeof specOf>[2],
): JobSpec | Refusal {
  if (isRefusal(fields)) return fields;
  const spec = specOf(request, withMetronomeDialect(fields), target);
  return isRefusal(spec) || target.before === undefined ? spec : withHiddenSettings(spec, target.before, fields);
}

export async function askFor(
  request: ApiRequest,
  change: JobChange,
  status = 200,
  write: (answer: JobAnswer) => Reply = (answer) => writeAnswer(answer, status),
): Promise<Reply> {
  const forbidden = request.authorizeJob(change);
  if (forbidden !== undefined) return forbidden;
  try {
    const answer = await request.services.askJobs(change, request.onAccepted);
    if (answer.type === 'unknown') return new Refusal(404, `${answer.what} not found`);
    return answer.type === 'refused'
      ? new Refusal(answer.status, answer.message, { details: answer.errors?.details })
      : write(answer);
  } catch (error) {
    if (!(error instanceof MesoError)) throw error;
    return new Refusal(503, error.message);
  }
}

function writeAnswer(answer: JobAnswer, status: number): Reply {
  if (answer.type === 'job') return json(writeJobInfo(answer.job, [], NO_EMBED, systemClock.now().unixMs), { status });
  return json(answer.type === 'run' ? writeJobRun(answer.run) : {}, { status });
}
