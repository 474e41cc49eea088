/** Combines the usage histories that agents keep for the tasks of an app. */

import { roundToThousandths } from '../../base/text/format.js';
import type { OperatorClient } from '../../client/operator-client.js';
import type { UsagePoint } from '../../wire/gen/mesoctl-agent.js';
import { MAX_FOLLOWED_TASKS } from '../fields/services/log-tasks.js';
import type { AppUsage } from '../fields/services/service-rows.js';
import { failureText } from './failure-text.js';
import { findEntity } from './find-entity.js';
import type { AgentAccessDeps } from './task-usage.js';
import { fetchUsageHistory } from './task-usage.js';

const MAX_POINTS = 120;
const MIN_STEP_SECONDS = 2;
const TIMEOUT_MS = 4_000;

/**
 * Returns the highest usage of any task at each time. Unlike a sum, it can be compared with the limit of one instance,
 * and stays meaningful when only some instances are sampled. A task whose agent does not respond is left out.
 */
export async function fetchAppUsage(
  deps: AgentAccessDeps & { readonly client: Pick<OperatorClient, 'find'> },
  taskKeys: readonly string[],
  signal: AbortSignal,
): Promise<AppUsage> {
  const keys = taskKeys.slice(0, MAX_FOLLOWED_TASKS);
  const timeout = AbortSignal.timeout(TIMEOUT_MS);
  const deadline = AbortSignal.any([signal, timeout]);
  const results = await Promise.allSettled(
    keys.map(async (key) =>
      fetchUsageHistory(
        deps,
        { key, match: await findEntity(deps.client, { table: 'tasks', key }, deadline) },
        deadline,
      ),
    ),
  );
  const histories = results.flatMap((result) =>
    result.status === 'fulfilled' && result.value.length > 0 ? [result.value] : [],
  );
  const failure = results.find((result) => result.status === 'rejected');
  const tasks = keys.flatMap((key) => deps.model.tables.tasks.get(key)?.task ?? []);
  return {
    points: highestUsage(histories),
    tasks: histories.length,
    cpus: Math.max(0, ...tasks.map(({ resources }) => resources?.cpus ?? 0)),
    memLimitMb: Math.max(0, ...tasks.map(({ limits, resources }) => limits?.mem_mb ?? resources?.mem_mb ?? 0)),
    error: failure === undefined ? '' : timeout.aborted ? 'an agent did not respond' : failureText(failure.reason),
  };
}

/** Resamples the histories, which differ in resolution. Each of their points covers the time since the point before. */
function highestUsage(histories: readonly (readonly UsagePoint[])[]): AppUsage['points'] {
  const times = histories.flat().map(({ time }) => time);
  const end = Math.max(...times);
  const step = Math.max(MIN_STEP_SECONDS, (end - Math.min(...times)) / (MAX_POINTS - 1));
  const slotOf = (time: number) => Math.floor((end - time) / step);
  const slots = new Map<number, UsagePoint[]>();
  for (const history of histories)
    for (const [index, point] of history.entries()) {
      const newest = slotOf(point.time);
      const oldest = Math.max(newest, slotOf((history[index - 1] ?? point).time) - 1);
      for (let slot = newest; slot <= oldest; slot++) slots.set(slot, [...(slots.get(slot) ?? []), point]);
    }
  const highest = (values: readonly number[]) => (values.length === 0 ? null : roundToThousandths(Math.max(...values)));
  return Array.from(slots, ([slot, points]) => ({
    at: end - slot * step,
    cpus: highest(points.flatMap(({ cpus }) => cpus ?? [])),
    memMb: highest(
      points.flatMap(({ mem_bytes, working_set_bytes: bytes = mem_bytes }) =>
        bytes === undefined ? [] : Number(bytes) / 1024 ** 2,
      ),
    ),
  })).sort((a, b) => a.at - b.at);
}
