/** Subscriptions for a task's log tail and resource usage, which are polled from its agent. */

import { roundToThousandths } from '../../../base/text/format.js';
import { findDisplayServicesClient } from '../../control/display-services.js';
import { failureText } from '../../control/failure-text.js';
import { findEntity } from '../../control/find-entity.js';
import { followTaskLog } from '../../control/task-log.js';
import { followBothStreams } from '../../control/task-streams.js';
import { fetchUsageHistory, pollTaskUsage } from '../../control/task-usage.js';
import type { ContainerUsage, LogState } from '../../control/ui-commands.js';
import type {
  LogPayload,
  TaskLogSubscriptionRequest,
  TaskUsagePayload,
  TaskUsageSubscriptionRequest,
  UsagePoint,
} from '../../web/protocol.js';
import { createAsyncSubscription } from './async-subscription.js';
import type { BrowserClientContext, BrowserSubscription } from './subscription.js';

const SAMPLE_MS = 2_000;
const RETRY_MS = 5_000;
const LOAD_POLL_MS = 100;

/** Resolves once the model has the task's row, or is fully synchronized without it. */
export async function waitForTaskRow(
  { model, clock }: BrowserClientContext,
  taskKey: string,
  signal: AbortSignal,
): Promise<void> {
  while (!signal.aborted && model.tables.tasks.get(taskKey) === undefined && model.connection.kind !== 'live')
    await clock.pause(LOAD_POLL_MS, signal);
}

export function subscribeToTaskLog(
  context: BrowserClientContext,
  { task: taskKey, file }: TaskLogSubscriptionRequest,
): BrowserSubscription {
  return createAsyncSubscription<LogPayload>(async (publish, signal) => {
    await waitForTaskRow(context, taskKey, signal);
    const connectServices = (deadline: AbortSignal) => findDisplayServicesClient(context, deadline);
    const follow = (stream: 'stdout' | 'stderr', listener: (state: LogState) => void) =>
      followTaskLog({ ...context, connectServices }, { taskKey, file: stream }, listener, signal);
    const onState = (state: LogState) => publish(toLogPayload(state));
    await (file === 'auto' ? followBothStreams(follow, onState) : follow(file, onState));
  });
}

export function toLogPayload({ file, status, note, firstLine, skipped, lines }: LogState): LogPayload {
  return { file, status, note, firstLine, skipped, rows: lines };
}

const UNMEASURED: TaskUsagePayload = { note: '', cpus: null, memMb: null, diskMb: null };

export function subscribeToTaskUsage(
  context: BrowserClientContext,
  { task: key }: TaskUsageSubscriptionRequest,
): BrowserSubscription {
  return createAsyncSubscription<TaskUsagePayload>(async (publish, signal) => {
    let last = UNMEASURED;
    const showUsage = (usage: ContainerUsage) => {
      last = toUsagePayload(usage);
      publish(last);
    };
    await waitForTaskRow(context, key, signal);
    while (!signal.aborted) {
      try {
        const match = await findEntity(context.client, { table: 'tasks', key }, signal);
        const pace = { intervalMs: SAMPLE_MS, samples: Number.POSITIVE_INFINITY };
        await pollTaskUsage(context, { key, match }, pace, showUsage, signal);
      } catch (error) {
        if (signal.aborted) return;
        last = { ...last, note: failureText(error) };
      }
      publish(last);
      await context.clock.pause(RETRY_MS, signal);
    }
  });
}

/** Fetches the usage history of a task's container. */
export async function fetchUsagePoints(
  context: BrowserClientContext,
  key: string,
  signal: AbortSignal,
): Promise<readonly UsagePoint[]> {
  await waitForTaskRow(context, key, signal);
  const match = await findEntity(context.client, { table: 'tasks', key }, signal);
  const points = await fetchUsageHistory(context, { key, match }, signal);
  return points.map(({ time, cpus, mem_bytes, working_set_bytes }) => ({
    at: time,
    cpus: cpus === undefined ? null : roundToThousandths(cpus),
    memMb: mem_bytes === undefined ? null : roundToThousandths(Number(working_set_bytes ?? mem_bytes) / 1024 ** 2),
  }));
}

function toUsagePayload({ cpus, memMb, workingSetMb, diskMb }: ContainerUsage): TaskUsagePayload {
  return { note: '', cpus: cpus ?? null, memMb: workingSetMb ?? memMb ?? null, diskMb: diskMb ?? null };
}
