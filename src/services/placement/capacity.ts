/** Counts how many tasks of a resource profile fit the offers of a pass, or the agents if they were empty. */

import { getOrInsert } from '../../base/get-or-insert.js';
import { groupBy } from '../../base/group-by.js';
import { fromMilli, toMilli } from '../../offers/resources/resource-value.js';
import type { AgentFeature } from '../../wire/agent-features.js';
import { describeAgentObstacle } from '../api/messages/agent-obstacles.js';
import type { TaskSize, WaitReason } from '../records/queues.js';
import { type AgentGroup, groupAgents } from './agent-groups.js';
import { isAgentLeaving, type OpenOffer, openOffer } from './open-offer.js';
import type { PlacementInput } from './placement.js';
import {
  agentSuitsProfile,
  findExcludingFeature,
  fitsOffer,
  type ResourceProfile,
  usableAmountsOf,
} from './resource-profile.js';
import type { SchedulerAgent } from './scheduler-agent.js';

export const SCALAR_NAMES = ['cpus', 'mem', 'disk', 'gpus'] as const;
const MAX_CACHED_PROFILES = 20_000;
/** The maximum total length of the cached lists of agents. */
const MAX_CACHED_AGENTS = 4_000_000;

export function buildTaskSize(amountOf: (name: keyof TaskSize) => number): TaskSize {
  return { cpus: amountOf('cpus'), mem: amountOf('mem'), disk: amountOf('disk'), gpus: amountOf('gpus') };
}

/** What one role is offered in a pass. */
export interface RoleOffers {
  readonly count: number;
  /** Returns false if a task needs more of a resource than any offer has. It takes constant time. */
  mayFit(profile: ResourceProfile): boolean;
  /** Returns an upper limit for the number of tasks that fit, or for the number of gangs if `nodes` is set. */
  countFitting(profile: ResourceProfile, nodes: number | undefined): number;
}

/** Returns undefined for a role without offers. */
export type OffersByRole = (role: string) => RoleOffers | undefined;

export function measureOffers(input: Omit<PlacementInput, 'demands'>): OffersByRole {
  const byRole = groupBy(input.offers, ({ allocation_info }) => allocation_info?.role ?? '*');
  return (role) => {
    const offers = byRole.get(role)?.map((offer) => openOffer(offer, input));
    return offers && measureRoleOffers(offers, input);
  };
}

function measureRoleOffers(
  offers: readonly OpenOffer[],
  { maxLaunching, region }: Omit<PlacementInput, 'demands'>,
): RoleOffers {
  const largest = buildTaskSize((name) => offers.reduce((max, it) => Math.max(max, it.remaining.free()[name]), 0));
  const mayFit = ({ amounts: { cpus, disk, gpus, mem } }: ResourceProfile) =>
    cpus <= largest.cpus && mem <= largest.mem && disk <= largest.disk && gpus <= largest.gpus;
  return {
    mayFit,
    count: offers.length,
    countFitting(profile, nodes = 1) {
      if (!mayFit(profile)) return 0;
      let tasks = 0;
      let fitting = 0;
      for (const offer of offers) {
        if (!fitsOffer(profile, offer, region)) continue;
        tasks += countTasks(profile, usableAmountsOf(profile, offer));
        if (++fitting >= nodes && tasks >= maxLaunching) break;
      }
      return fitting < nodes ? 0 : Math.floor(tasks / nodes);
    },
  };
}

function countTasks({ amounts }: ResourceProfile, freeMilli: TaskSize): number {
  let count = Number.MAX_SAFE_INTEGER;
  for (const name of SCALAR_NAMES) if (amounts[name] > 0) count = Math.min(count, freeMilli[name] / amounts[name]);
  return Math.floor(count);
}

type Agents = readonly SchedulerAgent[];

/** Subsets of the agents that could hold a task if they were empty. Profiles that fit the same groups share them. */
interface FittingAgents {
  /** The agents that are neither draining nor avoided, and those of them that are connected. */
  readonly usable: Agents;
  readonly connected: Agents;
  /** The agents that are draining, full or unreachable. */
  readonly outOfService: Agents;
  /** The agents that have a maintenance window, the latest window first. */
  readonly withMaintenance: Agents;
}

/** What the cluster could run of one profile if it were empty. */
interface ProfileCapacity extends FittingAgents {
  /** The number of agents that meet the constraints, and their maximum of each resource. */
  readonly suitable: number;
  readonly largest: TaskSize;
  /** If no agent is suitable, a feature whose absence excludes one. */
  readonly missingFeature: AgentFeature | undefined;
  /** The number of those agents that are large enough, and the tasks that they hold together. */
  readonly agents: number;
  readonly tasks: number;
}

/**
 * A snapshot of the agents, which lasts until one changes in a way that matters to placement. Agents that are away or
 * draining count, because they usually return. Equal lists of agents are the same object.
 */
export class ClusterCapacity {
  readonly total: TaskSize;
  readonly agents: readonly SchedulerAgent[];
  /** False if there are no agents, or if a new leader still waits for some to report their sizes. */
  readonly isKnown: boolean;
  readonly #region: string | undefined;
  readonly #byProfile = new Map<string, ProfileCapacity>();
  /** The groups for each set of constraint fields. */
  readonly #groups = new Map<string, readonly AgentGroup[]>();
  readonly #byGroups = new Map<string, FittingAgents>();
  /** The distinct lists of agents, by their length and first agent. */
  readonly #lists = new Map<string, Agents[]>();
  #cachedAgents = 0;

  constructor(agents: Iterable<SchedulerAgent>, region: string | undefined) {
    const all = [...agents];
    this.agents = all.filter(({ total }) => total !== undefined);
    this.isKnown = this.agents.length > 0 && !all.some(({ isRecovered }) => isRecovered);
    const groups = this.#groupsBy([]);
    this.total = buildTaskSize((name) => sumOver(groups, ({ total }) => total?.[name] ?? 0));
    this.#region = region;
  }

  of(profile: ResourceProfile): ProfileCapacity {
    return getOrInsert(this.#byProfile, profile.key, () => this.#measure(profile, () => true));
  }

  /** Like `of`, for the agents whose size `accepts` returns true for. `name` identifies that function in the cache. */
  ofSizes(profile: ResourceProfile, name: string, accepts: (agent: SchedulerAgent) => boolean): ProfileCapacity {
    return getOrInsert(this.#byProfile, name + profile.key, () => this.#measure(profile, accepts));
  }

  #measure(profile: ResourceProfile, accepts: (agent: SchedulerAgent) => boolean): ProfileCapacity {
    if (this.#byProfile.size >= MAX_CACHED_PROFILES || this.#cachedAgents >= MAX_CACHED_AGENTS) {
      for (const cache of [this.#byProfile, this.#groups, this.#byGroups, this.#lists]) cache.clear();
      this.#cachedAgents = 0;
    }
    const fields = [...new Set(profile.fixed.map(([field]) => field))].sort();
    const suitable = this.#groupsBy(fields).filter(({ sample }) => this.#suits(profile, sample) && accepts(sample));
    const fitting = suitable.filter(({ sample }) => countOnAgent(profile, sample) > 0);
    const key = JSON.stringify([fields, fitting.map(({ positions }) => positions[0])]);
    const excluded = suitable.length > 0 ? [] : this.#groupsBy(fields).map(({ sample }) => sample);
    return {
      missingFeature: findExcludingFeature(profile, excluded, this.#region),
      suitable: sumOver(suitable, () => 1),
      largest: buildTaskSize((name) =>
        suitable.reduce((max, { sample }) => Math.max(max, sample.total?.[name] ?? 0), 0),
      ),
      agents: sumOver(fitting, () => 1),
      tasks: sumOver(fitting, (agent) => countOnAgent(profile, agent)),
      ...getOrInsert(this.#byGroups, key, () => this.#listMembers(fitting)),
    };
  }

  #groupsBy(fields: readonly string[]): readonly AgentGroup[] {
    return getOrInsert(this.#groups, JSON.stringify(fields), () => {
      this.#cachedAgents += this.agents.length;
      return groupAgents(this.agents, fields);
    });
  }

  #listMembers(groups: readonly AgentGroup[]): FittingAgents {
    const isMember = new Uint8Array(this.agents.length);
    for (const { positions } of groups) for (const position of positions) isMember[position] = 1;
    const members = this.agents.filter((_, position) => isMember[position] === 1);
    const usable = this.#intern(members.filter((agent) => !isAgentLeaving(agent, -Infinity)));
    this.#cachedAgents += members.length;
    return {
      usable,
      connected: this.#intern(usable.filter(({ isAway }) => isAway !== true)),
      outOfService: members.filter((agent) => agent.isDraining || agent.isUnreachable === true),
      withMaintenance: members
        .filter(({ unavailableAt }) => unavailableAt !== undefined)
        .sort((a, b) => (b.unavailableAt ?? 0) - (a.unavailableAt ?? 0)),
    };
  }

  #intern(agents: Agents): Agents {
    const similar = getOrInsert(this.#lists, `${agents.length} ${agents[0]?.id}`, () => []);
    const known = similar.find((list) => list.every((agent, i) => agent === agents[i]));
    if (known === undefined) similar.push(agents);
    return known ?? agents;
  }

  /** Returns a reason if the cluster is known to have fewer than `nodes` agents that could hold a task from the time `at`. */
  whyTooFewAgents(profile: ResourceProfile, at: number, nodes = 1): WaitReason | undefined {
    const { agents, largest, missingFeature, outOfService, suitable, withMaintenance } = this.of(profile);
    if (!this.isKnown) return undefined;
    if (agents < nodes) return { type: 'too-large', agents, suitable, largest, missingFeature };
    if (agents - outOfService.length < nodes)
      return { type: 'offers', isOutage: true, message: describeOutage(outOfService) };
    const neededWithMaintenance = nodes - (agents - withMaintenance.length);
    const { host, unavailableAt = Infinity } = withMaintenance[neededWithMaintenance - 1] ?? {};
    if (profile.uninterruptedMs === undefined || at + profile.uninterruptedMs < unavailableAt) return undefined;
    return { type: 'offers', isOutage: true, message: `its --kill-after reaches into the maintenance of ${host}` };
  }

  /** Returns the agents that would accept a task at the time `at` if they were empty. */
  usableAgents(profile: ResourceProfile, at: number): readonly SchedulerAgent[] {
    const { usable, withMaintenance } = this.of(profile);
    const next = withMaintenance.at(-1);
    return next && isAgentLeaving(next, at) ? usable.filter((agent) => !isAgentLeaving(agent, at)) : usable;
  }

  /** Yields the ids of the usable, connected agents. */
  *presentAgentIds(profile: ResourceProfile, at: number): Iterable<string> {
    for (const agent of this.of(profile).connected) if (!isAgentLeaving(agent, at)) yield agent.id;
  }

  #suits(profile: ResourceProfile, agent: SchedulerAgent): boolean {
    return (profile.mayWasteGpus || agent.total?.gpus === 0) && agentSuitsProfile(profile, agent, agent, this.#region);
  }
}

function sumOver(groups: readonly AgentGroup[], amountOf: (agent: SchedulerAgent) => number): number {
  return groups.reduce((sum, { positions, sample }) => sum + positions.length * amountOf(sample), 0);
}

function countOnAgent(profile: ResourceProfile, { total }: SchedulerAgent): number {
  return countTasks(
    profile,
    buildTaskSize((name) => toMilli(total?.[name] ?? 0)),
  );
}

/** Returns the positive scalar amounts that one instance needs. Root volumes count as disk. */
export function scalarNeedsOf({ amounts, volumes }: ResourceProfile): Readonly<Record<string, number>> {
  const volumeMb = volumes.reduce((sum, { size, type }) => sum + (type === 'root' ? size : 0), 0);
  const all = SCALAR_NAMES.map((name) => [name, fromMilli(amounts[name]) + (name === 'disk' ? volumeMb : 0)] as const);
  return Object.fromEntries(all.filter(([, value]) => value > 0));
}

function describeOutage([first, ...others]: Agents): string {
  const isFull = first?.full !== undefined && first.isUnreachable !== true;
  const more = others.length;
  if (!isFull) return `${first?.host} ${others.length > 0 ? `and ${more} more are` : 'is'} out of service`;
  const rest = others.length > 0 ? `, and ${more} more cannot start tasks` : '';
  return `${first.host} ${describeAgentObstacle('draining', first.full)}${rest}`;
}
