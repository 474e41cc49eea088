/** Applies settings that change in place to the timers that are already running. Otherwise a corrected value would affect only later events. */

import type { AppSpec } from '../../spec/app-spec.js';
import { effectiveRolloutPolicy, effectiveUnreachableStrategy } from '../../spec/app-traits.js';
import { isDeepEqual } from '../../spec/configuration.js';
import type { AppEntry } from '../state/app-entry.js';
import { updateReadiness } from '../status/health.js';
import { startUnreachableTimers } from '../status/status-updates.js';
import type { ServicesContext } from '../step/context.js';

export function applyTimerSettings(context: ServicesContext, appEntry: AppEntry): void {
  const { spec, lastConfigChangeAt } = appEntry.app;
  const before = appEntry.timerSettings;
  if (before === spec) return;
  appEntry.timerSettings = spec;
  if (!isDeepEqual(backOffOf(before), backOffOf(spec))) appEntry.launchBackoff.reset();
  if (!isDeepEqual(effectiveUnreachableStrategy(before), effectiveUnreachableStrategy(spec)))
    for (const instance of [...appEntry.instances.values()])
      if (instance.phase === 'unreachable' || instance.phase === 'replaced')
        startUnreachableTimers(context, appEntry, instance);
  if (effectiveRolloutPolicy(before).minHealthySeconds === effectiveRolloutPolicy(spec).minHealthySeconds) return;
  for (const instance of [...appEntry.instanceIndex.of(lastConfigChangeAt).unready.values()]) {
    if (!context.hasInstanceTimer(instance.id)) continue;
    context.cancelInstanceTimer(instance.id);
    updateReadiness(context, appEntry, instance);
  }
}

function backOffOf({ backoffSeconds, backoffFactor, maxLaunchDelaySeconds }: AppSpec): readonly number[] {
  return [backoffSeconds, backoffFactor, maxLaunchDelaySeconds];
}
