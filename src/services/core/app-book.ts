/**
 * All about one app. Its maps are changed in place, the records in them are replaced; every change shows in `revision`.
 */
import type { TimerHandle } from '../../base/timers.js';
import type { AppSpec } from '../spec/app-spec.js';
import { Census } from './census.js';
import { Delays } from './delays.js';
import type { EndedTask } from './ended-tasks.js';
import type { App, Instance, Rollout, TaskFailure } from './model.js';
import { OfferCounts } from './offer-counts.js';
import { ProgressClock } from './progress-clock.js';

export class AppBook {
  readonly instances = new Map<string, Instance>();
  readonly census = new Census();
  readonly delays = new Delays();
  readonly offers = new OfferCounts();
  readonly progress = new ProgressClock();
  /** Agents that could not make its volumes a moment ago. */
  readonly shunned = new Set<string>();
  /** By instance: the monotonic time at which this process saw its task running. The grace period of its checks begins then. */
  readonly runningSinceMs = new Map<string, number>();
  /** Instances that were stored as unreachable and have not been reported alive since the takeover. They are loaded as running. */
  readonly storedAsUnreachable = new Set<string>();
  app: App;
  /** The definition from which the running timers of its instances were set. */
  timerSettings: AppSpec;
  /** Newest first, without today's. */
  older: readonly App[] = [];
  rollout: Rollout | undefined;
  lastFailure: TaskFailure | undefined;
  /** Newest first. */
  endedTasks: readonly EndedTask[] = [];
  /** Tasks that were lost through no fault of theirs, and for which nobody waits yet. */
  losses = 0;
  /** How often an instance of it began to wait. */
  waits = 0;
  /** When its rollout has to be looked at though nothing happens. */
  look: TimerHandle | undefined;
  revision = 1;

  constructor(app: App) {
    this.app = app;
    this.timerSettings = app.spec;
  }

  /** As it was when `version`, a `lastConfigChangeAt`, was what tasks were started with; the last of them. */
  appOf(version: string): App | undefined {
    if (this.app.lastConfigChangeAt === version) return this.app;
    return this.older.find(({ lastConfigChangeAt }) => lastConfigChangeAt === version);
  }

  replace(instance: Instance): void {
    this.census.replace(this.instances.get(instance.id), instance);
    this.instances.set(instance.id, instance);
    this.revision++;
  }

  remove(instance: Instance): void {
    this.census.replace(this.instances.get(instance.id), undefined);
    this.instances.delete(instance.id);
    this.runningSinceMs.delete(instance.id);
    this.storedAsUnreachable.delete(instance.id);
    this.revision++;
  }
}
