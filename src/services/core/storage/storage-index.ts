/** What the connected agents report about network storage, and how many volumes each has been given. */

import { getOrInsert } from '../../../base/get-or-insert.js';
import type { CsiNode, NetworkMount } from '../../../wire/network-volumes.js';
import type { SchedulerAgent } from '../../placement/scheduler-agent.js';
import type { NetworkVolume } from '../../records/network-volumes.js';
import type { Reservation } from '../../records/reservations.js';
import { findNode } from '../state/network-groups.js';
import type { InventoryEntry } from '../state/reservation-inventory.js';
import type { ServicesState } from '../state/services-state.js';

export interface ReportedMount {
  readonly agent: SchedulerAgent;
  readonly mount: NetworkMount;
}

export class StorageIndex {
  /** The connected agents that have a plugin. */
  readonly agents: SchedulerAgent[] = [];
  /** By role and persistence id. */
  readonly #mounts = new Map<string, ReportedMount[]>();
  /** The inventory of the connected agents, by role and instance id. */
  readonly #entries = new Map<string, InventoryEntry[]>();
  /** The number of agents that report a node, by plugin and node ID. */
  readonly #nodeCounts = new Map<string, number>();
  /** The persistence ids of the volumes that are attached to an agent or are moving there, by plugin and agent id. */
  readonly #loads = new Map<string, Set<string>>();

  constructor(state: ServicesState, reservations: readonly Reservation[]) {
    for (const agent of state.agents.values()) {
      if (agent.isAway === true) continue;
      for (const entry of state.inventory.onAgent(agent.id))
        getOrInsert(this.#entries, keyOf(entry.role, entry.instanceId), () => []).push(entry);
      if (agent.storage === undefined) continue;
      this.agents.push(agent);
      for (const mount of agent.storage.mounts)
        getOrInsert(this.#mounts, keyOf(mount.role, mount.id), () => []).push({ agent, mount });
      for (const { nodeId, plugin } of agent.storage.nodes)
        this.#nodeCounts.set(keyOf(plugin, nodeId), (this.#nodeCounts.get(keyOf(plugin, nodeId)) ?? 0) + 1);
    }
    for (const { move, networkVolumes = [], place } of reservations)
      for (const volume of networkVolumes) {
        if (volume.step !== 'free') this.assign(volume, place.agentId);
        if (move !== undefined) this.assign(volume, move.agentId);
      }
  }

  entriesOf({ instanceId, role }: Reservation): readonly InventoryEntry[] {
    return this.#entries.get(keyOf(role, instanceId)) ?? [];
  }

  mountsOf({ role }: Reservation, { id }: NetworkVolume): readonly ReportedMount[] {
    return this.#mounts.get(keyOf(role, id)) ?? [];
  }

  mountOn(agentId: string, reservation: Reservation, volume: NetworkVolume): NetworkMount | undefined {
    return this.mountsOf(reservation, volume).find(({ agent }) => agent.id === agentId)?.mount;
  }

  /** Returns the node to which the volume can be attached on this agent: it is unique, and in the volume's topology. */
  nodeFor(volume: NetworkVolume, agent: SchedulerAgent): CsiNode | undefined {
    const node = findNode(agent, volume.plugin);
    if (node === undefined || this.#nodeCounts.get(keyOf(node.plugin, node.nodeId)) !== 1) return undefined;
    const contains = (place: CsiNode['topology']) =>
      Object.entries(place).every(([key, value]) => node.topology[key] === value);
    return (topologyOf(volume)?.some(contains) ?? true) ? node : undefined;
  }

  /** Whether the agent stays within each plugin's limit if it also gets these volumes. */
  hasRoomFor(volumes: readonly NetworkVolume[], agent: SchedulerAgent): boolean {
    return volumes.every(({ plugin }) => {
      const { maxVolumes } = findNode(agent, plugin) ?? {};
      if (maxVolumes === undefined) return true;
      const load = this.#loads.get(keyOf(plugin, agent.id));
      const added = volumes.filter((one) => one.plugin === plugin && !load?.has(one.id));
      return added.length === 0 || (load?.size ?? 0) + added.length <= maxVolumes;
    });
  }

  assign({ id, plugin }: NetworkVolume, agentId: string): void {
    getOrInsert(this.#loads, keyOf(plugin, agentId), () => new Set()).add(id);
  }
}

/** Returns the places from which the volume is accessible. Undefined means all. */
export function topologyOf({ creation, provider }: NetworkVolume): readonly CsiNode['topology'][] | undefined {
  return provider === undefined ? creation && [creation.topology] : provider.topology;
}

function keyOf(first: string, second: string): string {
  return `${first} ${second}`;
}
