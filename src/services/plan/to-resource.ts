/** Converts the reports of `/mesoctl/v1` to the resources of `/mesoctl/v2`. Pure. */

import { exitStatusOf } from '../../client/task-exit.js';
import { labelOfJob } from '../../wire/job-label.js';
import { formatFailedCheckCause } from '../api/messages/failed-check.js';
import type { AppReport, InstanceReport, JobReport, RunMembersPage, RunReport, VolumeReport } from '../api/reports.js';
import type {
  AppResource,
  AppSummary,
  JobResource,
  JobSummary,
  RunResource,
  RunSummary,
  TaskResource,
  VolumeResource,
} from '../api/resources.js';
import { toNativeDocument } from '../formats/native/print-document.js';
import { formatContainerTaskId, parseTaskId } from '../records/instance-id.js';
import { type EndedTask, findContainerStatus, type Instance, type InstancePhase } from '../records/instances.js';
import { isRunFinished, type Run, type RunMember, type RunState } from '../records/jobs.js';
import { sharedVolumeIn } from '../records/reservations.js';
import { splitSharedVolume } from '../spec/shared-volumes.js';

type TaskState = TaskResource['state'];

export const MAX_RUNS_IN_JOB = 20;

const STATE_OF_PHASE: Readonly<Record<InstancePhase, TaskState>> = {
  waiting: 'waiting',
  placed: 'starting',
  starting: 'starting',
  running: 'running',
  unreachable: 'unreachable',
  replaced: 'unreachable',
  stopping: 'stopping',
};

const STATE_OF_RUN: Readonly<Record<RunState, TaskState>> = {
  waiting: 'waiting',
  starting: 'starting',
  running: 'running',
  succeeded: 'succeeded',
  failed: 'failed',
  'timed-out': 'failed',
  stopped: 'stopped',
  missed: 'stopped',
  skipped: 'stopped',
};

export function toAppSummary(report: AppReport): AppSummary {
  const { addresses, id, ready, spec, verdict, version, versions, wanted } = report;
  const { labels, pod, role } = spec;
  const number = versions[0]?.number ?? versions.length;
  return {
    name: id.slice(1),
    kind: pod ? 'pod' : 'app',
    role,
    labels,
    version,
    number,
    wanted,
    ready,
    addresses,
    verdict,
  };
}

/**
 * Converts an app report to its `/mesoctl/v2` resource. `report` must be the detailed single-app report, with instances
 * and file contents. Instances whose version differs from `current`, the app's `lastConfigChangeAt`, are outdated.
 * Reports lack that field, so it defaults to the rollout's target.
 */
export function toAppResource(report: AppReport, current = report.rollout?.to): AppResource {
  const { endedTasks = [], instances = [], spec } = report;
  const isOutdated = ({ version }: InstanceReport) => version !== (current ?? version);
  return {
    ...toAppSummary(report),
    ready_outdated: instances.filter((one) => one.isReady && one.phase === 'running' && isOutdated(one)).length,
    definition: toNativeDocument(spec),
    image_digests: report.imageDigests,
    tasks: instances.flatMap((instance) =>
      toInstanceTasks(instance, spec).map((task) => ({
        ...task,
        ready: instance.isReady && task.state === 'running',
        outdated: isOutdated(instance),
        address: instance.address,
        member: instance.member,
        leader: spec.leader && instance.isLeader === true,
      })),
    ),
    ended_tasks: endedTasks.map(toEndedTask),
  };
}

/**
 * Returns the task of an app's instance, or one task for each container of a pod. Returns none for a finished instance,
 * whose tasks are listed with the ended tasks.
 */
export function toInstanceTasks(
  instance: Omit<Instance, 'configId'>,
  { pod }: AppReport['spec'],
): readonly TaskResource[] {
  const { ends, finished, id: instanceId, incarnation, phase, place } = instance;
  if (finished !== undefined) return [];
  const containers = place?.containers ?? (place ? undefined : pod?.containers.map(({ name }) => name));
  return (containers ?? [undefined]).map((container) => {
    const id = formatContainerTaskId({ instanceId, incarnation }, container);
    const status = container === undefined ? instance.task : findContainerStatus(instance, container);
    const task = { id, container, agent_id: place?.agentId, host: place?.host, started_at: toTime(status?.startedAt) };
    const end = ends?.find(({ name }) => name === container);
    if (end !== undefined) return { ...task, ...describeEnd(end) };
    return { ...task, state: STATE_OF_PHASE[phase], message: formatFailedCheckCause(instance) ?? status?.message };
  });
}

export function toEndedTask(task: EndedTask): TaskResource {
  const { agentId, endCause: cause, taskId } = task;
  return { id: taskId, container: parseTaskId(taskId)?.container, agent_id: agentId, cause, ...describeEnd(task) };
}

function describeEnd({ at, message, state }: Pick<EndedTask, 'at' | 'message' | 'state'>) {
  const failure = state === 'TASK_KILLED' ? 'stopped' : 'failed';
  const outcome = state === 'TASK_FINISHED' ? 'succeeded' : failure;
  const exit_status = outcome === 'succeeded' ? 0 : exitStatusOf({ message });
  return { state: outcome, ended_at: toTime(at), exit_status, message } as const;
}

export function hasTaskEnded({ state }: TaskResource): boolean {
  return state === 'succeeded' || state === 'failed' || state === 'stopped';
}

export function toJobSummary({ nextDueAt, spec, verdict, version }: JobReport): JobSummary {
  return { name: spec.id, role: spec.run.role, labels: spec.labels, version, next_run_at: toTime(nextDueAt), verdict };
}

export function toJobResource(report: JobReport): JobResource {
  return {
    ...toJobSummary(report),
    definition: toNativeDocument(report.spec),
    image_digests: report.imageDigests,
    runs: report.runs.slice(0, MAX_RUNS_IN_JOB).map(toRunSummary),
  };
}

export function toRunSummary(run: RunReport): RunSummary {
  const { account, activity, attempt, id, members, state, verdict } = run;
  const { cpus, disk, gpus, mem } = run.spec.run;
  return {
    id,
    job: run.jobId,
    role: run.spec.run.role,
    state,
    attempt,
    created_at: new Date(run.dueAt).toISOString(),
    estimated_start_at: toTime(run.queued?.estimatedStartAt),
    usage_share: run.queued?.usageShare,
    started_at: toTime(run.startedAt),
    ended_at: toTime(run.endedAt),
    // Omit the exit status of an unfinished run: while waiting for a retry, it holds the previous attempt's status.
    exit_status: isRunFinished(run) ? run.exitStatus : undefined,
    counts: members,
    failed_index: run.failedIndex,
    verdict,
    account,
    label: labelOfJob(run.spec),
    resources: { cpus, mem_mb: mem, disk_mb: disk, gpus },
    hosts: activity?.hosts,
    deadline_at: toTime(activity?.deadlineAt),
    gpu_utilization: activity?.gpuUtilization,
  };
}

/**
 * Converts a run report to its `/mesoctl/v2` resource. The tasks come from the given page of members for an array or
 * gang, and from the run's attempts otherwise.
 */
export function toRunResource(run: RunReport, { members, next }: RunMembersPage): RunResource {
  return {
    ...toRunSummary(run),
    definition: toNativeDocument(run.spec),
    image_digests: run.imageDigests,
    lease_expired: run.state === 'stopped' ? run.hasLeaseExpired : undefined,
    tasks: run.members === undefined ? toRunTasks(run) : members.map(toMemberTask),
    next: next?.toString(),
  };
}

/** Returns one task for each recorded attempt, oldest first, for a run that is neither an array nor a gang. */
export function toRunTasks(run: Run): readonly TaskResource[] {
  const { earlierTasks = [], ending, endedAt, place, startedAt } = run;
  const earlier = earlierTasks.map(toEndedTask).reverse();
  if (place === undefined && isRunFinished(run)) return earlier;
  const task = toMemberTask({ ...run, index: undefined, agentId: place?.agentId, host: place?.host });
  const state = ending !== undefined && task.state !== 'unreachable' ? 'stopping' : task.state;
  // `startedAt` is the start of the first attempt, so omit it for a retry.
  const started_at = earlier.length === 0 ? toTime(startedAt) : undefined;
  return [...earlier, { ...task, state, started_at, ended_at: toTime(endedAt) }];
}

export function toMemberTask(member: Omit<RunMember, 'index'> & Pick<Run, 'index'>): TaskResource {
  const { agentId, containerId, exitStatus, host, index, isAgentLost, message, state, taskId } = member;
  const task = { id: taskId, state: STATE_OF_RUN[state], index, agent_id: agentId, host };
  const cause = state === 'succeeded' ? 'exited' : member.endCause;
  if (hasTaskEnded(task)) return { ...task, exit_status: exitStatus, cause, message };
  // Keep the message of a waiting member. Its earlier tasks are not stored, so nothing else explains the retry.
  if (state === 'waiting' && index !== undefined) return { ...task, message };
  return isAgentLost === true ? { ...task, state: 'unreachable' } : { ...task, container_id: containerId };
}

export function toVolumeResource(report: VolumeReport): VolumeResource {
  const { agentId, appId, host, id, instanceId, path, role, size, state, storage } = report;
  const name = sharedVolumeIn(report);
  const app = name === undefined ? appId.slice(1) : splitSharedVolume(name).project;
  const written_at = toTime(report.writtenAt);
  return {
    id,
    name,
    app,
    instance: instanceId,
    role,
    agent_id: agentId,
    host,
    path,
    size_mb: size,
    state,
    written_at,
    storage_class: storage?.className,
    provider_id: storage?.providerId,
    storage_state: storage?.state,
  };
}

function toTime(unixMs: number | undefined): string | undefined {
  return unixMs === undefined ? undefined : new Date(unixMs).toISOString();
}
