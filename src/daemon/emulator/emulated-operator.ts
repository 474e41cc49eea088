/**
 * Generates continuous operator activity. Each round drains one agent, reactivates the longest-drained agent, changes
 * one role's weight, and sets or clears that role's quota. Rounds do not overlap. Calls with an unknown outcome after a
 * leader failure are retried.
 */
import { isTransient, MesoError } from '../../base/error.js';
import type { Random } from '../../base/random.js';
import { pause } from '../../base/system/pause.js';
import { OperatorClient } from '../../client/operator-client.js';
import type * as master from '../../wire/gen/master.js';
import type * as mesos from '../../wire/gen/mesos.js';
import type { TargetMasters } from './masters.js';
import type { WorkloadOptions } from './workload.js';

export interface EmulatedOperatorOptions {
  readonly masters: TargetMasters;
  readonly everyMs: number;
  readonly agentIds: readonly mesos.AgentID[];
  readonly roles: readonly string[];
  readonly workload: WorkloadOptions;
  readonly random: Random;
}

/** Number of operator calls of each kind that the masters confirmed. */
export type OperatorCallCounts = Record<'drains' | 'reactivations' | 'quotas' | 'weights', number>;

/** Maximum number of agents drained at the same time. */
const MAX_DRAINED = 10;

export class EmulatedOperator {
  readonly changes: OperatorCallCounts = { drains: 0, reactivations: 0, quotas: 0, weights: 0 };
  /** Rejects if a call fails with a non-transient error. */
  readonly ended: Promise<void>;
  readonly #options: EmulatedOperatorOptions;
  readonly #client: OperatorClient;
  readonly #closing = new AbortController();
  /** Agents known to be draining or drained, oldest first. */
  readonly #drained = new Set<mesos.AgentID>();
  /** An agent whose drain state is unknown after a failed call. It is drained next. */
  #unconfirmedAgent: mesos.AgentID | undefined;

  constructor(options: EmulatedOperatorOptions) {
    const { addresses, credentials } = options.masters;
    this.#options = options;
    this.#client = new OperatorClient({ masters: addresses.join(','), access: credentials?.operator });
    this.ended = this.#work();
  }

  close(): void {
    this.#closing.abort();
    this.#client.close();
  }

  async #work(): Promise<void> {
    const { signal } = this.#closing;
    for (await pause(this.#options.everyMs, signal); !signal.aborted; await pause(this.#options.everyMs, signal))
      try {
        await this.#drain();
        await this.#reactivate();
        await this.#changeRole();
      } catch (error) {
        if (!signal.aborted && !isTransient(error, 'operator')) throw error;
      }
  }

  get #maxDrained(): number {
    return Math.min(MAX_DRAINED, Math.ceil(this.#options.agentIds.length / 10));
  }

  async #drain(): Promise<void> {
    if (this.#unconfirmedAgent === undefined && this.#drained.size >= this.#maxDrained) return;
    const agent_id = this.#unconfirmedAgent ?? this.#anyOf(this.#options.agentIds);
    if (agent_id === undefined || this.#drained.has(agent_id)) return;
    this.#unconfirmedAgent = agent_id;
    await this.#change('drains', { type: 'DRAIN_AGENT', drain_agent: { agent_id } });
    this.#unconfirmedAgent = undefined;
    this.#drained.add(agent_id);
  }

  async #reactivate(): Promise<void> {
    const [agent_id] = this.#drained;
    if (agent_id === undefined || this.#drained.size < this.#maxDrained) return;
    try {
      await this.#change('reactivations', { type: 'REACTIVATE_AGENT', reactivate_agent: { agent_id } });
    } catch (error) {
      // The agent is still draining.
      if (error instanceof MesoError && error.code === 'BAD_INPUT') return;
      this.#unconfirmedAgent = agent_id;
      this.#drained.delete(agent_id);
      throw error;
    }
    this.#drained.delete(agent_id);
  }

  async #changeRole(): Promise<void> {
    const { random, roles } = this.#options;
    const role = this.#anyOf(roles);
    if (role === undefined) return;
    const weight = this.#anyOf([0.5, 1, 2]) ?? 1;
    await this.#change('weights', { type: 'UPDATE_WEIGHTS', update_weights: { weight_infos: [{ role, weight }] } });
    const quota = random.next() < 0.5 ? {} : { guarantees: this.#evenShare(0.5), limits: this.#evenShare(2) };
    // Force the update, because the role may already exceed its new limit.
    await this.#change('quotas', {
      type: 'UPDATE_QUOTA',
      update_quota: { force: true, quota_configs: [{ role, ...quota }] },
    });
  }

  #evenShare(times: number): Record<string, mesos.Value_Scalar> {
    const { roles, workload } = this.#options;
    const tasks = Math.ceil((times * workload.slots) / roles.length);
    return Object.fromEntries(
      Object.entries(workload.needs).map(([name, milli]) => [name, { value: (tasks * milli) / 1000 }]),
    );
  }

  async #change(kind: keyof OperatorCallCounts, call: master.Call): Promise<void> {
    await this.#client.call(call, { signal: this.#closing.signal });
    this.changes[kind] += 1;
  }

  #anyOf<T>(all: readonly T[]): T | undefined {
    return all[Math.floor(this.#options.random.next() * all.length)];
  }
}
