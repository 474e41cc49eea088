/** GET /mesoctl/v1/queue?role=ROLE&first=100: the waiting runs that the caller may see, with their reasons. */

import { HIDDEN_WORK, redactWaitReason } from '../../core/read/job-facts.js';
import type { QueuedRun } from '../../records/queues.js';
import { jobIdFromRunId } from '../../records/run-id.js';
import type { ApiRequest } from '../api-request.js';
import { toJsonArrayInTimeSlices } from '../in-slices.js';
import { visibleRuns } from '../metronome/metronome-api.js';
import { isErrorReply, type Reply } from '../reply.js';

export async function listQueue(request: ApiRequest): Promise<Reply> {
  const first = request.integer('first', Number.POSITIVE_INFINITY);
  if (isErrorReply(first)) return first;
  const rows = new VisibleQueue(request).list(request.query.get('role') ?? undefined);
  const frame = { before: `{"total":${rows.length},"rows":[`, after: ']}' };
  return { status: 200, body: await toJsonArrayInTimeSlices(rows.slice(0, first), (row) => [row], frame) };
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
