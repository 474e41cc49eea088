/**
 * Tracks how much of each agent and each quota limit the scheduler's own tasks use, and which agents each resource
 * profile can use.
 */
import { groupBy } from '../../../base/group-by.js';
import { toMilli } from '../../../offers/resources/resource-value.js';
import { isStrictSubroleOf } from '../../../offers/resources/roles.js';
import { KEEP_MS } from '../../../offers/sharing/types.js';
import { hasGpus } from '../../placement/backfill/planner.js';
import { RoleLimits } from '../../placement/backfill/role-limits.js';
import { covers, GPU_RESERVE, Timeline, type Use } from '../../placement/backfill/timeline.js';
import { buildTaskSize, SCALAR_NAMES } from '../../placement/capacity.js';
import { type ResourceProfile, resourceProfileOf, type ScalarMilliAmounts } from '../../placement/resource-profile.js';
import type { SchedulerAgent } from '../../placement/scheduler-agent.js';
import { priorityOf } from '../../spec/priority.js';
import type { ClaimCandidate, RunFilter } from '../protocol/job-hooks.js';
import type { ServicesContext } from '../step/context.js';

/** Planning cost of a task under a quota limit, relative to other tasks. Every slot has to examine such a task. */
const LIMIT_COST = 4;

type Pool = readonly SchedulerAgent[];
/** The resources of an instance on an agent. */
type AppUse = readonly [agentId: string, profile: ResourceProfile];

export class AgentLoads {
  readonly #changedApps = new Set<string>();
  readonly #instances = new Map<string, readonly AppUse[]>();
  /** By agent id and app id, the waiting instances that still count where their predecessors ran. */
  readonly vacancies = new Map<string, Map<string, readonly ResourceProfile[]>>();
  /** The apps with a timer for the expiry of a vacancy. */
  readonly #expiring = new Set<string>();
  /** The resources that the apps' instances use, summed by agent id and by role. */
  readonly #ofApps = new Map<string, ScalarMilliAmounts>();
  readonly #ofAppsByRole = new Map<string, ScalarMilliAmounts>();
  /** Whether the sums above are maintained. False until the first plan needs them. */
  #isTracking = false;
  /** The number of agents and tasks that were examined. */
  cost = 0;

  appChanged(appId: string): void {
    if (this.#isTracking) this.#changedApps.add(appId);
  }

  /** Stops counting a preempted instance at once, so that its place is not kept. */
  appPreempted(appId: string, agentId: string | undefined): void {
    const uses = this.#instances.get(appId) ?? [];
    const use = uses.find(([id]) => id === agentId);
    if (use === undefined) return;
    this.#add(...use, -1);
    this.#instances.set(
      appId,
      uses.filter((other) => other !== use),
    );
    this.vacancies.get(use[0])?.delete(appId);
  }

  countApps(context: ServicesContext): void {
    const { state } = context;
    for (const id of this.#isTracking ? this.#changedApps : state.apps.keys()) {
      const appEntry = state.appEntry(id);
      const placed: AppUse[] = [...(appEntry?.instances.values() ?? [])].flatMap(({ configId, phase, place }) => {
        const spec = (appEntry?.appOf(configId) ?? appEntry?.app)?.spec;
        return place && spec && phase !== 'waiting' ? [[place.agentId, resourceProfileOf(spec)] as const] : [];
      });
      placed.push(...this.#keepPlaces(context, id, placed));
      for (const [agentId, profile] of this.#instances.get(id) ?? []) this.#add(agentId, profile, -1);
      for (const [agentId, profile] of placed) this.#add(agentId, profile, 1);
      if (placed.length === 0) this.#instances.delete(id);
      else this.#instances.set(id, placed);
    }
    this.#changedApps.clear();
    this.#isTracking = true;
  }

  /**
   * Returns the places that the app has lost and whose replacements wait. The master keeps them from other roles, but
   * cannot tell an app from a run in the same role (src/offers/DESIGN.md#sharing-with-batch-work).
   */
  #keepPlaces(context: ServicesContext, appId: string, placed: readonly AppUse[]): readonly AppUse[] {
    const before = this.#instances.get(appId) ?? [];
    for (const [agentId] of this.vacancies.size === 0 ? [] : before)
      if (this.vacancies.get(agentId)?.delete(appId) && this.vacancies.get(agentId)?.size === 0)
        this.vacancies.delete(agentId);
    const timesLeft = [...(context.state.appEntry(appId)?.instances.values() ?? [])]
      .filter(({ finished, phase }) => phase === 'waiting' && finished === undefined)
      .map(({ phaseSince }) => phaseSince + KEEP_MS.failed - context.now.unixMs)
      .filter((leftMs) => leftMs > 0);
    const count = Math.min(timesLeft.length, before.length - placed.length);
    if (count <= 0) return [];
    const staying = groupBy(placed, ([agentId]) => agentId);
    const lost = before.filter(([agentId]) => staying.get(agentId)?.pop() === undefined).slice(0, count);
    for (const [agentId, profile] of lost) {
      const byApp = this.vacancies.get(agentId) ?? new Map<string, readonly ResourceProfile[]>();
      this.vacancies.set(agentId, byApp.set(appId, [...(byApp.get(appId) ?? []), profile]));
    }
    if (!this.#expiring.has(appId))
      context.after(
        timesLeft.reduce((a, b) => Math.min(a, b)),
        () => {
          this.#expiring.delete(appId);
          context.offerManager.appChanged(context, appId);
          context.offerManager.reconsiderOffers();
        },
      );
    this.#expiring.add(appId);
    return lost;
  }

  #add(agentId: string, { amounts, role }: ResourceProfile, count: number): void {
    const addTo = (sums: Map<string, ScalarMilliAmounts>, key: string) => {
      const before = sums.get(key);
      const sum = buildTaskSize((name) => (before?.[name] ?? 0) + count * amounts[name]);
      if (sum.cpus === 0) sums.delete(key);
      else sums.set(key, sum);
    };
    addTo(this.#ofApps, agentId);
    addTo(this.#ofAppsByRole, role);
    this.cost++;
  }

  /**
   * Returns the quota limits of the role and its ancestors that are low enough to refuse work. Empty unless runs wait
   * in the role.
   */
  limitsOf({ capacity, now, options, quotas }: ServicesContext, role: string): RoleLimits {
    const queue = options.jobs?.queue;
    const limits = quotas.flatMap((quota) => {
      const includes = (other: string) => other === quota.role || isStrictSubroleOf(other, quota.role);
      if (!includes(role) || queue?.roles.includes(role) !== true) return [];
      const total = buildTaskSize((name) => {
        const value = quota.limits?.[name]?.value ?? Infinity;
        // Ignore a limit of at least twice the cluster's size. The master checks the sum of the role's tasks and its
        // claim, and neither can exceed the cluster's size.
        return value < 2 * capacity.total[name] ? toMilli(value) : Infinity;
      });
      if (SCALAR_NAMES.every((name) => total[name] === Infinity)) return [];
      const uses = [...queue.usesIn(includes)];
      for (const [other, amounts] of this.#ofAppsByRole) if (includes(other)) uses.push({ amounts, endsAt: Infinity });
      this.cost += LIMIT_COST * uses.length;
      return { total, uses };
    });
    return new RoleLimits(limits, now.unixMs);
  }

  timelineOf(
    { now, options }: ServicesContext,
    agent: SchedulerAgent,
    added: readonly Use[] = [],
    isOmitted?: RunFilter,
  ): Timeline {
    const uses = [...added, ...(options.jobs?.queue.usesOn(agent.id, isOmitted) ?? [])];
    const amounts = this.#ofApps.get(agent.id);
    if (amounts !== undefined) uses.push({ amounts, endsAt: Infinity });
    this.cost += 1 + uses.length;
    return new Timeline(sizeOf(agent), uses, now.unixMs);
  }

  /**
   * Whether a task is kept off the agent only by the resources set aside for its idle GPUs, now or after preemption.
   * The master would consider the agent free.
   */
  isKeptForGpus(context: ServicesContext, candidate: ClaimCandidate, agent: SchedulerAgent): boolean {
    const [{ priority, profile }, now] = [candidate, context.now.unixMs];
    if (!profile.sparesGpus || !hasGpus(agent)) return false;
    const isKeptWithout = (isOmitted?: RunFilter) => {
      const timeline = this.timelineOf(context, agent, [], isOmitted);
      return covers(timeline.freeNow, profile.amounts) && !timeline.fits(profile, now, now);
    };
    const isOutranked: RunFilter = (run) => run.role === profile.role && priorityOf(run) < priority;
    return (
      isKeptWithout() ||
      isKeptWithout((run) => isOutranked(run) && run.preemptible === true) ||
      // Also assume the widest possible preemption, because only the master knows whether the whole role is
      // preemptible, and what a guarantee may take from other roles.
      isKeptWithout((run) => isOutranked(run) || (run.role !== profile.role && run.preemptible === true))
    );
  }

  /**
   * Returns the connected agents that could hold a task. Omits those on which it would take resources set aside for
   * GPUs, provided that `nodes` other agents have room beside their apps. Equal results are the same object.
   */
  poolOf({ capacity }: ServicesContext, profile: ResourceProfile, nodes = 1): Pool {
    const all = capacity.of(profile).connected;
    if (!profile.sparesGpus || capacity.total.gpus === 0) return all;
    const roomy = capacity.ofSizes(profile, 'roomy', (agent) => leavesReserve(profile, agent)).connected;
    let missing = nodes;
    const fitsBesideApps = (agent: SchedulerAgent) => covers(this.roomBesideApps(agent), profile.amounts);
    return roomy !== all && roomy.some((agent) => fitsBesideApps(agent) && --missing === 0) ? roomy : all;
  }

  roomBesideApps(agent: SchedulerAgent): ScalarMilliAmounts {
    const [size, apps] = [sizeOf(agent), this.#ofApps.get(agent.id)];
    return buildTaskSize((name) => size[name] - (apps?.[name] ?? 0));
  }
}

export function leavesReserve({ amounts }: ResourceProfile, agent: SchedulerAgent): boolean {
  const { cpus, mem } = sizeOf(agent);
  return !hasGpus(agent) || Math.max(amounts.cpus / cpus, amounts.mem / mem) <= 1 - GPU_RESERVE;
}

function sizeOf({ total }: SchedulerAgent): ScalarMilliAmounts {
  return buildTaskSize((name) => toMilli(total?.[name] ?? 0));
}
