/**
 * Resource profiles: placement requirements that many apps share. An offer that is too small for a profile is too small
 * for all its apps, so ten thousand waiting apps need only a few hundred comparisons per offer.
 */

import type { AcceptedReservationKinds } from '../../client/remaining-offer.js';
import { toMilli } from '../../offers/resources/resource-value.js';
import { type AgentFeature, findMissingForPrivatePorts, lacksFeature } from '../../wire/agent-features.js';
import { scopeKey } from '../../wire/scopes.js';
import type { OfferRejectionReason } from '../records/queues.js';
import type { TaskTemplate } from '../spec/app-spec.js';
import { isResidentApp, withMinimumCpus } from '../spec/app-traits.js';
import type { Constraint, PersistentVolume } from '../spec/common-spec.js';
import { agentVolumesOf } from '../spec/network-volumes.js';
import { sharedVolumesOf } from '../spec/shared-volumes.js';
import type { AgentProperties } from './field-value.js';
import { agentMeetsConstraint, isAgentOnlyConstraint } from './fixed-constraints.js';
import { hostPortRequirements } from './host-ports.js';
import type { OpenOffer } from './open-offer.js';
import { requiredFeatures } from './required-features.js';
import type { AgentSupport, SchedulerAgent } from './scheduler-agent.js';

/** Scalar resource amounts, in thousandths of their unit. */
export interface ScalarMilliAmounts {
  readonly cpus: number;
  readonly mem: number;
  readonly disk: number;
  readonly gpus: number;
}

export interface ResourceProfile {
  /** Identifies the profile. Apps with equal requirements have equal keys. */
  readonly key: string;
  readonly role: string;
  readonly accepted: AcceptedReservationKinds;
  readonly amounts: ScalarMilliAmounts;
  /** Persistent volumes to create, in addition to `amounts.disk`. */
  readonly volumes: readonly PersistentVolume[];
  readonly sharedVolumes: readonly string[];
  readonly anyPorts: number;
  readonly namedPorts: readonly number[];
  readonly fixed: readonly Constraint[];
  /** True if the app has a region or zone constraint. Other apps run only in the master's region. */
  readonly namesRegion: boolean;
  readonly borrows: true | undefined;
  /** It is not part of `key`, so that runs with different time limits share the cached lists of agents. */
  readonly uninterruptedMs: TaskTemplate['uninterruptedMs'];
  readonly mayWasteGpus: boolean;
  /**
   * True for a run without GPUs, unless its `GPU_LABEL` is `unrestricted`. The run may use GPU agents, but not the CPUs
   * and memory that are kept for GPU work.
   */
  readonly sparesGpus: boolean;
  /** The features that an agent without Docker Engine needs, and those that an agent with it needs. */
  readonly features: readonly AgentFeature[];
  readonly featuresWithEngine: readonly AgentFeature[];
  /** The keys of the named scope and of the reached ones. */
  readonly scopeKeys: readonly string[];
}

const GPU_LABEL = 'GPU_SCHEDULING_BEHAVIOR';
const profiles = new WeakMap<TaskTemplate, ResourceProfile>();

export function resourceProfileOf(spec: TaskTemplate): ResourceProfile {
  const known = profiles.get(spec);
  if (known !== undefined) return known;
  const profile = buildProfile(spec);
  profiles.set(spec, profile);
  return profile;
}

function buildProfile(spec: TaskTemplate): ResourceProfile {
  const ports = hostPortRequirements(spec).filter((need) => need !== null);
  const roles = spec.acceptedResourceRoles;
  const volumes = agentVolumesOf(spec).map(({ persistent }) => persistent);
  const isUnrestricted = spec.gpus > 0 || spec.labels[GPU_LABEL]?.toLowerCase() === 'unrestricted';
  const profile = {
    role: spec.role,
    accepted: {
      // Resources already reserved for a role cannot be reserved for it again.
      reserved: !isResidentApp(spec) && (roles?.some((role) => role !== '*') ?? true),
      unreserved: roles?.includes('*') ?? true,
    },
    amounts: {
      cpus: toMilli(withMinimumCpus(spec).cpus),
      mem: toMilli(spec.mem),
      disk: toMilli(spec.disk),
      gpus: toMilli(spec.gpus),
    },
    volumes,
    sharedVolumes: sharedVolumesOf(spec),
    anyPorts: ports.filter((port) => port === undefined).length,
    namedPorts: [...new Set(ports.filter((port) => port !== undefined))],
    fixed: spec.constraints.filter(isAgentOnlyConstraint),
    namesRegion: spec.constraints.some(([field]) => field === '@region' || field === '@zone'),
    features: requiredFeatures(spec, false),
    featuresWithEngine: requiredFeatures(spec, true),
    scopeKeys: [spec.scope ?? [], spec.reaches ?? []].flat().map((name) => scopeKey({ role: spec.role, name })),
    borrows: spec.borrows,
    mayWasteGpus: isUnrestricted || spec.isRun === true,
    sparesGpus: !isUnrestricted && spec.isRun === true,
  };
  return { key: JSON.stringify(profile), ...profile, uninterruptedMs: spec.uninterruptedMs };
}

/** Agents with GPUs are not kept free of a task that can run nowhere else. */
export function pinnedProfileOf(spec: TaskTemplate): ResourceProfile {
  const profile = resourceProfileOf(spec);
  return { ...profile, key: `pinned ${profile.key}`, mayWasteGpus: true };
}

/** Returns a key that is equal for profiles with the same results of `agentSuitsProfile`. */
export function suitabilityKeyOf(profile: ResourceProfile): string {
  const { features, featuresWithEngine, fixed, namesRegion, role } = profile;
  const team = features.includes('cgroups/mem') && role;
  return JSON.stringify([fixed, namesRegion, profile.scopeKeys, features, featuresWithEngine, team]);
}

/**
 * Whether an instance fits the offer's remaining resources. Constraints that depend on other instances are not checked.
 */
export function fitsOffer(profile: ResourceProfile, offer: OpenOffer, region: string | undefined): boolean {
  const free = offer.remaining.free(profile.accepted);
  return (
    profile.amounts.cpus <= free.cpus &&
    profile.amounts.mem <= free.mem &&
    offerRejectionReasonOf(profile, offer, region) === undefined
  );
}

/** Whether the agent's region, attributes and capabilities match the profile. `region` is the master's region. */
export function agentSuitsProfile(
  profile: ResourceProfile,
  agentProperties: AgentProperties,
  agent: AgentSupport,
  region: string | undefined,
): boolean {
  return (
    findMissingFeature(profile, agent) === undefined && agentMeetsProfileConstraints(profile, agentProperties, region)
  );
}

/**
 * Returns a feature that the profile needs and the agent is known to lack. If the agent has the task's volumes
 * (`isHome`), the task has no other place, and is launched even without Docker Engine or Docker semantics.
 */
export function findMissingFeature(
  profile: ResourceProfile,
  agent: AgentSupport,
  isHome = false,
): AgentFeature | undefined {
  const { excludedScopes, features, isTeamRole } = agent;
  for (const name of features?.docker === true ? profile.featuresWithEngine : profile.features) {
    if (isHome && (name === 'docker' || name === 'docker-semantics')) continue;
    if (name === 'cgroups/mem' && isTeamRole?.(profile.role) === true) continue;
    if (name === 'docker' || lacksFeature(features, name)) return name;
  }
  return excludedScopes !== undefined && profile.scopeKeys.some((key) => excludedScopes.has(key))
    ? findMissingForPrivatePorts(features)
    : undefined;
}

/** Returns a feature whose absence excludes one of the agents that meet the profile's constraints. */
export function findExcludingFeature(
  profile: ResourceProfile,
  agents: readonly SchedulerAgent[],
  region: string | undefined,
): AgentFeature | undefined {
  const wanted = agents.filter((agent) => agentMeetsProfileConstraints(profile, agent, region));
  return wanted.map((agent) => findMissingFeature(profile, agent)).find(Boolean);
}

/** Whether the agent's region and attributes match the profile. */
export function agentMeetsProfileConstraints(
  profile: ResourceProfile,
  agentProperties: AgentProperties,
  region: string | undefined,
): boolean {
  if (
    !profile.namesRegion &&
    region !== undefined &&
    agentProperties.region !== undefined &&
    agentProperties.region !== region
  )
    return false;
  return (
    profile.fixed.length === 0 || profile.fixed.every((constraint) => agentMeetsConstraint(constraint, agentProperties))
  );
}

export function hasSharedVolumes({ sharedVolumes }: ResourceProfile, offer: OpenOffer): boolean {
  return sharedVolumes.length === 0 || sharedVolumes.every((volume) => offer.sharedVolumes.has(volume));
}

/** Returns the offer's remaining amounts, without the lent ones unless the profile borrows. */
export function usableAmountsOf({ accepted, borrows }: ResourceProfile, { lent, remaining }: OpenOffer) {
  const free = remaining.free(accepted);
  if (lent === undefined || borrows || !accepted.unreserved) return free;
  const own = (name: keyof ScalarMilliAmounts) => Math.max(0, free[name] - lent[name]);
  return { ...free, cpus: own('cpus'), mem: own('mem'), disk: own('disk'), gpus: own('gpus') };
}

/** Returns the first reason to reject the offer, in Marathon's order, or undefined if it fits. */
export function offerRejectionReasonOf(
  profile: ResourceProfile,
  offer: OpenOffer,
  region: string | undefined,
): OfferRejectionReason | undefined {
  const { accepted, amounts, namedPorts, volumes } = profile;
  const { kinds, remaining, agentProperties } = offer;
  const isAccepted = (accepted.reserved && kinds.reserved) || (accepted.unreserved && kinds.unreserved);
  if (offer.role !== profile.role || !isAccepted) return 'UnfulfilledRole';
  if (!agentSuitsProfile(profile, agentProperties, offer, region)) return 'UnfulfilledConstraint';
  if (!hasSharedVolumes(profile, offer)) return 'NoCorrespondingReservationFound';
  if (offer.isLeaving || offer.availableMs <= (profile.uninterruptedMs ?? 0)) return 'AgentMaintenance';
  const free = usableAmountsOf(profile, offer);
  if (amounts.cpus > free.cpus) return 'InsufficientCpus';
  if (amounts.mem > free.mem) return 'InsufficientMemory';
  if (amounts.disk > free.disk) return 'InsufficientDisk';
  if (volumes.length > 0 && !offer.disks.holds(volumes, amounts.disk + (offer.lent?.disk ?? 0)))
    return 'InsufficientDisk';
  if (amounts.gpus > free.gpus) return 'InsufficientGpus';
  if (profile.anyPorts + namedPorts.length > free.ports) return 'InsufficientPorts';
  if (namedPorts.length > 0 && !namedPorts.every((port) => remaining.hasPort(port, accepted)))
    return 'InsufficientPorts';
  return offer.hasGpus && !profile.mayWasteGpus ? 'DeclinedScarceResources' : undefined;
}
