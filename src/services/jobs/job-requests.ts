/** Handles requests that change jobs and runs. */

import type { Random } from '../../base/random.js';
import {
  type BoundRoles,
  countLimit,
  findExceededLimit,
  findExceededRoleShare,
  findExceededTeamShare,
  isBoundTo,
  shareOf,
} from '../../security/rules/shares.js';
import { type Teams, teamOf } from '../../security/rules/teams.js';
import { BACKUP_INIT_VARIABLE, BACKUP_PLAN_VARIABLE, BACKUP_SHRINK_VARIABLE } from '../../wire/backup-task.js';
import { describeUnavailableSecret } from '../api/messages/secret-messages.js';
import { jobIdInChange, specsInChanges } from '../core/protocol/job-change.js';
import type { JobSchedulerContext } from '../core/protocol/job-hooks.js';
import type { JobChange, JobChangeResult } from '../core/protocol/job-protocol.js';
import { isBackupJob, isBackupReadJob } from '../core/state/backup-jobs.js';
import { authorOf, isRunFinished, isStopping, type Job, type Run } from '../records/jobs.js';
import { manualRunId } from '../records/run-id.js';
import { isDeepEqual } from '../spec/configuration.js';
import { selectPins } from '../spec/image-digests.js';
import { type JobSpec, type RunSpec, type Schedule, withRunSettings } from '../spec/job-spec.js';
import { validateBatchSettings, validateJobDependencies } from '../spec/rules/batch-rules.js';
import {
  cycleMessage,
  hasChildrenMessage,
  parentsFirst,
  unknownParentMessage,
} from '../spec/rules/dependency-graph.js';
import { validateRunPaths } from '../spec/run-command.js';
import { type NextDueTimeFn, nextJobDueTime } from '../spec/schedule/job-due-time.js';
import { readSchedules } from '../spec/schedule/read-schedules.js';
import { type FieldError, isSpecErrors, SpecErrors } from '../spec/spec-errors.js';
import { authorField, authorOfDefinition, authorOfRun, type RunOverrides } from './authors.js';
import type { DependencyTracker } from './dependency-tracker.js';
import type { JobTable } from './job-table.js';
import { type ArrayRest, findArrayRest } from './member-rules.js';
import { newRun } from './run.js';
import { changeRun, checkRunChange, mayExceedMaximums, withExemption } from './run-changes.js';
import { conditionsOfRetry, withConditions } from './run-conditions.js';
import { type RunTracker, withRunLimits } from './run-tracker.js';
import { withNextDueTime } from './served-times.js';
import { selectIndexesToStop } from './stopped-indexes.js';

export interface JobRequestContext {
  readonly table: JobTable;
  readonly tracker: RunTracker;
  readonly dependencies: DependencyTracker;
  readonly host: JobSchedulerContext;
  readonly nextDue: NextDueTimeFn;
  readonly random: Random;
  /** True if `checkJobChanges` has validated the graph that results from the whole request. */
  readonly isGraphChecked?: boolean;
}

type PutJob = Extract<JobChange, { readonly type: 'put-job' }>;
type SwitchJob = Extract<JobChange, { readonly type: 'switch-job' }>;
type SetPriority = Extract<JobChange, { readonly type: 'set-priority' }>;
type RunJob = Extract<JobChange, { readonly type: 'run-job' }>;
type StopRun = Extract<JobChange, { readonly type: 'stop-run' }>;
type RetryRun = Extract<JobChange, { readonly type: 'retry-run' }>;
type RunRequest = RunOverrides &
  Pick<RunJob, 'account' | 'after' | 'boundRoles' | 'isAttached' | 'isSuspended' | 'leaseSeconds'> & {
    readonly rest?: ArrayRest | undefined;
    /** The run whose overrides a retry reuses. */
    readonly retried?: Run | undefined;
  };

/** Number of waiting and blocked runs in the cluster at which requests for more are refused. */
const WAITING_RUNS = countLimit(10_000, 'waiting runs');

export function handleJobRequest(change: JobChange, context: JobRequestContext): JobChangeResult {
  const refusal = protectBackupJobs(change, context);
  if (refusal !== undefined) return refusal;
  if (change.type === 'put-job') return defineJob(change, context);
  const job = context.table.findJob(change.jobId);
  if (job === undefined) return { type: 'unknown', what: `Job '${change.jobId}'` };
  switch (change.type) {
    case 'delete-job':
      return deleteJob(job, change, context);
    case 'run-job':
      return runJob(job, change, context);
    case 'stop-run':
      return stopRun(job, change, context);
    case 'change-run':
      return changeRun(change, context);
    case 'renew-job':
      context.table.jobLeases.renew(change.jobId, job.leaseSeconds, context.host);
      return { type: 'done' };
    case 'renew-run':
      context.tracker.renewLease(change.runId, context.host);
      return { type: 'done' };
    case 'retry-run':
      return retryRun(job, change, context);
    case 'switch-job':
      return switchJob(job, change, context);
    case 'set-priority':
      return setPriority(job, change, context);
  }
}

/** Returns the first refusal among the definitions and new runs of one atomic request. Changes nothing. */
export function checkJobChanges(
  changes: readonly JobChange[],
  context: JobRequestContext,
): JobChangeResult | undefined {
  const specs = specsInChanges(changes);
  for (const change of changes) {
    const spec = specs.get(jobIdInChange(change)) ?? context.table.findJob(jobIdInChange(change))?.spec;
    let result = protectBackupJobs(change, context);
    if (result !== undefined) return result;
    if (change.type === 'put-job') result = defineJob({ ...change, isDryRun: true }, context);
    else if (change.type === 'run-job' && spec !== undefined) result = prepareRun(spec, change, context);
    else if (change.type === 'change-run') result = checkRunChange(change, context);
    if (result?.type === 'refused') return result;
  }
  return checkGraph(specs, context);
}

/**
 * Refuses a client's change of a backup job, except to stop or retry a run, or to start one without overrides other
 * than the flags of `volume backup`. Also refuses a dependency on a backup job, and concurrent runs, which would prune
 * each other's snapshots. A job that reads a repository can only be renewed and deleted.
 */
function protectBackupJobs(change: JobChange, { table }: JobRequestContext): JobChangeResult | undefined {
  if (change.isOwn || change.type === 'stop-run') return undefined;
  const id = jobIdInChange(change);
  const readsBackups =
    isBackupReadJob(table.jobs.get(id)?.spec) || (change.type === 'put-job' && isBackupReadJob(change.spec));
  if (readsBackups && change.type !== 'renew-job' && change.type !== 'delete-job')
    return refuse(409, `cannot change or start "${id}": only the scheduler defines jobs that read backups`);
  const isBackup = (other: string) => isBackupJob(table.jobs.get(other)?.spec);
  if (change.type === 'put-job' && change.spec.dependencies?.some(isBackup))
    return refuse(422, `job "${id}" cannot depend on a backup job, which is replaced when its volumes move`);
  // The scheduler parses that variable of a run, to find the volumes that it waits for.
  const runEnv = change.type === 'run-job' ? { ...change.spec?.run.env, ...change.env } : {};
  if (BACKUP_PLAN_VARIABLE in runEnv && !isBackup(id))
    return refuse(422, `cannot start "${id}": the variable ${BACKUP_PLAN_VARIABLE} is reserved for backups. Remove it`);
  if (!isBackup(id) && !(change.type === 'put-job' && isBackupJob(change.spec))) return undefined;
  const isPlainRun =
    change.type === 'run-job' &&
    [
      change.spec,
      change.args,
      ...Object.values({
        ...change.env,
        ...change.settings,
        [BACKUP_INIT_VARIABLE]: undefined,
        [BACKUP_SHRINK_VARIABLE]: undefined,
      }),
    ].every((one) => one === undefined);
  if (!isPlainRun && change.type !== 'retry-run')
    return refuse(409, `cannot change the backup job "${id}": change the key "backup" of its app or project`);
  return table.liveOf(id).size === 0 ? undefined : refuse(409, `cannot start "${id}": a backup is already running`);
}

/**
 * Whether an active backup run with the same secrets is initializing the repository. Two concurrent `restic init` can
 * both succeed, and leave the repository unreadable.
 */
function isCreatingRepository(table: JobTable, { secrets }: RunSpec): boolean {
  return [...table.jobs.values()]
    .filter(({ spec }) => isBackupJob(spec) && isDeepEqual(spec.run.secrets, secrets))
    .some(({ spec }) => [...table.liveOf(spec.id).values()].some((run) => run.spec.run.env[BACKUP_INIT_VARIABLE]));
}

function whyNotUseRole({ id, run: { role } }: JobSpec, host: JobSchedulerContext): string | undefined {
  const cause = findExceededRoleShare(host.teams, host.rolesInUse(), [role]);
  return host.findOtherOwner(id, role) ?? (cause && `cannot store job "${id}": ${cause}. Use an existing role`);
}

/** Refuses to replace a leased job, because its expiry would delete a definition that its client did not create. */
function defineJob(change: PutJob, context: JobRequestContext): JobChangeResult {
  const { spec } = change;
  if (context.table.jobs.get(spec.id)?.leaseSeconds !== undefined && !context.host.isInProject(spec))
    return refuse(409, `cannot replace job "${spec.id}": a client has leased it. Choose another name, or delete it`);
  return putJob(change, context);
}

/** `owner` is the account whose limits apply, and to which scheduled runs are charged. */
function putJob(
  {
    account,
    basedOn,
    imageDigests,
    isDryRun = false,
    isNew = false,
    isTemporary,
    leaseSeconds,
    spec,
    submission,
  }: PutJob,
  context: JobRequestContext,
  owner = account,
): JobChangeResult {
  const { dependencies, table, host, nextDue } = context;
  const now = host.now.unixMs;
  const before = table.findJob(spec.id);
  if (before !== undefined && isNew) return refuse(409, `a job with id "${spec.id}" already exists`);
  if (basedOn !== undefined && basedOn !== before?.version)
    return refuse(409, `job "${spec.id}" was modified concurrently; no change was applied`);
  const taken = table.jobs.get(spec.id)?.spec.run.role === spec.run.role ? undefined : whyNotUseRole(spec, host);
  if (taken !== undefined) return refuse(409, taken);
  const schedules = readSchedules(spec.schedules, now, before?.spec.schedules);
  if (isSpecErrors(schedules)) return refuseInvalid(schedules.errors);
  const errors = [...validateJobDependencies(spec)];
  if (errors.length > 0) return refuseInvalid(errors);
  // Enforce run limits only if the run spec changes, so that a job that predates a limit can still be suspended or
  // rescheduled.
  const charged = { account: owner, ...host.runLimits.epochField(owner, owner === account ? undefined : before) };
  const obstacle = findLimitObstacle(spec, host.runLimits.accountOf(charged), host);
  if (obstacle !== undefined && !isBackupJob(spec) && !isDeepEqual(before?.spec.run, spec.run))
    return refuse(422, `cannot store job "${spec.id}": ${obstacle}`);
  const author = authorOfDefinition(before, spec.run, account);
  // Otherwise the owner of the secret could adopt this change unawares, with the next edit of the job.
  const changesAuthor = before === undefined || author !== authorOf(before);
  const tied = changesAuthor ? whyNotUseSecrets({ spec, account: author }, host) : undefined;
  if (tied !== undefined) return refuse(409, `cannot store job "${spec.id}": ${tied}`);
  if (isDryRun) return { type: 'done' };
  const refusal = context.isGraphChecked === true ? undefined : checkGraph(new Map([[spec.id, spec]]), context);
  if (refusal !== undefined) return refusal;
  const retained = { ...spec, schedules };
  // Keep the due time if the schedules are unchanged, so that an unrelated edit does not skip a run that is just due.
  const isSame = before !== undefined && timesOf(before.spec.schedules) === timesOf(schedules);
  const nextDueAt = isSame ? before.nextDueAt : nextJobDueTime(retained, now, nextDue);
  const changedAt = Math.max(now, before === undefined ? 0 : Date.parse(before.version) + 1);
  const succeededParents = spec.suspended
    ? undefined
    : before?.succeededParents?.filter((id) => spec.dependencies?.includes(id));
  const serial = before === undefined ? table.lastSerial + 1 : before.serial;
  const version = new Date(changedAt).toISOString();
  const changed = {
    spec: retained,
    version,
    serial,
    served: before?.served,
    ...charged,
    ...authorField(author, owner),
    succeededParents,
    isTemporary,
  };
  // If the request changes the container and has no digests, unpin the images that are always pulled.
  const omitsAlwaysPulled = imageDigests === undefined && !isDeepEqual(before?.spec.run.container, spec.run.container);
  const pins = selectPins(spec.run, imageDigests ?? before?.imageDigests, { omitsAlwaysPulled });
  // A project that adopts a leased job owns it from then on.
  const lease = leaseSeconds ?? (host.isInProject(spec) ? undefined : before?.leaseSeconds);
  const job = withNextDueTime({ ...changed, submission, imageDigests: pins, leaseSeconds: lease }, nextDueAt, nextDue);
  table.restore(spec.id, host);
  if (before !== undefined) host.countRole(before.spec.run.role, -1);
  host.countRole(spec.run.role, 1);
  table.putJob(job, host);
  dependencies.jobChanged(spec.id, before?.spec, spec);
  if (!isDeepEqual(before?.spec, job.spec)) recordInHistory(host, job, before ? 'changed' : 'created', account);
  return { type: 'job', job };
}

/** Returns why the account cannot run this definition under its run limits, which may supply the time limit. */
function findLimitObstacle(
  spec: JobSpec,
  account: string | undefined,
  { runLimits }: JobSchedulerContext,
): string | undefined {
  if (spec.run.requeue && runLimits.apply(spec, account).run.timeoutSeconds === undefined)
    return '--requeue needs a time limit. Set --kill-after ("timeout" in a file)';
  return runLimits.findExceeded(spec.run, account);
}

/** Returns the cause if the job or run names a secret that is tied to another job or account. */
function whyNotUseSecrets(run: Pick<Run, 'account' | 'spec'>, { secrets }: JobSchedulerContext): string | undefined {
  const secret = secrets.findUnavailableFor(run);
  return secret?.tie && `${describeUnavailableSecret(secret)}. Use a secret of your own`;
}

/** Records a job's change in the cluster's history. Temporary jobs are skipped, because each is just a single run. */
function recordInHistory(host: JobSchedulerContext, { isTemporary, spec }: Job, text: string, author?: string): void {
  if (isTemporary !== true)
    host.push({ type: 'afterPersist', kind: 'record-change', change: { at: host.now.unixMs, spec, text, author } });
}

/** Validates the graph of jobs that results from storing `specs`. */
function checkGraph(
  specs: ReadonlyMap<string, JobSpec>,
  { dependencies, table }: JobRequestContext,
): JobChangeResult | undefined {
  const specOf = (id: string) => specs.get(id) ?? table.jobs.get(id)?.spec;
  const parents = [...specs.values()].flatMap((spec) => spec.dependencies ?? []);
  const unknown = parents.find((parent) => specOf(parent) === undefined);
  if (unknown !== undefined) return refuse(422, unknownParentMessage(unknown));
  // A job without children cannot close a cycle, so extending a long chain does not traverse it.
  const withChildren = [
    ...parents.filter((id) => specs.has(id)),
    ...[...specs.keys()].filter((id) => dependencies.childrenOf(id).length > 0),
  ];
  const { cycle } = parentsFirst(withChildren, (id) => specOf(id)?.dependencies);
  return cycle && { type: 'refused', status: 422, message: cycleMessage(cycle), jobIds: cycle };
}

function timesOf(schedules: readonly Schedule[]): string {
  return JSON.stringify(
    schedules.map(({ cron, dialect, enabled, start, timezone }) => [cron, start, dialect, timezone, enabled]),
  );
}

/** Enables or disables the schedules or dependencies of a job. Runs that were due while it was disabled are not made up. */
function switchJob(job: Job, { account, isEnabled }: SwitchJob, context: JobRequestContext): JobChangeResult {
  const { spec } = job;
  if (spec.dependencies !== undefined) {
    const suspended = isEnabled ? undefined : true;
    if (suspended === spec.suspended) return { type: 'job', job };
    return putJob({ type: 'put-job', spec: { ...spec, suspended }, account }, context);
  }
  if (spec.schedules.length === 0) return refuse(409, `job "${spec.id}" has no schedule to suspend or resume`);
  if (spec.schedules.every(({ enabled }) => enabled === isEnabled)) return { type: 'job', job };
  const schedules = spec.schedules.map((schedule) => ({ ...schedule, enabled: isEnabled }));
  return putJob({ type: 'put-job', spec: { ...spec, schedules }, account }, context);
}

/** An administrator changes the job on behalf of its owner, and may give its active runs more than their maximum. */
function setPriority(job: Job, change: SetPriority, context: JobRequestContext): JobChangeResult {
  const { account, jobId, priority } = change;
  const { role } = job.spec.run;
  const runs = [...context.table.liveOf(jobId).values()];
  const { runLimits } = context.host;
  const mayExceed = mayExceedMaximums(change);
  const findExceeded = (run: Run) => runLimits.findExceeded({ role, priority }, runLimits.accountOf(run));
  const overLimit = mayExceed ? undefined : runs.map(findExceeded).find(Boolean);
  if (overLimit !== undefined) return refuse(422, `cannot change the runs of job "${jobId}": ${overLimit}`);
  const withPriority = (spec: JobSpec): JobSpec => ({ ...spec, run: { ...spec.run, priority } });
  const { isTemporary, submission } = job;
  const owner = mayExceed ? job.account : account;
  const changed = withPriority(job.spec);
  // A job above its owner's limits could not be started again, so only its runs change then.
  const keepsJob =
    mayExceed && runs.length > 0 && runLimits.findExceeded(changed.run, runLimits.accountOf(job)) !== undefined;
  const result = keepsJob
    ? ({ type: 'job', job } as const)
    : putJob({ type: 'put-job', spec: changed, account, isTemporary, submission }, context, owner);
  if (result.type !== 'job') return result;
  // Runs that shared a definition keep sharing it, because placement caches its results by identity.
  const specs = new Map<JobSpec, JobSpec>();
  for (const run of runs) {
    // Skip runs from an earlier role of the job, because the priority was validated only against the current role's
    // limits.
    if (run.spec.run.role !== job.spec.run.role || run.spec.run.priority === priority) continue;
    const spec = specs.get(run.spec) ?? withPriority(run.spec);
    specs.set(run.spec, spec);
    const isExempt = findExceeded(run) !== undefined;
    context.tracker.put(withExemption({ ...run, spec }, 'max_priority', isExempt), context.host);
  }
  return result;
}

function deleteJob(
  job: Job,
  { account, hasLeaseExpired, stopsRuns }: Extract<JobChange, { readonly type: 'delete-job' }>,
  { dependencies, table, host, tracker }: JobRequestContext,
): JobChangeResult {
  const { spec } = job;
  if (!table.jobs.has(spec.id)) {
    table.archive.remove(spec.id, host);
    return { type: 'done' };
  }
  const jobIds = dependencies.childrenOf(spec.id);
  if (jobIds.length > 0) return { type: 'refused', status: 409, message: hasChildrenMessage(spec.id, jobIds), jobIds };
  const live = [...table.liveOf(spec.id).values()];
  if (!stopsRuns && live.some(({ ending }) => ending !== 'stopped'))
    return refuse(
      409,
      `cannot delete job "${spec.id}": it has ${live.length === 1 ? 'an active run' : `${live.length} active runs`}`,
    );
  for (const run of live) {
    tracker.drop(run, host, account);
    dependencies.runEnded({ ...run, state: 'stopped' });
  }
  dependencies.jobChanged(spec.id, spec, undefined);
  host.countRole(spec.run.role, -1);
  table.remove(spec.id, host, hasLeaseExpired);
  recordInHistory(host, job, 'deleted', account);
  return { type: 'done' };
}

function runJob({ imageDigests, spec }: Job, request: RunRequest, context: JobRequestContext): JobChangeResult {
  if (request.env?.[BACKUP_INIT_VARIABLE] && isCreatingRepository(context.table, spec.run))
    return refuse(409, `cannot start "${spec.id}": another backup is creating the repository. Wait, and omit --init`);
  // Disable retries for a manually started backup, so that the user sees a failure at once.
  const result = prepareRun(isBackupJob(spec) ? { ...spec, run: { ...spec.run, retries: 0 } } : spec, request, context);
  if (result.type !== 'run') return result;
  const run = {
    ...result.run,
    imageDigests: request.spec
      ? selectPins(request.spec.run, imageDigests, {
          omitsAlwaysPulled: !isDeepEqual(request.spec.run.container, spec.run.container),
        })
      : imageDigests,
  };
  context.table.restore(spec.id, context.host);
  context.dependencies.runCreated(run);
  context.tracker.put(run, context.host);
  return { type: 'run', run };
}

/** Builds and validates a new run, without storing it. */
function prepareRun(
  stored: JobSpec,
  {
    account,
    after = [],
    args,
    boundRoles,
    env,
    isAttached,
    isSuspended,
    leaseSeconds,
    rest,
    retried,
    settings,
    spec: definition,
  }: RunRequest,
  { table, host, random }: JobRequestContext,
): JobChangeResult {
  const spec = definition ?? stored;
  const { role } = (table.findJob(spec.id)?.spec ?? spec).run;
  // An archived job does not hold its role.
  const taken = table.archive.entries.has(spec.id) ? whyNotUseRole(spec, host) : undefined;
  if (taken !== undefined) return refuse(409, taken);
  if (definition !== undefined && definition.run.role !== role)
    return refuse(
      409,
      `cannot start job "${spec.id}" in role ${spec.run.role}: the job has role ${role}. Use another name, or none`,
    );
  const exceeded =
    findExceededTeamQueue(table, spec.run.role, host.teams) ?? findExceededQueueLimit(table, spec.run.role, boundRoles);
  if (exceeded !== undefined)
    return refuse(409, `cannot start job "${spec.id}": ${exceeded}. Stop some, or use an array`);
  const now = host.now.unixMs;
  const own = {
    ...withRunSettings(spec.run, settings),
    ...(rest && { array: rest.array, nodes: undefined }),
    env: { ...spec.run.env, ...env },
    ...(args === undefined ? {} : { cmd: undefined, args }),
  };
  const errors = [...validateBatchSettings(own), ...validateRunPaths(own)];
  if (own.interactive !== undefined && (own.array ?? own.nodes ?? own.output ?? own.error) !== undefined)
    return refuse(422, 'an interactive run cannot be an array or a gang, or have output files');
  if (own.interactive !== undefined && own.requeue) return refuse(422, 'an interactive run cannot be requeued');
  if (errors.length > 0) return refuseInvalid(errors);
  const obstacle = findLimitObstacle({ ...spec, run: own }, account, host);
  if (obstacle !== undefined) return refuse(422, `cannot start job "${spec.id}": ${obstacle}`);
  const jobAuthor = authorOfDefinition(table.findJob(spec.id), stored.run, account);
  const author = authorOfRun(
    { args, env, settings, spec: definition },
    jobAuthor,
    retried ? authorOf(retried) : account,
  );
  const tied = whyNotUseSecrets({ spec: { ...spec, run: own }, account: author }, host);
  if (tied !== undefined) return refuse(409, `cannot start job "${spec.id}": ${tied}`);
  const isAsIs = [definition, args, env, settings].every((override) => override === undefined);
  // A job that is only started by hand is a name for its runs, so a corrected command must clear its failure.
  const isAutomatic = stored.schedules.length > 0 || stored.dependencies !== undefined || host.isInProject(stored);
  const created = newRun({
    id: manualRunId(spec.id, now, random),
    spec: isAsIs && rest === undefined ? spec : { ...spec, run: own },
    arrayCount: rest?.arrayCount,
    given: isAsIs
      ? undefined
      : {
          hasArgs: args !== undefined,
          variables: Object.keys(env ?? {}),
          settings,
          hasDefinition: definition && true,
          ...(isAutomatic && commandLineOf(own) !== commandLineOf(stored.run) && { hasOtherCommand: true }),
        },
    account,
    ...host.runLimits.epochField(account),
    ...authorField(author, account),
    ...(isAttached === true ? { isAttached } : {}),
    leaseSeconds,
    ...(isSuspended && { hold: { since: now, account } }),
    dueAt: now,
    startBy: now + own.maxLaunchDelaySeconds * 1000,
  });
  const run = withConditions(withRunLimits(created, host), after, table);
  return typeof run === 'string' ? refuse(422, run) : { type: 'run', run };
}

/** Returns the command for comparison. A shell command is the same whether it is given as `cmd` or as `args`. */
function commandLineOf({ args = [], cmd }: RunSpec): string {
  return cmd ?? args.join(' ').replace(/^\/bin\/sh -c /, '');
}

/**
 * Returns an error if one more waiting run would exceed the cluster's limit or the caller's share of it. Each other
 * role adds at most the largest possible share to the total, because schedules and dependencies can create runs beyond
 * a share.
 */
function findExceededQueueLimit(table: JobTable, ownRole: string, boundRoles: BoundRoles): string | undefined {
  const largestShare = shareOf(WAITING_RUNS.max, 0);
  let total = 0;
  let own = 0;
  for (const [role, count] of table.waitingByRole) {
    const isOwn = isBoundTo(boundRoles, role);
    total += isOwn || role === ownRole ? count : Math.min(count, largestShare);
    if (isOwn) own += count;
  }
  const after = { total: total + 1, own: boundRoles === undefined ? 0 : own + 1 };
  return findExceededLimit(WAITING_RUNS, { total, own }, after);
}

function findExceededTeamQueue(table: JobTable, role: string, teams: Teams): string | undefined {
  const team = teamOf(teams, role);
  if (team === undefined) return undefined;
  let own = 0;
  for (const [other, count] of table.waitingByRole) if (teamOf(teams, other) === team) own += count;
  return findExceededTeamShare(WAITING_RUNS, team, own, own + 1);
}

function stopRun(
  { spec }: Job,
  { account, indexes, runId }: StopRun,
  { table, host, tracker }: JobRequestContext,
): JobChangeResult {
  const run = table.liveOf(spec.id).get(runId);
  if (run !== undefined && indexes !== undefined) {
    const selected = selectIndexesToStop(run, table.members, indexes);
    if (typeof selected === 'string') return refuse(422, selected);
    tracker.stopMembers(selected.run, selected.live, host, account);
  } else if (run !== undefined) tracker.stop(run, host, account);
  else if (!table.runsOf(spec.id).some(({ id }) => id === runId)) return unknownRun(spec, runId);
  // Programs stop their own runs by the thousand, which would flood the history.
  if (run !== undefined && !isStopping(run) && account !== run.account) {
    const text = `${indexes === undefined ? 'run' : 'indexes of run'} ${runId} stopped by ${account ?? 'an operator'}`;
    const change = { at: host.now.unixMs, spec: run.spec, text, author: account, isKill: true };
    host.push({ type: 'afterPersist', kind: 'record-change', change });
  }
  return { type: 'done' };
}

/**
 * Retries a finished run. Reuses the run's overriding definition if it had one. Otherwise uses the job's current
 * definition, because users often fix the job before retrying.
 */
function retryRun(
  job: Job,
  { account, boundRoles, isAttached, runId }: RetryRun,
  context: JobRequestContext,
): JobChangeResult {
  const run = context.table.runsOf(job.spec.id).find(({ id }) => id === runId);
  if (run === undefined) return unknownRun(job.spec, runId);
  if (!isRunFinished(run))
    return refuse(409, `cannot retry ${runId}: the run is still active. Wait for it, or stop it`);
  if (run.spec.run.interactive !== undefined)
    return refuse(409, `cannot retry ${runId}: the run was interactive. Start a new run instead`);
  const rest = findArrayRest(run, context.table.findMembers(runId));
  if (typeof rest === 'string') return refuse(409, `cannot retry ${runId}: ${rest}. Start a new run instead`);
  // What an administrator has granted does not pass to the retry.
  const spec = run.exemptions === undefined ? run.spec : context.host.runLimits.apply(run.spec, account);
  return runJob(
    job,
    {
      ...overridesOf({ ...run, spec }),
      rest,
      retried: run,
      after: conditionsOfRetry(run),
      account,
      boundRoles,
      isAttached,
    },
    context,
  );
}

function overridesOf({ given, spec }: Run): RunOverrides {
  if (given === undefined) return {};
  if (given.hasDefinition) return { spec };
  const { run } = spec;
  const variables = new Set(given.variables);
  const env = Object.fromEntries(Object.entries(run.env).filter(([name]) => variables.has(name)));
  return { args: given.hasArgs ? run.args : undefined, env, settings: given.settings };
}

function unknownRun({ id }: JobSpec, runId: string): JobChangeResult {
  return { type: 'unknown', what: `Run '${runId}' of job '${id}'` };
}

function refuse(status: 409 | 422, message: string): JobChangeResult {
  return { type: 'refused', status, message };
}

function refuseInvalid(errors: readonly FieldError[]): JobChangeResult {
  const message = errors.map(({ why }) => why).join('; ');
  return { type: 'refused', status: 422, message, errors: new SpecErrors('rule', errors) };
}
