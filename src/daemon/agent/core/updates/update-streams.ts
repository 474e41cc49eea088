/**
 * The status update streams, one per task. Only a stream's oldest update is in flight, and it is retried with
 * exponential backoff until the scheduler acknowledges it. Nothing is sent while the agent is unregistered or shutting
 * down. Registration resends the head of every stream. See docs/reference/protocol.md#status-updates.
 *
 * Invariants: an update is durable before it is sent; updates are sent in order; a stream closes when its terminal
 * update is acknowledged or its framework is removed. The stream of an unknown task also closes when it is empty.
 */

import { nextBackoffMs } from '../../../../base/backoff.js';
import { getOrInsert } from '../../../../base/get-or-insert.js';
import { sameBytes } from '../../../../base/same-bytes.js';
import type { TimerHandle } from '../../../../base/timers.js';
import type * as checkpoint from '../../../../wire/gen/mesoctl-checkpoint.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { isTerminal } from '../../../../wire/task-state.js';
import { UPDATE_RETRY_MAX_BACKOFF_MS, UPDATE_RETRY_MIN_BACKOFF_MS } from '../limits.js';
import { type AgentStepContext, type AgentTimer, sendWhenDurable } from '../step/context.js';

interface PendingUpdate {
  readonly position: number;
  readonly status: mesos.TaskStatus;
}

interface Stream {
  readonly frameworkId: string;
  readonly taskId: string;
  /** False for unknown tasks, which the master reconciles again after a restart. */
  readonly durable: boolean;
  readonly pending: PendingUpdate[];
  nextPosition: number;
  latestState: mesos.TaskState;
  retryTimer: TimerHandle | undefined;
  intervalMs: number;
}

/** The result of an acknowledgement. `finished` means that the terminal update was acknowledged. */
export type AckOutcome = 'ignored' | 'advanced' | 'finished';

export interface NewUpdate {
  readonly frameworkId: string;
  readonly status: mesos.TaskStatus;
  readonly durable: boolean;
}

export class UpdateStreams {
  readonly #context: AgentStepContext;
  readonly #streams = new Map<string, Stream>();
  #pendingCount = 0;

  constructor(context: AgentStepContext) {
    this.#context = context;
  }

  /** Number of unacknowledged updates across all tasks. */
  get pendingCount(): number {
    return this.#pendingCount;
  }

  has(frameworkId: string, taskId: string): boolean {
    return this.#streams.has(keyOf(frameworkId, taskId));
  }

  /** Returns the number of unacknowledged updates of a task. */
  countOf(frameworkId: string, taskId: string): number {
    return this.#streams.get(keyOf(frameworkId, taskId))?.pending.length ?? 0;
  }

  /** Returns the oldest unacknowledged status of a task. */
  findHead(frameworkId: string, taskId: string): mesos.TaskStatus | undefined {
    return this.#streams.get(keyOf(frameworkId, taskId))?.pending[0]?.status;
  }

  /** Queues and persists an update, and sends it if no other is pending in its stream. `status.uuid` must be set. */
  add({ frameworkId, status, durable }: NewUpdate): void {
    const stream = this.#open(frameworkId, status.task_id.value, durable);
    const update: PendingUpdate = { position: stream.nextPosition++, status };
    stream.latestState = status.state;
    stream.pending.push(update);
    this.#pendingCount += 1;
    if (stream.durable)
      this.#context.out.persist(
        {
          kind: 'put-update',
          update: { framework_id: { value: frameworkId }, position: update.position, status },
        },
        'machine',
      );
    if (stream.pending.length === 1) this.#sendHead(stream);
  }

  /** Restores a checkpointed update. Must be called in position order, before registration. */
  restore(update: checkpoint.PendingUpdate, latestState: mesos.TaskState): void {
    const stream = this.#open(update.framework_id.value, update.status.task_id.value, true);
    const position = Number(update.position);
    stream.nextPosition = position + 1;
    stream.latestState = latestState;
    stream.pending.push({ position, status: update.status });
    this.#pendingCount += 1;
  }

  acknowledge(frameworkId: string, taskId: string, uuid: Uint8Array): AckOutcome {
    const stream = this.#streams.get(keyOf(frameworkId, taskId));
    const head = stream?.pending[0];
    if (stream === undefined || head === undefined || !sameBytes(head.status.uuid, uuid)) return 'ignored';
    if (isTerminal(head.status.state)) {
      this.close(frameworkId, taskId);
      return 'finished';
    }
    stream.pending.shift();
    this.#pendingCount -= 1;
    if (stream.durable)
      this.#context.out.persist({ kind: 'remove-update', frameworkId, taskId, position: head.position }, 'process');
    stream.intervalMs = UPDATE_RETRY_MIN_BACKOFF_MS;
    this.#sendHead(stream);
    // The stream of an unknown task may never get a terminal update.
    if (!stream.durable && stream.pending.length === 0) this.close(frameworkId, taskId);
    return 'advanced';
  }

  /** Resends the head of each stream and resets its backoff, optionally for one framework only. */
  resume(frameworkId?: string): void {
    for (const stream of this.#streams.values()) {
      if (frameworkId !== undefined && stream.frameworkId !== frameworkId) continue;
      stream.intervalMs = UPDATE_RETRY_MIN_BACKOFF_MS;
      this.#sendHead(stream);
    }
  }

  pause(): void {
    for (const stream of this.#streams.values()) this.#context.timers.cancel(stream.retryTimer);
  }

  onRetry(timer: Extract<AgentTimer, { readonly kind: 'retry-update' }>): void {
    const stream = this.#streams.get(timer.streamKey);
    if (stream === undefined) return;
    stream.intervalMs = nextBackoffMs(stream.intervalMs, UPDATE_RETRY_MAX_BACKOFF_MS);
    this.#sendHead(stream);
  }

  /** Removes a stream from memory. Its rows are deleted with the task's row. */
  close(frameworkId: string, taskId: string): void {
    const key = keyOf(frameworkId, taskId);
    const stream = this.#streams.get(key);
    if (stream === undefined) return;
    this.#context.timers.cancel(stream.retryTimer);
    this.#pendingCount -= stream.pending.length;
    this.#streams.delete(key);
  }

  closeFramework(frameworkId: string): void {
    for (const stream of [...this.#streams.values()])
      if (stream.frameworkId === frameworkId) this.close(frameworkId, stream.taskId);
  }

  #open(frameworkId: string, taskId: string, durable: boolean): Stream {
    const key = keyOf(frameworkId, taskId);
    return getOrInsert(this.#streams, key, () => ({
      frameworkId,
      taskId,
      durable,
      pending: [],
      nextPosition: 0,
      latestState: 'TASK_STAGING',
      retryTimer: undefined,
      intervalMs: UPDATE_RETRY_MIN_BACKOFF_MS,
    }));
  }

  #sendHead(stream: Stream): void {
    const { now, state, timers } = this.#context;
    timers.cancel(stream.retryTimer);
    const head = stream.pending[0];
    // Send nothing during a permanent shutdown: the master reports the tasks as lost, and TASK_KILLED must not arrive
    // first.
    if (head === undefined || !state.registered || state.ending !== undefined) return;
    sendWhenDurable(this.#context, {
      status_update: {
        framework_id: { value: stream.frameworkId },
        status: head.status,
        latest_state: stream.latestState,
      },
    });
    stream.retryTimer = timers.arm(now.monotonicMs + stream.intervalMs, {
      kind: 'retry-update',
      streamKey: keyOf(stream.frameworkId, stream.taskId),
    });
  }
}

// NUL is a safe separator, because validation rejects control characters in ids.
function keyOf(frameworkId: string, taskId: string): string {
  return `${frameworkId}\0${taskId}`;
}
