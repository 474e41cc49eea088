/** Applies settings that change in place to the timers that are already running. Otherwise a corrected value would affect only later events. */
import type { AppSpec } from '../spec/app-spec.js';
import type { AppBook } from './app-book.js';
import { isSame } from './configuration.js';
import type { Context } from './context.js';
import { judge } from './health.js';
import { watchUnreachable } from './status-updates.js';

export function applyTimerSettings(context: Context, book: AppBook): void {
  const { spec, lastConfigChangeAt } = book.app;
  const before = book.timerSettings;
  if (before === spec) return;
  book.timerSettings = spec;
  if (!isSame(backOffOf(before), backOffOf(spec))) book.delays.reset();
  if (!isSame(before.unreachableStrategy, spec.unreachableStrategy))
    for (const instance of [...book.instances.values()])
      if (instance.phase === 'unreachable' || instance.phase === 'replaced') watchUnreachable(context, book, instance);
  if (before.rollout?.minHealthySeconds === spec.rollout?.minHealthySeconds) return;
  for (const instance of [...book.census.of(lastConfigChangeAt).up.values()]) {
    if (!context.isWaiting(instance.id)) continue;
    context.letSleep(instance.id);
    judge(context, book, instance);
  }
}

function backOffOf({ backoffSeconds, backoffFactor, maxLaunchDelaySeconds }: AppSpec): readonly number[] {
  return [backoffSeconds, backoffFactor, maxLaunchDelaySeconds];
}
