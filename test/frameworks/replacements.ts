/** Records the leader's tasks and offers, to judge how a task was replaced by order and by counts instead of by time. */
import { expect } from 'vitest';
import type * as api from '../../src/wire/gen/mesoctl-api.js';
import { isTerminal } from '../../src/wire/task-state.js';
import { AGENT_CPUS, type FrameworkCluster } from './framework-cluster.js';

const cpusOf = ({ resources }: api.Task | api.Offer) => resources?.cpus ?? 0;
const launchTimeOf = ({ launched_at = 0 }: api.Task) => launched_at;
const endTimeOf = ({ since = 0, state }: api.Task) => (isTerminal(state) ? since : Number.POSITIVE_INFINITY);

/** All times are Unix seconds. */
export class Replacements {
  readonly #tasks = new Map<string, api.Task>();
  readonly #offers = new Map<string, api.Offer>();
  readonly #abort = new AbortController();
  readonly #recorded: Promise<void>;

  constructor(private readonly cluster: FrameworkCluster) {
    this.#recorded = this.#record();
  }

  /**
   * Checks the replacement of a task by a framework that declines with the default filter of 5 s, and was ready to
   * launch at `readyAt`. Returns the seconds from then until the launch.
   */
  async expectPrompt(endedId: string, replacementId: string, readyAt: number): Promise<number> {
    const [ended, replacement] = await this.cluster.waitFor(`the events of ${replacementId} have arrived`, () => {
      const [old, next] = [this.#tasks.get(endedId), this.#tasks.get(replacementId)];
      return old !== undefined && next !== undefined && isTerminal(old.state) && ([old, next] as const);
    });
    const launchedAt = launchTimeOf(replacement);
    const neighbours = [...this.#tasks.values()].filter(
      (task) => task !== ended && task.agent_id?.value === ended.agent_id?.value,
    );
    const intruders = neighbours.filter((task) => {
      const at = launchTimeOf(task);
      if (at <= endTimeOf(ended) || at >= launchedAt) return false;
      const running = neighbours.filter((other) => launchTimeOf(other) <= at && endTimeOf(other) > at);
      return running.reduce((sum, other) => sum + cpusOf(other), cpusOf(ended)) > AGENT_CPUS + 1e-6;
    });
    expect(intruders, `tasks that took the place of ${endedId}`).toEqual([]);

    const offers = [...this.#offers.values()].filter(
      ({ framework_id, made_at }) =>
        framework_id.value === ended.framework_id.value && made_at >= readyAt && made_at <= launchedAt,
    );
    // The filter lets the same resources return only after 5 s, so a third offer of them means a wait of 10 s.
    const kinds = offers.map(({ agent_id, ports, resources }) => JSON.stringify({ agent_id, ports, resources }));
    const repeated = kinds.filter((kind) => kinds.filter((other) => other === kind).length > 2);
    expect(repeated, `offers that were repeated before ${endedId} was replaced`).toEqual([]);
    // The framework may become ready while it is declining the first one.
    const suitable = offers.filter(
      (offer) => offer.agent_id.value === ended.agent_id?.value && cpusOf(offer) >= cpusOf(ended),
    );
    expect(suitable.length, `offers of the place of ${endedId}`).toBeLessThanOrEqual(2);
    return launchedAt - readyAt;
  }

  async stop(): Promise<void> {
    this.#abort.abort();
    await this.#recorded;
  }

  async #record(): Promise<void> {
    for await (const event of this.cluster.operator.watch({ kinds: ['TASKS', 'OFFERS'] }, this.#abort.signal)) {
      if (!('time' in event)) continue;
      for (const task of event.snapshot?.tasks ?? event.tasks_updated ?? []) this.#tasks.set(task.task_id.value, task);
      for (const offer of event.offers_made ?? []) this.#offers.set(offer.offer_id.value, offer);
    }
  }
}
