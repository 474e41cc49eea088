/** Counts the consecutive task failures of each instance, from which the verdict recognizes a crash loop. */

import { extendStreak, type FailedTask } from '../../diagnosis/failure-streak.js';
import type { Instance } from '../../records/instances.js';
import type { AppEntry } from '../state/app-entry.js';
import type { ServicesContext } from '../step/context.js';

/** Records that the instance's task has failed, and returns the instance with its longer streak. */
export function withTaskFailure(
  context: ServicesContext,
  appEntry: AppEntry,
  instance: Instance,
  task: FailedTask,
): Instance {
  const { hasBeenReady, phaseSince, configId } = instance;
  const uptimeMs = hasBeenReady === true ? Math.max(0, context.now.unixMs - phaseSince) : 0;
  const failures = extendStreak(instance.failures, task, uptimeMs, context.stabilityPeriodMs);
  if (configId === appEntry.app.lastConfigChangeAt) appEntry.lastStreak = { configId, failures };
  const { stability } = appEntry;
  if (stability?.configId === configId)
    appEntry.stability = failures.count > 1 ? undefined : { ...stability, failures: stability.failures + 1 };
  return { ...instance, failures };
}

/** Like `withTaskFailure`, for a task that the scheduler kills. Another instance replaces it, and inherits the streak. */
export function withKillForFailure(
  context: ServicesContext,
  appEntry: AppEntry,
  instance: Instance,
  task: FailedTask,
): Instance {
  const failed = withTaskFailure(context, appEntry, instance, task);
  appEntry.killedForFailure.push(failed);
  if (appEntry.app.spec.autoscale && instance.hasBeenReady && instance.failures)
    appEntry.killUsage.inherit(task.taskId, instance.failures.taskId);
  return failed;
}

/** Returns the streak that a new instance of the configuration inherits, if any. */
export function takeInheritedStreak({ killedForFailure }: AppEntry, configId: string): Instance['failures'] {
  const at = killedForFailure.findIndex((killed) => killed.configId === configId);
  return at === -1 ? undefined : killedForFailure.splice(at, 1)[0]?.failures;
}
