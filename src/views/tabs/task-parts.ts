/** Subscriptions for a task's log tail and resource usage, which are polled from its agent. */

import { thousandths } from '../../base/text/format.js';
import { failureText } from '../control/failure-text.js';
import { findThing } from '../control/find-thing.js';
import { followTaskLog } from '../control/task-log.js';
import { askUsage, followUsage } from '../control/task-usage.js';
import type { ContainerUsage, LogState } from '../control/wish.js';
import type { LogPart, LogRequest, UsagePart, UsagePoint, UsageRequest } from '../web/protocol.js';
import { askedPart } from './asked-part.js';
import type { LivePart, TabWorld } from './live-part.js';

const SAMPLE_MS = 2_000;
const RETRY_MS = 5_000;
const LOOK_MS = 100;

/** Resolves once the model has the task's row, or is fully synchronized without it. */
export async function untilLoaded({ model, clock }: TabWorld, taskKey: string, signal: AbortSignal): Promise<void> {
  while (!signal.aborted && model.tables.tasks.get(taskKey) === undefined && model.connection.kind !== 'live')
    await clock.pause(LOOK_MS, signal);
}

export function logPart(world: TabWorld, { task: taskKey, file }: LogRequest): LivePart {
  return askedPart<LogPart>(async (show, signal) => {
    await untilLoaded(world, taskKey, signal);
    await followTaskLog(world, { taskKey, file }, (state) => show(logPartOf(state)), signal);
  });
}

export function logPartOf({ status, note, firstLine, skipped, lines }: LogState): LogPart {
  return { status, note, firstLine, skipped, rows: lines };
}

const UNMEASURED: UsagePart = { note: '', cpus: null, memMb: null, diskMb: null };

export function usagePart(world: TabWorld, { task: key }: UsageRequest): LivePart {
  return askedPart<UsagePart>(async (show, signal) => {
    let last = UNMEASURED;
    const showUsage = (usage: ContainerUsage) => {
      last = partOf(usage);
      show(last);
    };
    await untilLoaded(world, key, signal);
    while (!signal.aborted) {
      try {
        const match = await findThing(world.client, { table: 'tasks', key }, signal);
        const pace = { everyMs: SAMPLE_MS, samples: Number.POSITIVE_INFINITY };
        await followUsage(world, { key, match }, pace, showUsage, signal);
      } catch (error) {
        if (signal.aborted) return;
        last = { ...last, note: failureText(error) };
      }
      show(last);
      await world.clock.pause(RETRY_MS, signal);
    }
  });
}

/** Fetches the usage history of a task's container. */
export async function usageOver(world: TabWorld, key: string, signal: AbortSignal): Promise<readonly UsagePoint[]> {
  await untilLoaded(world, key, signal);
  const match = await findThing(world.client, { table: 'tasks', key }, signal);
  const points = await askUsage(world, { key, match }, signal);
  return points.map(({ time, cpus, mem_bytes }) => ({
    at: time,
    cpus: cpus === undefined ? null : thousandths(cpus),
    memMb: mem_bytes === undefined ? null : thousandths(Number(mem_bytes) / 1024 ** 2),
  }));
}

function partOf({ cpus, memMb, diskMb }: ContainerUsage): UsagePart {
  return { note: '', cpus: cpus ?? null, memMb: memMb ?? null, diskMb: diskMb ?? null };
}
