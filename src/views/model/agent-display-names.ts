/**
 * Looks up display names, such as `oak@10.0.0.1`, for agents that advertise an IP address. A display name includes the
 * address, because constraints and list commands use only the address. The master's FIND call accepts display names.
 * Pure.
 */
import type { Agent } from '../../wire/gen/mesoctl-api.js';
import { qualifiedMachineName } from '../../wire/machine-name.js';

export type AgentNameLookup = Pick<AgentDisplayNames, 'of' | 'ofAddress' | 'ofId'>;

export class AgentDisplayNames {
  readonly #agents = new Map<string, Agent>();
  readonly #idsByAddress = new Map<string, Set<string>>();

  /** Returns undefined if the agent has no machine name. The agent need not have been added yet. */
  of(agent: Agent): string | undefined {
    return qualifiedMachineName(agent);
  }

  ofId(id = ''): string | undefined {
    const agent = this.#agents.get(id);
    return agent && this.of(agent);
  }

  /** Returns undefined unless exactly one agent advertises the address. */
  ofAddress(address: string): string | undefined {
    if (address === '') return undefined;
    const [id, other] = this.#idsByAddress.get(address.toLowerCase()) ?? [];
    return other === undefined ? this.ofId(id) : undefined;
  }

  /** Adds or replaces an agent, or removes it if `agent` is undefined. */
  update(id: string, agent: Agent | undefined): void {
    const before = addressOf(this.#agents.get(id));
    this.#idsByAddress.get(before)?.delete(id);
    if (this.#idsByAddress.get(before)?.size === 0) this.#idsByAddress.delete(before);
    this.#agents.delete(id);
    if (agent === undefined) return;
    this.#agents.set(id, agent);
    this.#idsByAddress.set(addressOf(agent), (this.#idsByAddress.get(addressOf(agent)) ?? new Set<string>()).add(id));
  }
}

function addressOf(agent: Agent | undefined): string {
  return agent?.hostname?.toLowerCase() ?? '';
}
