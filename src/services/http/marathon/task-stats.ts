/** Computes an app's task counts and ages for `taskStats`. Pure. */
import type { App } from '../../records/apps.js';
import type { Instance } from '../../records/instances.js';
import { countTasks } from './task-json.js';

interface Stats {
  readonly stats: { readonly counts: object; readonly lifeTime?: object | undefined };
}

export function writeTaskStats(app: App, instances: readonly Instance[], nowMs: number): object {
  const scaledAt = Date.parse(app.lastScalingAt);
  const isLatest = ({ configId }: Instance) => configId === app.lastConfigChangeAt;
  return {
    startedAfterLastScaling: statsOf(
      instances.filter(({ place }) => (place?.launchedAt ?? 0) > scaledAt),
      nowMs,
    ),
    withLatestConfig: statsOf(instances.filter(isLatest), nowMs),
    withOutdatedConfig: statsOf(
      instances.filter((instance) => !isLatest(instance)),
      nowMs,
    ),
    totalSummary: statsOf(instances, nowMs),
  };
}

/** Returns undefined if there are no tasks, in which case Marathon omits the key. */
function statsOf(instances: readonly Instance[], nowMs: number): Stats | undefined {
  const placed = instances.filter(({ place }) => place !== undefined);
  if (placed.length === 0) return undefined;
  const ages = placed
    .flatMap(({ task }) => (task?.startedAt === undefined ? [] : [(nowMs - task.startedAt) / 1000]))
    .sort((a, b) => a - b);
  const averageSeconds = ages.reduce((sum, age) => sum + age, 0) / ages.length;
  const medianSeconds = ((ages[(ages.length - 1) >> 1] ?? 0) + (ages[ages.length >> 1] ?? 0)) / 2;
  return {
    stats: { counts: countTasks(placed), lifeTime: ages.length === 0 ? undefined : { averageSeconds, medianSeconds } },
  };
}
