/**
 * The Metronome API. `/v1/jobs` has separate routes for schedules and runs; `/v0/scheduled-jobs` takes a job and its
 * schedules in one body. Clients distinguish errors only by status code.
 */

import { MesoError } from '../../../base/error.js';
import { systemClock } from '../../../base/system/clock.js';
import type { JobChange, JobChangeResult } from '../../core/protocol/job-protocol.js';
import { jobWarnings } from '../../formats/metronome/job-warnings.js';
import { restoreNonMetronomeSettings, withMetronomeDefaults } from '../../formats/metronome/metronome-job.js';
import { readJob } from '../../formats/metronome/read-job.js';
import { preserveJobExtensions } from '../../formats/metronome/write-job.js';
import type { Job, Run } from '../../records/jobs.js';
import { isRunBlocked, isRunFinished } from '../../records/jobs.js';
import { isDeepEqual } from '../../spec/configuration.js';
import type { JobSpec, Schedule } from '../../spec/job-spec.js';
import { readSchedules } from '../../spec/schedule/read-schedules.js';
import { isSpecErrors, SpecErrors } from '../../spec/spec-errors.js';
import type { SpecWarning } from '../../spec/warnings.js';
import type { ApiRequest, JsonFields } from '../api-request.js';
import { withoutHiddenJobs } from '../authorize-parents.js';
import { jobChangeWarnings } from '../change-warnings.js';
import { toJsonArrayInTimeSlices } from '../in-slices.js';
import type { RouteTable } from '../match-route.js';
import { matchRoute } from '../match-route.js';
import type { Reply } from '../reply.js';
import { ErrorReply, isErrorReply, jsonReply } from '../reply.js';
import { withChangeWarnings, withWarnings } from '../warning-header.js';
import { showMetronomeMetrics } from './info.js';
import {
  treatStoppingRunAsStopped,
  writeJobDefinition,
  writeJobInfo,
  writeJobRun,
  writeSchedule,
  writeSchedules,
} from './job-json.js';

interface RouteContext {
  readonly request: ApiRequest;
  readonly id: string;
  /** The schedule id or run id from the path. */
  readonly part: string;
}

type RouteHandler = (context: RouteContext) => Reply | Promise<Reply>;

export const METRONOME_ROUTES: RouteTable<RouteHandler> = [
  [/^v1\/jobs$/, { get: listJobs, post: ({ request }) => createJob(request) }],
  [/^v1\/jobs\/([^/]+)$/, { get: showJob, put: (context) => updateJob(context, false), delete: deleteJob }],
  [/^v1\/jobs\/([^/]+)\/schedules$/, { get: listSchedules, post: addSchedule }],
  [/^v1\/jobs\/([^/]+)\/schedules\/([^/]+)$/, { get: showSchedule, put: changeSchedule, delete: removeSchedule }],
  [/^v1\/jobs\/([^/]+)\/runs$/, { get: listRuns, post: startRun }],
  [/^v1\/jobs\/([^/]+)\/runs\/([^/]+)$/, { get: showRun }],
  // Metronome's docs use `action`, but its clients use `actions`.
  [/^v1\/jobs\/([^/]+)\/runs\/([^/]+)\/actions?\/stop$/, { post: stopRun }],
  [/^v1\/queue$/, { get: ({ request }) => showQueue(request) }],
  [/^v1\/metrics$/, { get: ({ request }) => showMetronomeMetrics(request) }],
  [/^v0\/scheduled-jobs$/, { post: ({ request }) => createJob(request) }],
  [/^v0\/scheduled-jobs\/([^/]+)$/, { put: (context) => updateJob(context, true) }],
];

/**
 * Dispatches a Metronome request. `path` starts with the API version and is percent-decoded, without leading or
 * trailing slashes.
 */
export function handleMetronomeRequest(request: ApiRequest, path: string): Reply | Promise<Reply> {
  const found = matchRoute(METRONOME_ROUTES, { base: '', method: request.method, path });
  return isErrorReply(found) ? found : found.handler({ request, id: found.first, part: found.second });
}

/* ---------------------------------------------------------------- jobs */

async function listJobs({ request }: RouteContext): Promise<Reply> {
  const { permissions, services } = request;
  const { unixMs } = systemClock.now();
  const embed = embedOf(request);
  const jobs = [...services.jobs.jobs.values()].filter(({ spec }) => permissions.maySee(spec.run));
  const write = (job: Job) => [
    writeJobInfo(job, metronomeRuns(request, job.spec.id), { embed, jobs: services.jobs, now: unixMs }),
  ];
  return { status: 200, body: await toJsonArrayInTimeSlices(jobs, write) };
}

function showJob({ id, request }: RouteContext): Reply {
  const job = findJob(request, id);
  if (isErrorReply(job)) return job;
  const embed = embedOf(request);
  const info = writeJobInfo(job, metronomeRuns(request, id), {
    embed,
    jobs: request.services.jobs,
    now: systemClock.now().unixMs,
  });
  return jsonReply(embed.has('activeRuns') ? { activeRuns: [], ...info } : info);
}

async function createJob(request: ApiRequest): Promise<Reply> {
  const fields = await request.readFields();
  const spec = metronomeSpecOf(request, fields, {});
  if (isErrorReply(spec)) return spec;
  return withWarnings(
    await submitJobChange(request, { type: 'put-job', spec, isNew: true }, 201),
    jobWarnings(fields, spec),
  );
}

async function updateJob({ id, request }: RouteContext, hasSchedules: boolean): Promise<Reply> {
  const fields = await request.readFields();
  const before = findJob(request, id);
  if (isErrorReply(before)) return before;
  const spec = metronomeSpecOf(request, fields, { id, before: before.spec });
  if (isErrorReply(spec)) return spec;
  const schedules = hasSchedules ? spec.schedules : before.spec.schedules;
  const warnings = jobWarnings(fields, spec);
  if (spec.schedules.length > 0 && !isDeepEqual(spec.schedules, schedules))
    warnings.push({ at: ['schedules'], why: `this route does not change schedules. Use /v1/jobs/${id}/schedules` });
  return withWarnings(await submitJobChange(request, { type: 'put-job', spec: { ...spec, schedules } }), warnings);
}

function deleteJob({ id, request }: RouteContext): Reply | Promise<Reply> {
  const job = findJob(request, id);
  if (isErrorReply(job)) return job;
  const stopsRuns = request.flag('stopCurrentJobRuns');
  const written = jsonReply(writeJobDefinition(job, systemClock.now().unixMs));
  return submitJobChange(request, { type: 'delete-job', jobId: id, stopsRuns }, 200, () => written);
}

/* ---------------------------------------------------------------- schedules */

function listSchedules({ id, request }: RouteContext): Reply {
  const job = findJob(request, id);
  return isErrorReply(job) ? job : jsonReply(writeSchedules(job, systemClock.now().unixMs));
}

function showSchedule({ id, part, request }: RouteContext): Reply {
  const job = findJob(request, id);
  return isErrorReply(job) ? job : writeOne(job, part);
}

async function addSchedule({ id, request }: RouteContext): Promise<Reply> {
  const fields = await request.readFields();
  const job = findJob(request, id);
  if (isErrorReply(job)) return job;
  const schedule = scheduleOf(job, fields);
  if (isErrorReply(schedule)) return schedule;
  if (job.spec.schedules.some((other) => other.id === schedule.id))
    return new ErrorReply(409, `A schedule with id ${schedule.id} already exists`);
  const reply = await putSchedules(request, job, [...job.spec.schedules, schedule], schedule.id, 201);
  return withWarnings(reply, scheduleWarnings(job, fields, schedule));
}

async function changeSchedule({ id, part, request }: RouteContext): Promise<Reply> {
  const fields = await request.readFields();
  const job = findJob(request, id);
  if (isErrorReply(job)) return job;
  if (!job.spec.schedules.some((other) => other.id === part)) return unknownSchedule(part);
  const schedule = scheduleOf(job, isErrorReply(fields) ? fields : { ...fields, id: part });
  if (isErrorReply(schedule)) return schedule;
  const schedules = job.spec.schedules.map((other) => (other.id === part ? schedule : other));
  return withWarnings(await putSchedules(request, job, schedules, part, 200), scheduleWarnings(job, fields, schedule));
}

function removeSchedule({ id, part, request }: RouteContext): Reply | Promise<Reply> {
  const job = findJob(request, id);
  if (isErrorReply(job)) return job;
  const schedules = job.spec.schedules.filter((other) => other.id !== part);
  if (schedules.length === job.spec.schedules.length) return unknownSchedule(part);
  const change: JobChange = { type: 'put-job', spec: { ...job.spec, schedules } };
  return submitJobChange(request, change, 200, () => ({ status: 200 }));
}

function putSchedules(
  request: ApiRequest,
  job: Job,
  schedules: readonly Schedule[],
  id: string,
  status: number,
): Promise<Reply> {
  return submitJobChange(request, { type: 'put-job', spec: { ...job.spec, schedules } }, status, (answer) =>
    answer.type === 'job' ? { ...writeOne(answer.job, id), status } : jsonReply({}, { status }),
  );
}

/** Parses a schedule and validates it as part of its job. */
function scheduleOf({ spec }: Job, fields: JsonFields | ErrorReply): Schedule | ErrorReply {
  if (isErrorReply(fields)) return fields;
  const sent = { id: spec.id, run: { cmd: 'true' }, schedules: [fields] };
  const job = readJob(withMetronomeDefaults(sent));
  const read = isSpecErrors(job)
    ? job
    : readSchedules(restoreNonMetronomeSettings(job, spec, sent).schedules, systemClock.now().unixMs, spec.schedules);
  if (!isSpecErrors(read)) return read[0] ?? new ErrorReply(422, 'Invalid JSON');
  // The request's body is the schedule itself, so its paths do not start with `/schedules(0)`.
  const { details, message } = new SpecErrors(
    read.kind,
    read.errors.map(({ at, why }) => ({ at: at.slice(2), why })),
  );
  return new ErrorReply(422, message, { details });
}

function scheduleWarnings({ spec }: Job, fields: object, schedule: Schedule): SpecWarning[] {
  const warnings = jobWarnings({ run: {}, schedules: [fields] }, { ...spec, schedules: [schedule] });
  return warnings.map(({ at, why }) => ({ at: at.slice(2), why }));
}

function writeOne(job: Job, id: string): Reply {
  const schedule = job.spec.schedules.find((one) => one.id === id);
  return schedule === undefined
    ? unknownSchedule(id)
    : jsonReply(writeSchedule(job, schedule, systemClock.now().unixMs));
}

function unknownSchedule(id: string): ErrorReply {
  return new ErrorReply(404, 'Schedule not found', { id });
}

/* ---------------------------------------------------------------- runs */

function listRuns({ id, request }: RouteContext): Reply {
  const job = findJob(request, id);
  if (isErrorReply(job)) return job;
  return jsonReply(
    metronomeRuns(request, id)
      .filter((run) => !isRunFinished(run))
      .map((run) => writeJobRun(run, request.services.jobs)),
  );
}

function showRun({ id, part, request }: RouteContext): Reply {
  const job = findJob(request, id);
  if (isErrorReply(job)) return job;
  const run = metronomeRuns(request, id).find((one) => one.id === part);
  return run === undefined
    ? new ErrorReply(404, 'Job Run not found', { jobSpec: id, id: part })
    : jsonReply(writeJobRun(run, request.services.jobs));
}

function startRun({ id, request }: RouteContext): Reply | Promise<Reply> {
  const job = findJob(request, id);
  return isErrorReply(job) ? job : submitJobChange(request, { type: 'run-job', jobId: id }, 201);
}

function stopRun({ id, part, request }: RouteContext): Reply | Promise<Reply> {
  const job = findJob(request, id);
  if (isErrorReply(job)) return job;
  return submitJobChange(request, { type: 'stop-run', jobId: id, runId: part }, 200, () =>
    showRun({ id, part, request }),
  );
}

function showQueue(request: ApiRequest): Reply {
  const { permissions, services } = request;
  const queue = [...services.jobs.jobs.values()].flatMap(({ spec }) => {
    if (!permissions.maySee(spec.run)) return [];
    const runs = metronomeRuns(request, spec.id).filter((run) => run.state === 'waiting' && !isRunBlocked(run));
    return runs.length === 0 ? [] : [{ jobId: spec.id, runs: runs.map(({ id }) => ({ runId: id })) }];
  });
  return jsonReply(queue);
}

/* ---------------------------------------------------------------- shared */

function embedOf({ query }: ApiRequest): ReadonlySet<string> {
  return new Set(query.getAll('embed').flatMap((value) => value.split(',')));
}

/**
 * Returns the job's runs that the caller may see. A run keeps its original definition, so its role may differ from the
 * job's current role.
 */
export function visibleRuns({ permissions, services }: ApiRequest, id: string): readonly Run[] {
  return services.jobs.runsOf(id).filter(({ spec }) => permissions.maySee(spec.run));
}

function metronomeRuns(request: ApiRequest, id: string): readonly Run[] {
  return visibleRuns(request, id).map(treatStoppingRunAsStopped);
}

function findJob({ permissions, services }: ApiRequest, id: string): Job | ErrorReply {
  const job = services.jobs.findJob(id);
  return job !== undefined && permissions.maySee(job.spec.run) ? job : new ErrorReply(404, 'Job not found', { id });
}

/** Returns the complete, validated definition. */
export function jobSpecFromRequest(
  { permissions }: ApiRequest,
  fields: JsonFields | ErrorReply,
  { before, id }: { readonly id?: string; readonly before?: JobSpec | undefined },
): JobSpec | ErrorReply {
  if (isErrorReply(fields)) return fields;
  const read = readJob(id === undefined ? fields : { ...fields, id }, permissions.defaults, before?.run);
  if (isSpecErrors(read)) return new ErrorReply(422, read.message, { details: read.details });
  return before === undefined ? read : preserveJobExtensions(read, before, fields);
}

function metronomeSpecOf(
  request: ApiRequest,
  fields: JsonFields | ErrorReply,
  target: Parameters<typeof jobSpecFromRequest>[2],
): JobSpec | ErrorReply {
  if (isErrorReply(fields)) return fields;
  const spec = jobSpecFromRequest(request, withMetronomeDefaults(fields, target.before), target);
  return isErrorReply(spec) || target.before === undefined
    ? spec
    : restoreNonMetronomeSettings(spec, target.before, fields);
}

export async function submitJobChange(
  request: ApiRequest,
  change: JobChange,
  status = 200,
  write: (answer: JobChangeResult) => Reply = (answer) => writeAnswer(request, answer, status),
): Promise<Reply> {
  const { permissions, services } = request;
  const forbidden = request.authorizeJob(change);
  if (forbidden !== undefined) return forbidden;
  try {
    const account = permissions.caller.principal;
    const warnings = jobChangeWarnings([change], services.jobs, permissions);
    const boundRoles = permissions.caller.roles;
    const answer = await services.submitJobChange({ ...change, account, boundRoles }, request.onAccepted);
    if (answer.type === 'unknown') return new ErrorReply(404, `${answer.what} not found`);
    return answer.type === 'refused'
      ? new ErrorReply(answer.status, withoutHiddenJobs(permissions, services.jobs, answer), {
          details: answer.errors?.details,
        })
      : withChangeWarnings(write(answer), warnings);
  } catch (error) {
    if (!(error instanceof MesoError)) throw error;
    return new ErrorReply(503, error.message);
  }
}

function writeAnswer({ services }: ApiRequest, answer: JobChangeResult, status: number): Reply {
  if (answer.type === 'job') return jsonReply(writeJobDefinition(answer.job, systemClock.now().unixMs), { status });
  return jsonReply(answer.type === 'run' ? writeJobRun(answer.run, services.jobs) : {}, { status });
}
