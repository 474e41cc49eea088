/** Counts how many tasks of a resource profile fit the offers of a pass, or the agents if they were empty. */

import { groupBy } from '../../base/group-by.js';
import { toMilli } from '../../offers/resources/resource-value.js';
import type { TaskSize, WaitReason } from '../api/records/queues.js';
import { isAgentLeaving, type OpenOffer, openOffer } from './open-offer.js';
import type { PlacementInput } from './placement.js';
import { agentSuitsProfile, fitsOffer, type ResourceProfile, usableAmountsOf } from './resource-profile.js';
import type { SchedulerAgent } from './scheduler-agent.js';

export const SCALAR_NAMES = ['cpus', 'mem', 'disk', 'gpus'] as const;
const MAX_CACHED_PROFILES = 20_000;
const MAX_CACHED_AGENT_LISTS = 100;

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

/** What the cluster could run of one profile if it were empty. */
interface ProfileCapacity {
  /** The number of agents that meet the constraints, and their maximum of each resource. */
  readonly suitable: number;
  readonly largest: TaskSize;
  /** The number of those agents that are large enough, and the tasks that they hold together. */
  readonly agents: number;
  readonly tasks: number;
  /** Host names of the agents counted in `agents` that are draining or unreachable. */
  readonly outOfService: readonly string[];
  /** The agents counted in `agents` that have a maintenance window, the latest window first. */
  readonly withMaintenance: readonly SchedulerAgent[];
}

/** A snapshot of the agents' sizes. Agents that are away or draining count, because they usually return. */
export class ClusterCapacity {
  readonly total: TaskSize;
  readonly agents: readonly SchedulerAgent[];
  /** False if there are no agents, or if a new leader still waits for some to report their sizes. */
  readonly isKnown: boolean;
  readonly #region: string | undefined;
  readonly #byProfile = new Map<string, ProfileCapacity>();
  readonly #usable = new Map<string, readonly SchedulerAgent[]>();

  constructor(agents: Iterable<SchedulerAgent>, region: string | undefined) {
    const all = [...agents];
    this.agents = all.filter(({ total }) => total !== undefined);
    this.isKnown = this.agents.length > 0 && !all.some(({ isRecovered }) => isRecovered);
    this.total = buildTaskSize((name) => this.agents.reduce((sum, { total }) => sum + (total?.[name] ?? 0), 0));
    this.#region = region;
  }

  of(profile: ResourceProfile): ProfileCapacity {
    const known = this.#byProfile.get(profile.key);
    if (known !== undefined) return known;
    const suitable = this.agents.filter((agent) => this.#suits(profile, agent));
    const counts = suitable.map((agent) => countOnAgent(profile, agent)).filter((count) => count > 0);
    const capacity = {
      suitable: suitable.length,
      largest: buildTaskSize((name) => suitable.reduce((max, { total }) => Math.max(max, total?.[name] ?? 0), 0)),
      agents: counts.length,
      tasks: counts.reduce((sum, count) => sum + count, 0),
      outOfService: suitable
        .filter((agent) => (agent.isDraining || agent.isUnreachable === true) && countOnAgent(profile, agent) > 0)
        .map(({ host }) => host),
      withMaintenance: suitable
        .filter((agent) => agent.unavailableAt !== undefined && countOnAgent(profile, agent) > 0)
        .sort((a, b) => (b.unavailableAt ?? 0) - (a.unavailableAt ?? 0)),
    };
    if (this.#byProfile.size >= MAX_CACHED_PROFILES) this.#byProfile.clear();
    this.#byProfile.set(profile.key, capacity);
    return capacity;
  }

  /** Returns a reason if the cluster is known to have fewer than `nodes` agents that could hold a task from the time `at`. */
  whyTooFewAgents(profile: ResourceProfile, at: number, nodes = 1): WaitReason | undefined {
    const { agents, largest, outOfService, suitable, withMaintenance } = this.of(profile);
    if (!this.isKnown) return undefined;
    if (agents < nodes) return { type: 'too-large', agents, suitable, largest };
    if (agents - outOfService.length < nodes) {
      const others = outOfService.length > 1 ? `and ${outOfService.length - 1} more are` : 'is';
      return { type: 'offers', isOutage: true, message: `${outOfService[0]} ${others} out of service` };
    }
    const neededWithMaintenance = nodes - (agents - withMaintenance.length);
    const { host, unavailableAt = Infinity } = withMaintenance[neededWithMaintenance - 1] ?? {};
    if (profile.uninterruptedMs === undefined || at + profile.uninterruptedMs < unavailableAt) return undefined;
    return { type: 'offers', isOutage: true, message: `its --kill-after reaches into the maintenance of ${host}` };
  }

  /** Returns the agents that would accept a task at the time `at` if they were empty. */
  usableAgents(profile: ResourceProfile, at: number): readonly SchedulerAgent[] {
    return this.agents.filter(
      (agent) => !isAgentLeaving(agent, at) && this.#suits(profile, agent) && countOnAgent(profile, agent) > 0,
    );
  }

  /**
   * Yields the ids of the usable, connected agents. The list is cached, so only the first call for a profile scans all
   * agents.
   */
  *presentAgentIds(profile: ResourceProfile, at: number): Iterable<string> {
    const usable = this.#usable.get(profile.key) ?? this.usableAgents(profile, -Infinity);
    if (this.#usable.size >= MAX_CACHED_AGENT_LISTS) this.#usable.clear();
    this.#usable.set(profile.key, usable);
    for (const agent of usable) if (agent.isAway !== true && !isAgentLeaving(agent, at)) yield agent.id;
  }

  #suits(profile: ResourceProfile, agent: SchedulerAgent): boolean {
    return (profile.mayWasteGpus || agent.total?.gpus === 0) && agentSuitsProfile(profile, agent, agent, this.#region);
  }
}

function countOnAgent(profile: ResourceProfile, { total }: SchedulerAgent): number {
  return countTasks(
    profile,
    buildTaskSize((name) => toMilli(total?.[name] ?? 0)),
  );
}
