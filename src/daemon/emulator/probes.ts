/**
 * What a busy cluster adds to a short job, as the Mesos paper measures it (NSDI 2011, figure 11): a new framework subscribes, launches one task on its
 * first offer, and sees it finish. The time of all that, less the length of the task, is the delay.
 */
import { Durations, type Outstanding } from './durations.js';
import { EmulatedFrameworks, type EmulatedFrameworksOptions } from './emulated-frameworks.js';
import { Workload } from './workload.js';

export interface ProbesOptions extends Omit<EmulatedFrameworksOptions, 'count' | 'name' | 'onOffers'> {
  readonly count: number;
  /** Of the task of each. */
  readonly lengthMs: number;
}

const EVERY_MS = 500;

export class Probes {
  readonly delays = new Durations();
  readonly #options: ProbesOptions;
  /** With the time at which each would end without a delay. */
  readonly #underWay = new Map<EmulatedFrameworks, number>();
  readonly #timer: NodeJS.Timeout;
  #begun = 0;
  /** Over the beginnings of all. */
  #runningSum = 0;

  /** `options.workload`: that of the others. */
  constructor(options: ProbesOptions) {
    this.#options = options;
    this.#timer = setInterval(() => this.#begin(), EVERY_MS);
  }

  /** The first begins when the cluster has been filled twice: the first tasks went to whoever came first, the next by shares. */
  get haveBegun(): boolean {
    return this.#begun > 0;
  }

  /** Of the cluster, in the mean, when they began; from 0 to 1. */
  get fullness(): number | undefined {
    return this.haveBegun ? this.#runningSum / this.#begun / this.#options.workload.options.slots : undefined;
  }

  /** Those that should have ended by now, with their delays so far. */
  overdue(): Outstanding {
    const nowMs = this.#options.clock.now().monotonicMs;
    const delays = new Durations();
    for (const dueMs of this.#underWay.values()) if (nowMs > dueMs) delays.add(nowMs - dueMs);
    return delays.outstanding();
  }

  async close(how: { readonly leaves: boolean }): Promise<void> {
    clearInterval(this.#timer);
    await Promise.all([...this.#underWay.keys()].map((probe) => probe.close(how)));
  }

  #begin(): void {
    const { clock, count, lengthMs, workload: others } = this.#options;
    if (others.started < 2 * others.options.slots || this.delays.count + this.#underWay.size >= count) return;
    this.#runningSum += others.running;
    const dueMs = clock.now().monotonicMs + lengthMs;
    const one = { tasks: 1, tasksPerFramework: 1, rate: undefined, lengthMs: () => lengthMs };
    // One whose task is ended otherwise counts for nothing, and another takes its place.
    const workload = new Workload({ ...others.options, ...one }, (hasFinished) => {
      if (hasFinished) this.delays.add(Math.max(0, clock.now().monotonicMs - dueMs));
      // A task that was lost counts, whoever's it is.
      others.started += workload.lost;
      others.lost += workload.lost;
      others.twice += workload.twice;
      this.#underWay.delete(probe);
      void probe.close({ leaves: true });
    });
    const name = `probe-${++this.#begun}`;
    const probe: EmulatedFrameworks = new EmulatedFrameworks({
      ...this.#options,
      count: 1,
      name: () => name,
      workload,
    });
    this.#underWay.set(probe, dueMs);
  }
}
