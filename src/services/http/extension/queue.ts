/**
 * GET /mesoctl/v1/queue?role=ROLE&first=100: the waiting runs that the caller may see, with their reasons. With
 * `all=true`, the other active runs follow them.
 */

import { labelOfJob } from '../../../wire/job-label.js';
import type { QueueEntry, RunActivity } from '../../api/reports.js';
import { findStall, HIDDEN_WORK, redactWaitReason } from '../../core/read/job-facts.js';
import { isRunFinished, type Run } from '../../records/jobs.js';
import type { QueuedRun } from '../../records/queues.js';
import { jobIdFromRunId } from '../../records/run-id.js';
import { priorityOf } from '../../spec/priority.js';
import type { ApiRequest } from '../api-request.js';
import { toJsonArrayInTimeSlices } from '../in-slices.js';
import { visibleRuns } from '../metronome/metronome-api.js';
import { isErrorReply, type Reply } from '../reply.js';
import { describeActivity } from './run-activity.js';

export async function listQueue(request: ApiRequest): Promise<Reply> {
  const first = request.integer('first', Number.POSITIVE_INFINITY);
  if (isErrorReply(first)) return first;
  const [queue, role, all] = [new VisibleQueue(request), request.query.get('role') ?? undefined, request.flag('all')];
  const waiting = queue.list(role);
  const rows = all ? [...waiting, ...listStarted(request, role, waiting)] : waiting;
  const write = (row: QueueEntry): QueueEntry[] => {
    const run = request.services.jobs.findRun(row.runId);
    // A started array keeps the state `running` while none of its indexes has a task.
    const state = run?.members?.active === 0 ? 'waiting' : run?.state;
    return [{ ...row, label: run && labelOfJob(run.spec), state, activity: run && queue.activityOf(run) }];
  };
  const frame = { before: `{"total":${rows.length},${all ? '"all":true,' : ''}"rows":[`, after: ']}' };
  return { status: 200, body: await toJsonArrayInTimeSlices(rows.slice(0, first), write, frame) };
}

/** Returns the visible active runs that are not among `waiting`, oldest first. */
function listStarted(request: ApiRequest, role: string | undefined, waiting: readonly QueuedRun[]): QueueEntry[] {
  const { permissions, services } = request;
  const listed = new Set(waiting.map(({ runId }) => runId));
  const rows: QueueEntry[] = [];
  const { jobs } = services;
  const active = [...jobs.jobs.keys()].flatMap((jobId) => jobs.runsOf(jobId).filter((run) => !isRunFinished(run)));
  for (const { account, dueAt, id, jobId, members, spec, startedAt } of active) {
    const { run } = spec;
    if (listed.has(id) || (role ?? run.role) !== run.role || !permissions.maySee(run)) continue;
    const { cpus, disk, gpus, mem, nodes } = run;
    const needs = { cpus, mem, disk, gpus, count: members?.active ?? 1, isGang: nodes !== undefined };
    rows.push({
      runId: id,
      jobId,
      role: run.role,
      account,
      priority: priorityOf(run),
      needs,
      since: startedAt ?? dueAt,
    });
  }
  return rows.sort((a, b) => a.since - b.since);
}

/** The queue as the caller of one request may see it. A reason can name other work, so it is redacted too. */
export class VisibleQueue {
  /** The ids of the visible runs, by job. */
  readonly #runIds = new Map<string, ReadonlySet<string>>();

  constructor(private readonly request: ApiRequest) {}

  list(role: string | undefined): readonly QueuedRun[] {
    return this.request.services.jobs.queue.list(role).flatMap((entry) => this.#redact(entry) ?? []);
  }

  find(runId: string): QueuedRun | undefined {
    const entry = this.request.services.jobs.queue.find(runId);
    return entry && this.#redact(entry);
  }

  /** The caller must be allowed to see `run`. */
  activityOf(run: Run): RunActivity | undefined {
    const { jobs, view } = this.request.services;
    return describeActivity(run, jobs, view, Date.now());
  }

  /** The caller must be allowed to see `run`. */
  stallOf(run: Run): string | undefined {
    return findStall(this.request.services.jobs, run);
  }

  #redact(entry: QueuedRun): QueuedRun | undefined {
    if (this.request.permissions.seesAll) return entry;
    if (!this.#maySee(entry.runId)) return undefined;
    const { plan, reason } = entry;
    const isHidden = plan?.yieldsTo !== undefined && !this.#maySee(plan.yieldsTo);
    return {
      ...entry,
      reason: redactWaitReason(reason, (id) => this.#maySee(id)),
      plan: isHidden ? { ...plan, yieldsTo: HIDDEN_WORK } : plan,
    };
  }

  /** `id` is that of an app or a run. */
  #maySee(id: string): boolean {
    const app = this.request.services.view.apps.get(id);
    if (app !== undefined) return this.request.permissions.maySee(app.spec);
    const jobId = jobIdFromRunId(id);
    const runIds = this.#runIds.get(jobId) ?? new Set(visibleRuns(this.request, jobId).map((run) => run.id));
    this.#runIds.set(jobId, runIds);
    return runIds.has(id);
  }
}
