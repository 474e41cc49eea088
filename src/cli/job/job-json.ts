/** Formats jobs and runs as table rows and as JSON records (docs/schemas/job-list.json). */

import { formatAge, formatAgeSince, formatElapsedMs } from '../../base/text/format.js';
import { priorityOf } from '../../services/api/definitions.js';
import { describeWaitReason } from '../../services/api/messages/queue-messages.js';
import type { Run, RunMember } from '../../services/api/records/jobs.js';
import type { QueuedRun } from '../../services/api/records/queues.js';
import type { JobReport } from '../../services/api/reports.js';
import { type Column, sanitizeCell } from '../../views/fields/field.js';
import type { Severity } from '../../views/fields/rows.js';
import {
  compareJobs,
  earlierSuccessCount,
  runStateLabel,
  scheduleText,
  severityOfRun,
} from '../../views/fields/services/job.js';
import type { QueueRow } from '../../views/fields/services/service-rows.js';

export interface JobRow {
  readonly severity: Severity;
  readonly report: JobReport;
}

/** Returns the rows sorted with failed jobs first, then by name. */
export function jobRows(reports: readonly JobReport[]): readonly JobRow[] {
  return reports.toSorted(compareJobs).map((report) => ({ severity: severityOfRun(report.runs[0]), report }));
}

export const JOB_COLUMNS: readonly Column<JobRow>[] = [
  column('job', 'JOB', 1, ({ spec }) => sanitizeCell(spec.id), { isFlexible: true, maxWidth: 60 }),
  column('last', 'LAST RUN', 1, ({ runs: [run] }) => (run ? runStateLabel(run) : '-'), { isState: true }),
  {
    ...column('ended', 'AGE', 3, () => ''),
    align: 'right',
    text: ({ report }, { now }) => ageOf(report.runs[0], now),
  },
  {
    ...column('next', 'NEXT IN', 2, () => ''),
    align: 'right',
    text: ({ report }, { now }) =>
      report.nextDueAt === undefined ? '-' : formatAge(Math.max(0, report.nextDueAt / 1000 - now)),
  },
  column('schedule', 'SCHEDULE', 4, ({ spec }) => sanitizeCell(scheduleText(spec))),
  column('succeeded', 'SUCCEEDED', 5, ({ runs: [run] }) => {
    if (run?.members === undefined) return '-';
    const earlier = earlierSuccessCount(run);
    return `${earlier + run.members.succeeded}/${earlier + run.members.total}`;
  }),
];

export const QUEUE_COLUMNS: readonly Column<QueueRow>[] = [
  queueColumn('pos', 1, ({ position }) => String(position ?? '-'), { align: 'right' }),
  queueColumn('run', 1, ({ name }) => name, { isState: true }),
  queueColumn('role', 2, ({ role }) => sanitizeCell(role)),
  queueColumn('by', 4, ({ account }) => sanitizeCell(account)),
  queueColumn('priority', 5, ({ priority }) => String(priority), { align: 'right' }),
  queueColumn('needs', 6, ({ needs }) => needs),
  queueColumn('waited', 3, ({ since }, { now }) => formatAgeSince(since, now), { align: 'right' }),
  queueColumn('reason', 1, ({ note }) => sanitizeCell(note), { isFlexible: true, width: 45 }),
];

function queueColumn(
  key: string,
  priority: number,
  text: Column<QueueRow>['text'],
  more: Partial<Column<QueueRow>> = {},
): Column<QueueRow> {
  return { key, heading: key.toUpperCase(), align: 'left', priority, width: key.length, text, ...more };
}

function column(
  key: string,
  heading: string,
  priority: number,
  text: (report: JobReport) => string,
  more: Partial<Column<JobRow>> = {},
): Column<JobRow> {
  return { key, heading, align: 'left', priority, width: heading.length, text: ({ report }) => text(report), ...more };
}

function ageOf(run: Run | undefined, now: number): string {
  return formatAgeSince(run && (run.endedAt ?? run.startedAt ?? run.dueAt) / 1000, now);
}

/** Formats a run's duration, such as `4s`, or `-` if it never started. */
export function formatRunDuration({ endedAt, startedAt }: Run, nowMs: number): string {
  return startedAt === undefined ? '-' : formatElapsedMs((endedAt ?? nowMs) - startedAt);
}

export function jobToJson({ nextDueAt, runs: [last], spec, version }: JobReport): Readonly<Record<string, unknown>> {
  return {
    id: spec.id,
    version,
    schedules: spec.schedules.map(({ cron, enabled, timezone }) => ({ cron, timezone, enabled })),
    after: spec.dependencies ?? [],
    priority: priorityOf(spec.run),
    next_at: timeOf(nextDueAt),
    last_run: last === undefined ? null : jobRunToJson(last),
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

export function queuedRunToJson(queued: QueuedRun): object {
  const { account = null, jobId, needs, position = null, priority, reason, role, runId, since } = queued;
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
    reason: reason.type,
    message: describeWaitReason(queued),
    expected_at: timeOf(reason.type === 'claim' ? reason.expectedAt : undefined),
  };
}

function timeOf(unixMs: number | undefined): string | null {
  return unixMs === undefined ? null : new Date(unixMs).toISOString();
}
