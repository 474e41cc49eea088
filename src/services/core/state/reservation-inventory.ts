/**
 * The reservations that exist on the agents, according to the master's event stream. Unlike an offer, the inventory
 * includes resources that are in use and roles to which the framework is not subscribed. Masters of earlier releases
 * report nothing, so a missing entry never justifies deleting data.
 */

import { getOrInsert } from '../../../base/get-or-insert.js';
import type { VolumeIdentity } from '../../../wire/volume-identity.js';
import {
  listReservedVolumes,
  type ReservationContents,
  reservationContentsOf,
} from '../../placement/reservation-sizing.js';
import { type InstanceReservedResources, reservedResourcesByInstance } from '../../placement/reserved-resources.js';
import type { SchedulerAgent } from '../../placement/scheduler-agent.js';
import { appIdFromInstanceId } from '../../records/instance-id.js';
import type { Reservation, ReservedVolume } from '../../records/reservations.js';
import { isDeepEqual } from '../../spec/configuration.js';

/** The resources of one instance on one agent. The entry is replaced only when they change. */
export interface InventoryEntry extends InstanceReservedResources {
  readonly instanceId: string;
  readonly agentId: string;
  readonly host: string;
  readonly role: string;
  readonly contents: ReservationContents;
  /** When this scheduler first saw these contents, in Unix ms. */
  readonly since: number;
  /** Returns the identity that the agent last reported for a volume. A new report does not replace the entry. */
  identityOf(persistenceId: string): VolumeIdentity | undefined;
}

export class ReservationInventory {
  /** Entries by agent id, then by role and instance id. Agents without reservations are omitted. */
  readonly #byAgent = new Map<string, ReadonlyMap<string, InventoryEntry>>();
  readonly #agentIdsByApp = new Map<string, Set<string>>();
  /** The last reported identities by agent id, then by role and persistence id. */
  readonly #identitiesByAgent = new Map<string, ReadonlyMap<string, VolumeIdentity>>();
  readonly #awayAgentIds = new Set<string>();
  /** The reports that `takeNewIdentities` has returned. */
  readonly #taken = new WeakSet<VolumeIdentity>();

  get agentIds(): Iterable<string> {
    return this.#byAgent.keys();
  }

  agentIdsOf(appId: string): Iterable<string> {
    return this.#agentIdsByApp.get(appId) ?? [];
  }

  of({ instanceId, place, role }: Reservation): InventoryEntry | undefined {
    return this.#byAgent.get(place.agentId)?.get(keyOf(role, instanceId));
  }

  /** Returns the ids of the agents that could offer the reservation. A machine can return under a new id. */
  locate({ instanceId, place, role }: Reservation, agents: ReadonlyMap<string, SchedulerAgent>): readonly string[] {
    const agent = agents.get(place.agentId);
    if (agent !== undefined && agent.isAway !== true) return [agent.id];
    const key = keyOf(role, instanceId);
    const ids = [place.agentId];
    for (const [id, entries] of this.#byAgent) if (id !== place.agentId && entries.has(key)) ids.push(id);
    return ids;
  }

  onAgent(agentId: string): readonly InventoryEntry[] {
    return [...(this.#byAgent.get(agentId)?.values() ?? [])];
  }

  /** Replaces the agent's entries. The master does not know the resources of an unreachable agent, so those are retained. */
  update({ host, id: agentId, isAway, reserved = [], volumes }: SchedulerAgent, unixMs: number): void {
    if (reserved.length === 0) {
      if (isAway !== true) this.delete(agentId);
      else if (this.#byAgent.has(agentId)) this.#awayAgentIds.add(agentId);
      return;
    }
    this.#updateIdentities(agentId, volumes ?? (isAway ? undefined : []));
    const entries = new Map<string, InventoryEntry>();
    const roles = reserved.map(({ reservations }) => reservations?.at(-1)?.role ?? '');
    for (const role of new Set(roles)) {
      const resources = reserved.filter((_, i) => roles[i] === role);
      for (const [instanceId, own] of reservedResourcesByInstance({ resources })) {
        const key = keyOf(role, instanceId);
        const before = this.#byAgent.get(agentId)?.get(key);
        if (before !== undefined && isDeepEqual(before.resources, own.resources)) entries.set(key, before);
        else
          entries.set(key, {
            ...own,
            instanceId,
            agentId,
            host,
            role,
            contents: reservationContentsOf(own.resources),
            since: unixMs,
            identityOf: this.#identityReader(agentId, role),
          });
      }
    }
    this.#indexApps(agentId, [...entries.values()]);
    this.#byAgent.set(agentId, entries);
  }

  delete(agentId: string): void {
    this.#indexApps(agentId, []);
    this.#byAgent.delete(agentId);
    this.#identitiesByAgent.delete(agentId);
    this.#awayAgentIds.delete(agentId);
  }

  /**
   * Returns the identities of the reservation's volumes that have changed since the last call, or whose agent has been
   * away. Every event of an agent repeats its last report, which a refused launch may have overtaken.
   */
  takeNewIdentities(reservation: Reservation): readonly VolumeIdentity[] {
    const entry = this.of(reservation);
    const ids = Array.from(entry?.contents.volumes.values() ?? [], ({ disk }) => disk?.persistence?.id ?? '');
    const reports = ids.flatMap((id) => entry?.identityOf(id) ?? []).filter((one) => !this.#taken.has(one));
    for (const one of reports) this.#taken.add(one);
    return reports;
  }

  /** `volumes` is undefined while the agent is away. */
  #updateIdentities(agentId: string, volumes: readonly VolumeIdentity[] | undefined): void {
    const before = this.#identitiesByAgent.get(agentId);
    if (volumes === undefined) {
      this.#awayAgentIds.add(agentId);
      return;
    }
    const hasReturned = this.#awayAgentIds.delete(agentId);
    const entries = volumes.map((one) => {
      const last = before?.get(keyOf(one.role, one.id));
      return [keyOf(one.role, one.id), last && !hasReturned && isDeepEqual(last, one) ? last : { ...one }] as const;
    });
    this.#identitiesByAgent.set(agentId, new Map(entries));
  }

  #identityReader(agentId: string, role: string): InventoryEntry['identityOf'] {
    return (id) => this.#identitiesByAgent.get(agentId)?.get(keyOf(role, id));
  }

  #indexApps(agentId: string, entries: readonly InventoryEntry[]): void {
    const appIdOf = ({ instanceId }: InventoryEntry) => appIdFromInstanceId(instanceId);
    const [index, appIds] = [this.#agentIdsByApp, new Set(entries.map(appIdOf))];
    for (const id of this.onAgent(agentId).map(appIdOf))
      if (!appIds.has(id) && index.get(id)?.delete(agentId) && index.get(id)?.size === 0) index.delete(id);
    for (const id of appIds) getOrInsert(index, id, () => new Set()).add(agentId);
  }
}

/** Returns the volumes of an entry, each with the time of its last write. */
export function listVolumesOf({ contents, identityOf }: InventoryEntry): readonly ReservedVolume[] {
  return listReservedVolumes(contents).map((volume) => {
    const writtenAt = identityOf(volume.id)?.writtenAt;
    return writtenAt === undefined ? volume : { ...volume, writtenAt };
  });
}

/** Whether the agent has confirmed its inventory. The master applies operations before the agent does, and they may still fail. */
export function isInventoryConfirmed(agent: SchedulerAgent | undefined): boolean {
  return agent !== undefined && agent.isAway !== true && agent.hasPendingOperations !== true;
}

function keyOf(role: string, id: string): string {
  return `${role} ${id}`;
}
