/** The QoS controllers of --qos-controller, which choose revocable executors to preempt. */
import type { AgentView } from '../core/model/view.js';
import { Comparison, type ComparisonOptions } from './comparison.js';
import { findHeldBack, findMemoryShortage, whoGives } from './shortage.js';
import { borrowersOf, type Tenant, tenantsOf } from './tenants.js';

/** Consecutive samples of CPU starvation before a preemption. A single one may be a task that has just started. */
const HELD_BACK_LOOKS = 3;
/** CPU utilization below which tasks are assumed not to be starved. */
const BUSY = 0.9;

export interface Correction {
  readonly givers: readonly Tenant[];
  /** A human-readable reason, with the measurements. */
  readonly why: string;
}

/** Resolves to the executors to preempt (`givers`), or undefined if there are none. */
export type Controller = (view: AgentView) => Promise<Correction | undefined>;

export interface LoadThresholds {
  readonly load5Min?: number | undefined;
  readonly load15Min?: number | undefined;
}

/** Preempts all revocable executors when a load average exceeds its threshold. */
export function loadController({ gauges }: ComparisonOptions, thresholds: LoadThresholds): Controller {
  return async (view) => {
    const givers = borrowersOf(view);
    if (givers.length === 0) return undefined;
    const now = await gauges.readMachine();
    const name = (['load5Min', 'load15Min'] as const).find(
      (one) => now[one] > (thresholds[one] ?? Number.POSITIVE_INFINITY),
    );
    if (name === undefined) return undefined;
    const minutes = name === 'load5Min' ? 5 : 15;
    return { givers, why: `the load of the last ${minutes} minutes is ${now[name]}, above ${thresholds[name]}` };
  };
}

/** Preempts one executor at a time while memory is low or non-revocable tasks get less CPU than allocated. */
export function pressureController(options: ComparisonOptions): Controller {
  const comparison = new Comparison(options);
  let heldBack = 0;
  return async (view) => {
    const borrowers = borrowersOf(view);
    if (borrowers.length === 0) return undefined;
    const { cpus = 0, memWaited, now } = await comparison.lookAtMachine();
    const isBusy = cpus > BUSY * view.total.nonRevocable().scalar('cpus');
    const fares = await comparison.lookAt(isBusy ? tenantsOf(view) : borrowers);
    const lacksCpus = findHeldBack(fares.filter(({ tenant }) => !tenant.isLent));
    heldBack = lacksCpus === undefined ? 0 : heldBack + 1;
    const shortage =
      findMemoryShortage({ ...now, waited: memWaited }) ?? (heldBack < HELD_BACK_LOOKS ? undefined : lacksCpus);
    const giver = shortage && whoGives(shortage, fares);
    return giver && { givers: [giver], why: shortage.why };
  };
}
