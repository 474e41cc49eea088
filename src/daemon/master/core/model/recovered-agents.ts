/**
 * The agents that were in the registry at the election and have neither re-registered nor expired. It wraps the
 * registry's map without copying, so setup is O(1), and releases that map when the last agent is deleted.
 */
import { MapView } from '../../../../base/map-view.js';
import type * as mesos from '../../../../wire/gen/mesos.js';

export class RecoveredAgents extends MapView<mesos.AgentInfo> {
  #admitted: ReadonlyMap<string, mesos.AgentInfo> = new Map();
  #settled = new Set<string>();

  /** Sets the agents that are expected to re-register. `admitted` must not be mutated afterwards. */
  expect(admitted: ReadonlyMap<string, mesos.AgentInfo>): void {
    this.#admitted = admitted;
    this.#settled = new Set();
  }

  get size(): number {
    return this.#admitted.size - this.#settled.size;
  }

  has(agentId: string): boolean {
    return this.#admitted.has(agentId) && !this.#settled.has(agentId);
  }

  get(agentId: string): mesos.AgentInfo | undefined {
    return this.#settled.has(agentId) ? undefined : this.#admitted.get(agentId);
  }

  *keys(): MapIterator<string> {
    for (const agentId of this.#admitted.keys()) if (this.has(agentId)) yield agentId;
  }

  /** Returns whether the agent was present. */
  delete(agentId: string): boolean {
    if (!this.has(agentId)) return false;
    this.#settled.add(agentId);
    if (this.size === 0) this.expect(new Map());
    return true;
  }
}
