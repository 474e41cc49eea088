/**
 * Cluster totals, updated incrementally as rows change. `total` excludes agents that are unreachable or have not
 * re-registered yet. If agents report less than is in use, `total` is raised to match, so allocated, offered, others
 * and free always add up to it and free is never negative. Pure.
 */

import { isBuiltInFrameworkId } from '../../wire/app-reservations.js';
import type * as api from '../../wire/gen/mesoctl-api.js';
import { freeAmounts } from '../fields/amounts.js';
import type { AgentRow, FrameworkRow, OfferRow, TaskRow } from '../fields/rows.js';
import { AmountSum } from './amounts.js';
import type { ClusterTotals } from './cluster-model.js';
import { DueQueue } from './due-queue.js';
import { Tally } from './tally.js';

const PRESENT: ReadonlySet<api.Agent_State> = new Set<api.Agent_State>([
  'ACTIVE',
  'DRAINING',
  'DRAINED',
  'DEACTIVATED',
  'DISCONNECTED',
]);

export class TotalsTracker {
  readonly #total = new AmountSum();
  readonly #allocated = new AmountSum();
  readonly #offered = new AmountSum();
  readonly #others = new AmountSum();
  readonly #held = new AmountSum();
  readonly #inactive = new AmountSum();
  readonly #agents = new Tally<api.Agent_State>();
  readonly #frameworks = new Tally<api.Framework_State>();
  readonly #tasks = new Tally<string>();
  /** All outstanding offers, ordered by creation time. */
  readonly #offers = new DueQueue();
  /** The number of registered frameworks, without the built-in scheduler. */
  otherFrameworks = 0;
  #omitted: api.Event_Omitted | undefined;

  addAgent({ agent, usage }: AgentRow, sign: 1 | -1): void {
    this.#agents.add(agent.state, sign);
    if (PRESENT.has(agent.state)) this.#addResources(agent.total, usage, sign);
    if (PRESENT.has(agent.state) && agent.state !== 'ACTIVE' && agent.total !== undefined)
      this.#inactive.add(freeAmounts(agent.total, usage.allocated, usage.offered, usage.others, usage.held), sign);
  }

  /** Replaces the totals of the objects that the master omitted from the snapshot. */
  setOmitted(omitted: api.Event_Omitted | undefined): void {
    if (this.#omitted !== undefined) this.#addOmitted(this.#omitted, -1);
    if (omitted !== undefined) this.#addOmitted(omitted, 1);
    this.#omitted = omitted;
  }

  #addOmitted(omitted: api.Event_Omitted, sign: 1 | -1): void {
    this.#agents.add('ACTIVE', sign * omitted.agents);
    this.#tasks.add('TASK_RUNNING', sign * omitted.tasks);
    this.#addResources(omitted.total, omitted, sign);
  }

  #addResources(total: api.Amounts | undefined, usage: Omit<api.AgentUsage, 'agent_id'>, sign: 1 | -1): void {
    this.#total.add(total, sign);
    this.#allocated.add(usage.allocated, sign);
    this.#offered.add(usage.offered, sign);
    this.#others.add(usage.others, sign);
    this.#held.add(usage.held, sign);
  }

  addFramework({ framework }: FrameworkRow, sign: 1 | -1): void {
    if (framework.state === 'COMPLETED') return;
    this.#frameworks.add(framework.state, sign);
    if (!isBuiltInFrameworkId(framework.framework_id.value)) this.otherFrameworks += sign;
  }

  addTask({ task }: TaskRow, sign: 1 | -1): void {
    if (task.place !== 'COMPLETED') this.#tasks.add(task.state, sign);
  }

  addOffer(key: string, madeAt: number): void {
    this.#offers.set(key, madeAt);
  }

  removeOffer(key: string): void {
    this.#offers.delete(key);
  }

  /** Returns the current totals in O(number of states). `offerOf` and `roleCount` come from the model's tables. */
  toTotals(offerOf: (key: string) => OfferRow | undefined, roleCount: number): ClusterTotals {
    const taken = [this.#allocated, this.#offered, this.#others];
    const whole = this.#total.atLeast(...taken);
    const unusable = [...taken, this.#held, this.#inactive];
    const oldest = this.#offers.first;
    const frameworkName = oldest === undefined ? undefined : offerOf(oldest.key)?.frameworkName;
    return {
      total: whole.toAmounts(),
      allocated: this.#allocated.toAmounts(),
      offered: this.#offered.toAmounts(),
      others: this.#others.toAmounts(),
      free: whole.without(...taken).toAmounts(),
      held: this.#held.toAmounts(),
      inactive: this.#inactive.toAmounts(),
      usable: whole
        .atLeast(...unusable)
        .without(...unusable)
        .toAmounts(),
      agents: this.#agents.counts,
      agentCount: this.#agents.sum(),
      frameworks: this.#frameworks.counts,
      frameworkCount: this.#frameworks.sum(),
      tasks: this.#tasks.counts,
      taskCount: this.#tasks.sum(),
      offerCount: this.#offers.size,
      roleCount,
      oldestOffer: oldest === undefined ? undefined : { madeAt: oldest.at, frameworkName: frameworkName ?? '' },
    };
  }
}
