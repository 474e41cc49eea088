/**
 * Decides whether a client is eligible for an agent and which resources it can see, before quota
 * (src/wire/proto/DESIGN.md#allocation-runs). The allocation run and `explain` share this code so that they cannot
 * disagree.
 */

import type { ResourceEntry, ResourceKind } from '../resources/resource-kind.js';
import type { Resources } from '../resources/resources.js';
import { isAllocatableToRole } from '../resources/roles.js';
import type { AllocatorAgent, AllocatorOptions } from './allocator.js';
import {
  AGENT_HIERARCHICAL_ROLE_BIT,
  AGENT_MULTI_ROLE_BIT,
  AGENT_TEAMS_BIT,
  type AgentState,
  FRAMEWORK_GPU_CAPABILITY_BIT,
  FRAMEWORK_REGION_AWARE_BIT,
  type FrameworkRoleClient,
  type FreeResourceTraits,
} from './allocator-state.js';
import { isAllocatable, type MinAllocatable } from './min-allocatable.js';
import type { RefuseFilters } from './refuse-filters.js';

/** Returns the first incompatibility between the agent and the client that does not depend on free resources. */
export function findAgentClientMismatch(
  agent: AgentState,
  client: FrameworkRoleClient,
): 'capability' | 'region' | 'constraints' | undefined {
  const missing = agent.demands & ~client.capabilityBits;
  if ((client.needs & ~agent.capabilityBits) !== 0 || (missing & FRAMEWORK_GPU_CAPABILITY_BIT) !== 0)
    return 'capability';
  if ((missing & FRAMEWORK_REGION_AWARE_BIT) !== 0) return 'region';
  return client.accepts(agent) ? undefined : 'constraints';
}

/**
 * Returns the agent's available resources that are visible to the client, excluding `offeredShared`, the shared volumes
 * already offered in this run.
 */
export function resourcesVisibleToClient(
  agent: AgentState,
  client: FrameworkRoleClient,
  traits: FreeResourceTraits,
  offeredShared: Resources | undefined,
): Resources {
  if (traits.isPlain) return agent.available;
  return agent.available.filter((entry) => isResourceVisible(client, entry) && !holdsVolume(offeredShared, entry));
}

/** Returns whether the client is eligible for this kind of resource, regardless of availability. */
export function isResourceVisible(client: FrameworkRoleClient, { kind }: ResourceEntry): boolean {
  return isAllocatableToClient(client, kind) && missingCapabilityForKind(client, kind) === undefined;
}

/** Whether the kind is unreserved, or its reservation admits the client (src/offers/DESIGN.md#reservations-of-apps). */
export function isAllocatableToClient(client: FrameworkRoleClient, kind: ResourceKind): boolean {
  if (!isAllocatableToRole(kind.reservationRole, client.role.path)) return false;
  if (!kind.isReservedForApp || client.isBuiltInScheduler) return true;
  return client.wantedVolumes?.has(kind.disk?.persistence?.id ?? '') === true;
}

/** Returns the capability that the client is missing to be offered this kind of resource, if any. */
export function missingCapabilityForKind(
  client: FrameworkRoleClient,
  kind: ResourceKind,
): 'REVOCABLE_RESOURCES' | 'RESERVATION_REFINEMENT' | 'SHARED_RESOURCES' | undefined {
  if (kind.revocable && !client.acceptsRevocable) return 'REVOCABLE_RESOURCES';
  if (kind.reservations.length > 1 && !client.acceptsRefined) return 'RESERVATION_REFINEMENT';
  return kind.shared && !client.acceptsShared ? 'SHARED_RESOURCES' : undefined;
}

function holdsVolume(resources: Resources | undefined, volume: ResourceEntry): boolean {
  return volume.kind.shared && resources?.entries.some(({ kind }) => kind.key === volume.kind.key) === true;
}

/** Whether the entry is subject to quota: an unreserved, non-revocable scalar. */
export function isQuotaResource({ kind }: ResourceEntry): boolean {
  return kind.type === 'SCALAR' && kind.reservations.length === 0 && !kind.revocable;
}

export interface OfferContext {
  /** The cluster's default minimum offer size. */
  readonly minimum: MinAllocatable;
  readonly filters: RefuseFilters;
}

/** Returns why the untagged resources `offer` cannot be offered, or undefined if they can. */
export function findOfferBlocker(
  agent: AgentState,
  client: FrameworkRoleClient,
  offer: Resources,
  context: OfferContext,
): 'too-small' | 'filtered' | undefined {
  const isDefault = client.minAllocatable === undefined && offer === agent.available;
  const isLargeEnough = isDefault
    ? agent.traits(context.minimum).meetsDefault
    : isAllocatable(offer, client.minAllocatable ?? context.minimum);
  if (!isLargeEnough) return 'too-small';
  return context.filters.blocks(client.slot, agent.slot, offer) ? 'filtered' : undefined;
}

export function agentCapabilityBits(capabilities: AllocatorAgent['capabilities']): number {
  return (
    (capabilities.has('TEAMS') ? AGENT_TEAMS_BIT : 0) |
    (capabilities.has('MULTI_ROLE') ? AGENT_MULTI_ROLE_BIT : 0) |
    (capabilities.has('HIERARCHICAL_ROLE') ? AGENT_HIERARCHICAL_ROLE_BIT : 0)
  );
}

/** Returns the bits of the capabilities that a framework needs to be offered the agent. */
export function agentDemands({ total, info }: AgentState, options: AllocatorOptions): number {
  const hasGpus = options.filterGpuResources && total.scalarMilli('gpus') > 0;
  const own = options.domain?.fault_domain?.region.name;
  const other = info.domain?.fault_domain?.region.name;
  const isRemote = own !== undefined && other !== undefined && own !== other;
  return (hasGpus ? FRAMEWORK_GPU_CAPABILITY_BIT : 0) | (isRemote ? FRAMEWORK_REGION_AWARE_BIT : 0);
}

/** Whether the resources include both cpus and memory, which nearly every task needs. */
export function canRunTask(resources: Resources): boolean {
  return resources.scalarMilli('cpus') > 0 && resources.scalarMilli('mem') > 0;
}
