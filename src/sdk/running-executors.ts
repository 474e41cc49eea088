/** Remembers the resources of a framework's executors, because every launch must repeat them exactly. */
import { isDeepStrictEqual } from 'node:util';
import { getOrInsert } from '../base/get-or-insert.js';
import type * as master from '../wire/gen/master.js';
import type * as mesos from '../wire/gen/mesos.js';
import { withReservations } from './offer-resources.js';

export class RunningExecutors {
  readonly #agents = new Map<string, Map<string, mesos.Resource[]>>();
  #lookup: Promise<void> | undefined;

  constructor(private readonly getExecutors: () => Promise<master.Response | undefined>) {}

  /** Returns the resources of a listed executor. If another process launched it, asks the master for a later offer. */
  find({ agent_id, framework_id }: mesos.Offer, id: string): mesos.Resource[] | undefined {
    if (!this.#on(agent_id).has(id)) this.#lookup ??= this.#lookUp(framework_id);
    return this.#on(agent_id).get(id);
  }

  /** Returns false if an earlier offer chose other resources. The next offer shows whether that launch happened. */
  add(agentId: mesos.AgentID, id: string, resources: mesos.Resource[]): boolean {
    const earlier = getOrInsert(this.#on(agentId), id, () => resources);
    if (!isDeepStrictEqual(earlier, resources)) this.forget(agentId, id);
    return this.#on(agentId).has(id);
  }

  /** Forgets one executor, or all of an agent. */
  forget(agentId: mesos.AgentID, id: string | undefined): void {
    if (id === undefined) this.#agents.delete(agentId.value);
    else this.#on(agentId).delete(id);
  }

  #on({ value }: mesos.AgentID): Map<string, mesos.Resource[]> {
    return getOrInsert(this.#agents, value, () => new Map());
  }

  async #lookUp({ value }: mesos.FrameworkID): Promise<void> {
    for (const { agent_id, executor_info } of (await this.getExecutors())?.get_executors?.executors ?? []) {
      const { executor_id, framework_id, resources = [] } = executor_info;
      const own = resources.map((one) => (one.reservations?.length ? withReservations(one, one.reservations) : one));
      if (framework_id?.value === value) this.#on(agent_id).set(executor_id.value, own);
    }
    this.#lookup = undefined;
  }
}
