/** Formats jobs and runs as JSON records (docs/schemas/job-list.json). */

import { describeWaitReason } from '../../../services/api/messages/queue-messages.js';
import type { JobReport, QueueEntry } from '../../../services/api/reports.js';
import { isRunFinished, type Run, type RunMember } from '../../../services/records/jobs.js';
import { priorityOf } from '../../../services/spec/priority.js';
import { labelOfJob } from '../../../wire/job-label.js';

export function jobToJson({
  nextDueAt,
  runs: [last],
  spec,
  used,
  verdict,
  version,
}: JobReport): Readonly<Record<string, unknown>> {
  return {
    id: spec.id,
    version,
    schedules: spec.schedules.map(({ cron, enabled, timezone }) => ({ cron, timezone, enabled })),
    after: spec.dependencies ?? [],
    priority: priorityOf(spec.run),
    next_at: timeOf(nextDueAt),
    used_cpus: used?.cpus,
    used_mem_mb: used?.memMb,
    working_set_mb: used?.workingSetMb,
    last_run: last === undefined ? null : jobRunToJson(last),
    verdict,
    label: labelOfJob(spec),
  };
}

export function jobRunToJson(run: Run): Readonly<Record<string, unknown>> {
  return {
    id: run.id,
    state: run.state,
    due_at: timeOf(run.dueAt),
    started_at: timeOf(run.startedAt),
    ended_at: timeOf(run.endedAt),
    attempt: run.attempt,
    exit_status: run.exitStatus ?? null,
    message: run.message ?? null,
    task: run.taskId,
    host: run.place?.host ?? null,
    blocked_by: run.blockedBy?.map(({ jobId, on, runId }) => ({ job: jobId, run: runId, on })),
    counts: run.members,
    failed_index: run.failedIndex,
    preemptions: run.preemptions,
    account: run.account,
    cpu_seconds: run.usage?.cpuSeconds,
    peak_mem_mb: run.usage?.peakMemMb,
    peak_working_set_mb: run.usage?.peakWorkingSetMb,
    stopped_by: isRunFinished(run) ? run.stoppedBy : undefined,
  };
}

export function runMemberToJson({ attempt, exitStatus, host, index, message, state, taskId }: RunMember): object {
  return {
    index,
    state,
    attempt,
    exit_status: exitStatus ?? null,
    message: message ?? null,
    task: taskId,
    host: host ?? null,
  };
}

export function queuedRunToJson(queued: QueueEntry): object {
  const { account = null, activity, jobId, needs, position = null, priority, reason, role, runId, since } = queued;
  const { count, cpus, disk, gpus, isGang, mem } = needs;
  return {
    position,
    job: jobId,
    run: runId,
    role,
    account,
    priority,
    needs: { tasks: count, gang: isGang, cpus, mem, disk, gpus },
    since: timeOf(since),
    reason: reason?.type ?? 'none',
    message: reason ? describeWaitReason({ ...queued, reason }) : '',
    expected_at: timeOf(reason?.type === 'claim' ? reason.expectedAt : undefined),
    estimated_start_at: timeOf(queued.estimatedStartAt),
    usage_share: queued.usageShare ?? null,
    label: queued.label ?? null,
    state: queued.state,
    placed_tasks: activity?.tasks,
    hosts: activity?.hosts ?? [],
    deadline_at: timeOf(activity?.deadlineAt),
    gpu_utilization: activity?.gpuUtilization ?? null,
  };
}

function timeOf(unixMs: number | undefined): string | null {
  return unixMs === undefined ? null : new Date(unixMs).toISOString();
}
