/**
 * Tracks how much of each agent and each quota limit the scheduler's own tasks use, and which agents each resource
 * profile can use.
 */
import { getOrInsert } from '../../../base/get-or-insert.js';
import { toMilli } from '../../../offers/resources/resource-value.js';
import { isStrictSubroleOf } from '../../../offers/resources/roles.js';
import { KEEP_MS } from '../../../offers/timing.js';
import { hasGpus, type Vacancy } from '../../placement/backfill/planner.js';
import { type Limit, RoleLimits } from '../../placement/backfill/role-limits.js';
import { covers, Timeline, type Use } from '../../placement/backfill/timeline.js';
import { buildTaskSize, SCALAR_NAMES } from '../../placement/capacity.js';
import { type ResourceProfile, resourceProfileOf, type ScalarMilliAmounts } from '../../placement/resource-profile.js';
import type { SchedulerAgent } from '../../placement/scheduler-agent.js';
import { GPU_RESERVE, LIMIT_COST } from '../../placement/scheduling-policy.js';
import type { Instance } from '../../records/instances.js';
import { priorityOf } from '../../spec/priority.js';
import type { ClaimCandidate, RunFilter } from '../protocol/job-hooks.js';
import type { AppEntry } from '../state/app-entry.js';
import type { ServicesContext } from '../step/context.js';

type Pool = readonly SchedulerAgent[];
/** The resources of an instance on an agent. */
type AppUse = readonly [agentId: string, profile: ResourceProfile];

/** The places that an app's instances have left, and that still count. */
interface LostPlaces {
  readonly uses: AppUse[];
  /** The number of them that no other instance has made up for. */
  missing: number;
}

export class AgentLoads {
  readonly #changedApps = new Set<string>();
  /** The profile with which each configuration's instances were counted. Its definition may expire before they end. */
  readonly #counted = new WeakMap<AppEntry, Map<string, { readonly profile: ResourceProfile; count: number }>>();
  readonly #lost = new Map<string, LostPlaces>();
  #preempted: string | undefined;
  /** By agent id and app id, the waiting instances that still count where their predecessors ran. */
  readonly vacancies = new Map<string, Map<string, readonly ResourceProfile[]>>();
  /** The apps with a timer for the expiry of a vacancy. */
  readonly #expiring = new Set<string>();
  /** The resources that the apps' instances use, summed by agent id and by role. */
  readonly #ofApps = new Map<string, ScalarMilliAmounts>();
  readonly #ofAppsByRole = new Map<string, ScalarMilliAmounts>();
  /** Whether lost places are kept. False until the first plan. */
  #keepsPlaces = false;
  /** The number of agents and tasks that were examined. */
  cost = 0;

  appChanged(appId: string): void {
    if (this.#lost.has(appId)) this.#changedApps.add(appId);
  }

  /** Announces that the next instance to end was preempted, so that its place is not kept. */
  appPreempted(appId: string, agentId: string | undefined): void {
    this.#preempted = `${appId} ${agentId}`;
  }

  /** Updates the sums for one instance. `before` is undefined for an addition, `after` for a removal. */
  instanceChanged(appEntry: AppEntry, before: Instance | undefined, after: Instance | undefined): void {
    const from = usedAgentOf(before);
    const to = usedAgentOf(after);
    if (from === to && before?.configId === after?.configId) return;
    const appId = appEntry.app.spec.id;
    if (before && from !== undefined) this.#leave(appId, [from, this.#count(appEntry, before, -1)]);
    if (after && to !== undefined) this.#enter(appId, [to, this.#count(appEntry, after, 1)]);
    this.appChanged(appId);
  }

  #count(appEntry: AppEntry, { configId }: Instance, change: number): ResourceProfile {
    const byConfig = getOrInsert(this.#counted, appEntry, () => new Map());
    const counted = getOrInsert(byConfig, configId, () => ({
      profile: resourceProfileOf((appEntry.appOf(configId) ?? appEntry.app).spec),
      count: 0,
    }));
    counted.count += change;
    if (counted.count === 0) byConfig.delete(configId);
    return counted.profile;
  }

  #leave(appId: string, use: AppUse): void {
    if (this.#keepsPlaces && this.#preempted !== `${appId} ${use[0]}`) {
      const lost = getOrInsert(this.#lost, appId, () => ({ uses: [], missing: 0 }));
      lost.uses.push(use);
      lost.missing++;
    } else this.#add(...use, -1);
    this.#preempted = undefined;
  }

  #enter(appId: string, use: AppUse): void {
    this.#add(...use, 1);
    const lost = this.#lost.get(appId);
    if (lost === undefined) return;
    lost.missing--;
    // Move a place that is filled again to the end, from which `settleApps` releases places.
    const isFilled = this.vacancies.get(use[0])?.has(appId) === true;
    if (isFilled)
      lost.uses.push(
        ...lost.uses.splice(
          lost.uses.findIndex(([id]) => id === use[0]),
          1,
        ),
      );
  }

  /**
   * Releases the places that apps have lost, except those whose replacements wait. The master keeps them from other
   * roles, but cannot tell an app from a run in the same role (src/offers/DESIGN.md#sharing-with-batch-work).
   */
  settleApps(context: ServicesContext, hasPlans: boolean): void {
    this.#keepsPlaces ||= hasPlans;
    for (const appId of this.#changedApps) {
      // Only the app's reconciliation queues the replacements.
      if (context.changed.has(appId)) continue;
      this.#changedApps.delete(appId);
      const { missing = 0, uses = [] } = this.#lost.get(appId) ?? {};
      for (const [agentId] of uses)
        if (this.vacancies.get(agentId)?.delete(appId) && this.vacancies.get(agentId)?.size === 0)
          this.vacancies.delete(agentId);
      for (const use of uses.splice(this.#countAwaited(context, appId, missing))) this.#add(...use, -1);
      for (const [agentId, profile] of uses) {
        const byApp = getOrInsert(this.vacancies, agentId, () => new Map());
        byApp.set(appId, [...(byApp.get(appId) ?? []), profile]);
      }
      if (uses.length === 0) this.#lost.delete(appId);
      else this.#lost.set(appId, { uses, missing: uses.length });
    }
  }

  /** Returns the places that still count for an app, whose next instances run in `role`. */
  vacanciesOf(appId: string, role: string): readonly Vacancy[] | undefined {
    const uses = this.#lost.get(appId)?.uses;
    this.cost += uses?.length ?? 0;
    return uses?.map(([agentId, profile]) => ({ agentId, amounts: profile.amounts, usesQuota: profile.role === role }));
  }

  /** Counts up to `max` instances that have not waited too long for a place, and sets a timer for the first to do so. */
  #countAwaited(context: ServicesContext, appId: string, max: number): number {
    const index = context.state.appEntry(appId)?.instanceIndex;
    let count = 0;
    let delayMs = Infinity;
    for (const configId of index?.configIds() ?? [])
      for (const { phaseSince } of index?.of(configId).waiting.values() ?? []) {
        if (count >= max) break;
        const leftMs = phaseSince + KEEP_MS.failed - context.now.unixMs;
        if (leftMs > 0) [count, delayMs] = [count + 1, Math.min(delayMs, leftMs)];
      }
    if (count <= 0) return 0;
    if (!this.#expiring.has(appId))
      context.after(delayMs, () => {
        this.#expiring.delete(appId);
        if (!this.#lost.has(appId)) return;
        context.offerManager.appChanged(context, appId);
        context.offerManager.reconsiderOffers();
      });
    this.#expiring.add(appId);
    return count;
  }

  #add(agentId: string, { amounts, role }: ResourceProfile, count: number): void {
    addTo(this.#ofApps, agentId, amounts, count);
    addTo(this.#ofAppsByRole, role, amounts, count);
  }

  /**
   * Returns the quota limits of the role and its ancestors that are low enough to refuse work. Empty unless runs wait
   * in the role. `withHeadroom` adds what the guarantees of other roles leave for tasks that do not borrow.
   */
  limitsOf(context: ServicesContext, role: string, withHeadroom = false): RoleLimits {
    const { capacity, now, options, quotas } = context;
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
    // Borrowers count as free, because the master admits ordinary tasks regardless of them.
    const headroom = withHeadroom ? this.#listUnguaranteed(context, role, (run) => run.preemptible === true) : [];
    for (const { uses } of headroom) this.cost += LIMIT_COST * uses.length;
    return new RoleLimits([...limits, ...headroom], now.unixMs);
  }

  /** Returns what the guarantees of other roles leave of the cluster, as a limit that all remaining roles share. */
  unguaranteedFor(context: ServicesContext, role: string): RoleLimits {
    return new RoleLimits(this.#listUnguaranteed(context, role), context.now.unixMs);
  }

  #listUnguaranteed({ capacity, options, quotas }: ServicesContext, role: string, isOmitted?: RunFilter): Limit[] {
    const isWithin = (one: string, parent: string) => one === parent || isStrictSubroleOf(one, parent);
    const others = quotas.filter((one) => Object.keys(one.guarantees ?? {}).length > 0 && !isWithin(role, one.role));
    // A role's guarantee includes those of its subroles.
    const outermost = others.filter((one) => !others.some((parent) => isStrictSubroleOf(one.role, parent.role)));
    return SCALAR_NAMES.flatMap((name) => {
      const owners = outermost.filter(({ guarantees }) => guarantees?.[name]?.value);
      if (owners.length === 0) return [];
      const left = owners.reduce((rest, one) => rest - (one.guarantees?.[name]?.value ?? 0), capacity.total[name]);
      const includes = (other: string) => !owners.some((owner) => isWithin(other, owner.role));
      const uses = [...(options.jobs?.queue.usesIn(includes, isOmitted) ?? [])];
      for (const [other, amounts] of this.#ofAppsByRole) if (includes(other)) uses.push({ amounts, endsAt: Infinity });
      return { total: buildTaskSize((one) => (one === name ? toMilli(Math.max(0, left)) : Infinity)), uses };
    });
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
    const { priority, profile } = candidate;
    const now = context.now.unixMs;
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
    this.cost++;
    const size = sizeOf(agent);
    const apps = this.#ofApps.get(agent.id);
    return buildTaskSize((name) => size[name] - (apps?.[name] ?? 0));
  }
}

function usedAgentOf(instance: Instance | undefined): string | undefined {
  return instance?.phase === 'waiting' ? undefined : instance?.place?.agentId;
}

function addTo(sums: Map<string, ScalarMilliAmounts>, key: string, amounts: ScalarMilliAmounts, count: number): void {
  const before = sums.get(key);
  const sum = buildTaskSize((name) => (before?.[name] ?? 0) + count * amounts[name]);
  if (sum.cpus === 0) sums.delete(key);
  else sums.set(key, sum);
}

export function leavesReserve({ amounts }: ResourceProfile, agent: SchedulerAgent): boolean {
  const { cpus, mem } = sizeOf(agent);
  return !hasGpus(agent) || Math.max(amounts.cpus / cpus, amounts.mem / mem) <= 1 - GPU_RESERVE;
}

function sizeOf({ total }: SchedulerAgent): ScalarMilliAmounts {
  const { cpus = 0, disk = 0, gpus = 0, mem = 0 } = total ?? {};
  return { cpus: toMilli(cpus), mem: toMilli(mem), disk: toMilli(disk), gpus: toMilli(gpus) };
}
