/**
 * Routes under `/mesoctl/v1/jobs`, which return a job together with its runs and provide operations that Metronome
 * lacks.
 */

import { isJsonObject, withoutUndefined } from '../../../base/json-object.js';
import { labelOfJob } from '../../../wire/job-label.js';
import { workingSetMbOf } from '../../../wire/usage.js';
import type { JobReport, RunMembersPage, RunReport } from '../../api/reports.js';
import { forbiddenIdMessage } from '../../auth/permissions.js';
import type { JobChangeResult } from '../../core/protocol/job-protocol.js';
import { findSecretAwaitedByRuns, jobSecretStatuses } from '../../core/read/secret-reports.js';
import { findOwningProject } from '../../core/state/projects.js';
import { referenceTo } from '../../diagnosis/run-advice.js';
import { judgeJob, judgeRun } from '../../diagnosis/run-verdict.js';
import { readRunRequest } from '../../formats/metronome/batch-settings.js';
import { jobWarnings } from '../../formats/metronome/job-warnings.js';
import { toRunMember } from '../../jobs/outcome-pages.js';
import { findDecidingRun, isRunFinished, type Job, type Run, type RunMember } from '../../records/jobs.js';
import { jobIdOfName } from '../../spec/app-id.js';
import { imageOptionsOfParameters } from '../../spec/images/image-options.js';
import type { BatchSettings } from '../../spec/job-spec.js';
import { mapJobFiles, withoutContent } from '../../spec/secrets/file-map.js';
import { isSpecErrors } from '../../spec/spec-errors.js';
import type { ApiRequest, JsonFields } from '../api-request.js';
import { waitForArchive } from '../archive-wait.js';
import { toJsonArrayInTimeSlices } from '../in-slices.js';
import { jobSpecFromRequest, submitJobChange, visibleRuns } from '../metronome/metronome-api.js';
import { ErrorReply, isErrorReply, jsonReply, type Reply } from '../reply.js';
import { withWarnings } from '../warning-header.js';
import { VisibleQueue } from './queue.js';

/** Maximum number of members that one request reads, because reading a whole array would block the scheduler. */
const MAX_MEMBERS_READ = 5_000;

/**
 * Lists all visible jobs, or those that a `name` parameter selects by their name or, among the caller's own, their label.
 * Only a name selects an archived job.
 */
export async function listJobs(request: ApiRequest): Promise<Reply> {
  const { permissions, services } = request;
  const names = request.query.getAll('name');
  const [ids, labels] = [new Set(names.map(jobIdOfName)), new Set<string | undefined>(names)];
  const isSelected = (job: Job) =>
    names.length === 0 || ids.has(job.spec.id) || (isOwnSubmission(request, job) && labels.has(labelOfJob(job.spec)));
  const findArchived = () =>
    [...ids].flatMap((id) => (services.jobs.jobs.has(id) ? [] : (services.jobs.findJob(id) ?? [])));
  const { misses } = services.jobs.archive;
  let archived = findArchived();
  if (services.jobs.archive.misses > misses) {
    const unavailable = await waitForArchive(services);
    if (unavailable !== undefined) return unavailable;
    archived = findArchived();
  }
  const jobs = [...services.jobs.jobs.values(), ...archived].filter(
    (job) => isSelected(job) && permissions.maySee(job.spec.run),
  );
  const queue = new VisibleQueue(request);
  const write = (job: Job): JobReport[] => [buildJobListEntry(request, job, queue)];
  return { status: 200, body: await toJsonArrayInTimeSlices(jobs, write, { before: '{"jobs":[', after: ']}' }) };
}

/** Returns `Job.submission` for a job that the caller creates by running it. */
export function newSubmission({ permissions, services }: ApiRequest): Job['submission'] {
  const account = permissions.caller.principal;
  return { account, ...services.view.runLimits.epochField(account) };
}

/** Whether the caller is the submitter, and not a later holder of the submitter's name. */
export function isOwnSubmission(
  { permissions, services }: ApiRequest,
  { submission }: Pick<Job, 'submission'>,
): boolean {
  return submission !== undefined && services.view.runLimits.accountOf(submission) === permissions.caller.principal;
}

/**
 * Refuses a run whose own command would get the directory, output files, files or variables of another account's
 * submission. A request with a document needs no such check, because it states all its settings.
 */
export function whyNotInherit(
  request: ApiRequest,
  job: Job,
  { args, env = {} }: { readonly args?: readonly string[] | undefined; readonly env?: object | undefined },
): string | undefined {
  const { spec, submission } = job;
  if (args === undefined || submission === undefined || isOwnSubmission(request, job)) return undefined;
  const { container, error, files, output, workdir } = spec.run;
  const settings = {
    workdir: workdir ?? imageOptionsOfParameters(container?.docker?.parameters ?? []).workdir,
    output,
    error,
    files,
    env: Object.keys(spec.run.env).find((name) => !Object.hasOwn(env, name)),
  };
  const inherited = Object.keys(withoutUndefined(settings));
  if (inherited.length === 0) return undefined;
  const owner = request.services.view.runLimits.accountOf(submission) ?? 'another user';
  return `the name ${spec.id} is taken by a job of ${owner}, and your command would inherit its ${inherited.join(', ')}. Choose another name, or omit it`;
}

export function buildJobListEntry(request: ApiRequest, job: Job, queue = new VisibleQueue(request)): JobReport {
  return buildJobReport(request, withoutFileContents(job), queue, 1);
}

export function showJob(request: ApiRequest, id: string): Reply {
  const { permissions, services } = request;
  const job = services.jobs.findJob(id);
  if (job === undefined || !permissions.maySee(job.spec.run)) return unknownJob(id);
  return jsonReply({
    ...buildJobReport(request, job, new VisibleQueue(request)),
    failedStage: findFailedStage(request, job),
  } satisfies JobReport);
}

/**
 * Returns the nearest upstream job that finished without success, following the dependencies of the job or of its
 * skipped run.
 */
function findFailedStage(request: ApiRequest, job: Job): JobReport['failedStage'] {
  const { permissions, services } = request;
  const stages = new Set([job.spec.id]);
  for (const id of stages) {
    const stage = services.jobs.findJob(id);
    if (stage === undefined || !permissions.maySee(stage.spec.run)) continue;
    const run = visibleRuns(request, id).find(({ blockedBy, state }) => state !== 'skipped' || blockedBy);
    if (run !== undefined && !isRunFinished(run)) continue;
    const unmet = run?.state === 'skipped' ? run.blockedBy?.[0] : undefined;
    if (unmet !== undefined) stages.add(unmet.jobId);
    else if (run !== undefined && run.state !== 'succeeded')
      return stage === job ? undefined : { jobId: id, message: judgeRun(run).message };
    for (const parent of stage.spec.dependencies ?? [])
      if (!stage.succeededParents?.includes(parent)) stages.add(parent);
  }
  return undefined;
}

export function buildJobReport(request: ApiRequest, job: Job, queue: VisibleQueue, maxRuns?: number): JobReport {
  const { secrets } = request.services.view;
  const runId = request.query.get('run');
  const visible = visibleRuns(request, job.spec.id);
  const runs = visible.filter(({ id }) => runId === null || id === runId);
  const deciding = findDecidingRun(visible);
  const load = request.services.view.usage.get(job.spec.id);
  return {
    ...job,
    isOwnSubmission: isOwnSubmission(request, job) || undefined,
    isArchived: !request.services.jobs.jobs.has(job.spec.id) || undefined,
    project: findOwningProject(request.services.view, job.spec),
    verdict: judgeJob({
      spec: job.spec,
      run: deciding && buildRunReport(deciding, queue),
      reference: deciding && referenceTo(deciding, visible),
    }),
    runs: runs.slice(0, maxRuns).map((run) => buildRunReport(withoutFileContents(run), queue)),
    used: load && { cpus: load.cpus, memMb: load.mem_mb, workingSetMb: workingSetMbOf(load) },
    secrets: jobSecretStatuses(secrets, job),
    awaitedSecret: findSecretAwaitedByRuns(secrets, runs),
  };
}

export function buildRunReport(run: Run, queue: VisibleQueue): RunReport {
  const facts = { ...run, queued: isRunFinished(run) ? undefined : queue.find(run.id), stall: queue.stallOf(run) };
  return { ...facts, activity: queue.activityOf(run), verdict: judgeRun(facts) };
}

export function listRunMembers(request: ApiRequest, id: string, runId: string): Reply {
  const refusal = refusalIfUnknown(request, id);
  if (refusal !== undefined) return refusal;
  if (!visibleRuns(request, id).some((run) => run.id === runId))
    return new ErrorReply(404, `Run '${runId}' of job '${id}' not found`);
  const [from, first] = [request.integer('from', 0), request.integer('first', MAX_MEMBERS_READ)];
  if (isErrorReply(from)) return from;
  if (isErrorReply(first)) return first;
  const { jobs } = request.services;
  switch (request.query.get('state')) {
    case null:
      return jsonReply(pageOfMembers(jobs.membersOf(runId, from), first));
    case 'failed':
      return jsonReply(
        pageOfMembers(jobs.membersOf(runId, from), first, ({ state }) => state === 'failed' || state === 'timed-out'),
      );
    case 'active': {
      const members = Array.from(jobs.activeMembersOf(runId).values(), toRunMember).sort((a, b) => a.index - b.index);
      return jsonReply(pageOfMembers(members, first, ({ index }) => index >= from));
    }
    default:
      return new ErrorReply(422, '"state" must be failed or active');
  }
}

export function pageOfMembers(
  candidates: Iterable<RunMember>,
  first: number,
  matches = (_member: RunMember) => true,
): RunMembersPage {
  const members: RunMember[] = [];
  let read = 0;
  for (const member of candidates) {
    if (members.length === first || read++ === MAX_MEMBERS_READ) return { members, next: member.index };
    if (matches(member)) members.push(member);
  }
  return { members };
}

function withoutFileContents<Owner extends Pick<Job, 'spec'>>(jobOrRun: Owner): Owner {
  return mapJobFiles(jobOrRun, withoutContent);
}

function unknownJob(id: string): ErrorReply {
  return new ErrorReply(404, `Job '${id}' does not exist`);
}

/** Creates or replaces a job. Omitted fields get their defaults. `?new=true` and `?basedOn=VERSION` are preconditions. */
export async function putJob(request: ApiRequest, id: string, { isDryRun = false } = {}): Promise<Reply> {
  const fields = await request.readFields();
  const before = request.services.jobs.findJob(id);
  if (before !== undefined && !request.permissions.maySee(before.spec.run))
    return new ErrorReply(403, forbiddenIdMessage(id));
  const spec = jobSpecFromRequest(request, fields, { id, before: before?.spec });
  if (isErrorReply(spec)) return spec;
  const change = {
    type: 'put-job',
    spec,
    isNew: request.flag('new') || undefined,
    basedOn: request.query.get('basedOn') ?? undefined,
  } as const;
  const reply = isDryRun
    ? submitJobChange(request, { ...change, isDryRun })
    : submitJobChange(request, change, 200, () => showJob(request, id));
  return withWarnings(await reply, jobWarnings(fields, spec));
}

/** Submits a run. `env` is added to the job's environment, and `args` replaces its command. `readRunRequest` has the other keys. */
export async function startRun(request: ApiRequest, id: string): Promise<Reply> {
  const fields = await request.readFields();
  if (isErrorReply(fields)) return fields;
  const refusal = refusalIfUnknown(request, id);
  if (refusal !== undefined) return refusal;
  const { args, env } = fields;
  if (args !== undefined && !(Array.isArray(args) && args.every((word) => typeof word === 'string')))
    return new ErrorReply(422, '"args" must be an array of strings');
  if (env !== undefined && !isTexts(env)) return new ErrorReply(422, '"env" must be an object with string values');
  const batch = readRunRequest(fields);
  if (isSpecErrors(batch)) return new ErrorReply(422, batch.message, { details: batch.details });
  const job = request.services.jobs.findJob(id);
  const inheritance = job && whyNotInherit(request, job, { args, env });
  if (inheritance !== undefined) return new ErrorReply(403, inheritance);
  const isAttached = readsAllOutput(fields, { ...job?.spec.run, ...batch.settings });
  return submitJobChange(request, { type: 'run-job', jobId: id, args, env, isAttached, ...batch }, 201, writeNewRun);
}

/** Starts a new run that repeats a finished one. The body is optional. */
export async function retryRun(request: ApiRequest, id: string, runId: string): Promise<Reply> {
  const fields = await request.readFields();
  const { jobs } = request.services;
  const run = jobs.runsOf(id).find((one) => one.id === runId);
  const given = run?.given?.hasDefinition ? run.spec.run : run?.given?.settings;
  const isAttached = !isErrorReply(fields) && readsAllOutput(fields, { ...jobs.findJob(id)?.spec.run, ...given });
  const change = { type: 'retry-run', jobId: id, runId, isAttached } as const;
  return refusalIfUnknown(request, id) ?? submitJobChange(request, change, 201, writeNewRun);
}

/**
 * Whether the caller reads the output of every task, so that the tasks may wait for it. `attachedRanks` is the number
 * of gang members that it reads. Released clients read none.
 */
export function readsAllOutput({ attached, attachedRanks }: JsonFields, { array, nodes = 0 }: BatchSettings): boolean {
  return attached === true && array === undefined && nodes <= (typeof attachedRanks === 'number' ? attachedRanks : 0);
}

/** Sets the priority of a job and of its active runs. */
export async function setJobPriority(request: ApiRequest, id: string): Promise<Reply> {
  const fields = await request.readFields();
  if (isErrorReply(fields)) return fields;
  const read = readRunRequest({ priority: fields.priority });
  if (isSpecErrors(read)) return new ErrorReply(422, read.message, { details: read.details });
  const priority = read.settings?.priority;
  if (priority === undefined) return new ErrorReply(422, '"priority" is required');
  const change = { type: 'set-priority', jobId: id, priority, isAdmin: request.permissions.isAdmin } as const;
  return refusalIfUnknown(request, id) ?? submitJobChange(request, change, 200, () => showJob(request, id));
}

export function setJobSchedulesEnabled(request: ApiRequest, id: string, isEnabled: boolean): Reply | Promise<Reply> {
  const change = { type: 'switch-job', jobId: id, isEnabled } as const;
  return refusalIfUnknown(request, id) ?? submitJobChange(request, change, 200, () => showJob(request, id));
}

function refusalIfUnknown(request: ApiRequest, id: string): ErrorReply | undefined {
  const job = request.services.jobs.findJob(id);
  return job === undefined || !request.permissions.maySee(job.spec.run) ? unknownJob(id) : undefined;
}

function writeNewRun(answer: JobChangeResult): Reply {
  return jsonReply(answer.type === 'run' ? withoutFileContents(answer.run) : {}, { status: 201 });
}

function isTexts(value: unknown): value is Readonly<Record<string, string>> {
  return isJsonObject(value) && Object.values(value).every((text) => typeof text === 'string');
}
