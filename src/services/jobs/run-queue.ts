/**
 * The queue of active runs. It supplies placement passes and claims in the order of run-order.ts, charges accounts, and
 * explains why a run waits. An array or gang is one entry.
 */
import { assertPresent } from '../../base/assert.js';
import type { TaskPriority } from '../../wire/gen/mesoctl-claims.js';
import { DEFAULT_ROLE } from '../../wire/validation/roles.js';
import { describeOfferRejections } from '../api/messages/offer-rejections.js';
import type { ClaimCandidate, JobQueueHooks, JobSchedulerContext, RunFilter } from '../core/protocol/job-hooks.js';
import type { JobRecord, QueueView } from '../core/protocol/job-protocol.js';
import { buildTaskSize, type OffersByRole } from '../placement/capacity.js';
import { hasCountedConstraints } from '../placement/counted-constraints.js';
import type { PlacementDemand, RoleClaim, SchedulingTraits } from '../placement/placement.js';
import { resourceProfileOf } from '../placement/resource-profile.js';
import { queuedAtOf, type Run } from '../records/jobs.js';
import type { OfferRejectionCount, QueuedRun, WaitReason } from '../records/queues.js';
import { priorityOf } from '../spec/priority.js';
import { AccountUsage, dominantShareOf } from './account-usage.js';
import { agentLimitSecondsOf, limitMsOf } from './run-clock.js';
import { taskTemplateOf } from './run-demand.js';
import { RunLoads } from './run-loads.js';
import {
  isOlder,
  MAX_TASKS_PER_PASS,
  type OrderedRun,
  type RoleQueue,
  type RunGroup,
  selectForOffers,
  visitInOrder,
} from './run-order.js';

/** The longest `max_completion_time` whose nanoseconds are a safe integer. */
const MAX_ENFORCED_SECONDS = 9_000_000;

export interface RunCounts {
  /** The number of tasks that may start now. */
  readonly ready: number;
  /** The number of tasks that are placed and have not terminated. */
  readonly live: number;
  /** Why `ready` is 0 although a task waits. */
  readonly blocker?: WaitReason | undefined;
}

interface Group extends RunGroup {
  /** Why the last placement pass rejected offers. */
  rejections?: readonly OfferRejectionCount[];
}

interface Entry extends OrderedRun, RunCounts {
  /** Set while `ready` is positive. */
  group?: Group | undefined;
  /** Comma-separated ids of the agents that this run avoids because of its own failures. */
  avoided?: string | undefined;
}

interface QueueDeps {
  readonly host: JobSchedulerContext;
  /** Returns the demand of the run's first `limit` ready tasks. */
  demandOf(run: Run, limit: number): PlacementDemand;
}

export class RunQueue implements QueueView, JobQueueHooks {
  readonly loads = new RunLoads();
  readonly #entries = new Map<string, Entry>();
  /** The groups by role and key. */
  readonly #groups = new Map<string, Map<string, Group>>();
  /** Cached positions by role, in ascending order. */
  readonly #positions = new Map<string, ReadonlyMap<OrderedRun, number>>();
  readonly #usage = new AccountUsage();
  #loaded: QueueDeps | undefined;
  #sequence = 0;
  #hasChanged = false;
  demandVersion = 0;

  /** Call this before any other method. */
  load(records: readonly JobRecord[], deps: QueueDeps): void {
    this.#loaded = deps;
    this.#usage.load(
      records.find((record) => record.kind === 'usage'),
      deps.host,
    );
  }

  get #deps(): QueueDeps {
    return assertPresent(this.#loaded, 'the run queue must be loaded');
  }

  /** Records a change of an active run or of its tasks. An increase of `live` is charged as a launch. */
  update(run: Run, { blocker, live, ready }: RunCounts, host: JobSchedulerContext): void {
    this.#advanceUsage(host);
    const entry = this.#entries.get(run.id) ?? { run, ready: 0, live: 0, sequence: this.#sequence++ };
    this.#entries.set(run.id, entry);
    this.#usage.count(run, live - entry.live);
    const avoided = [...(host.launches.avoidedBy(run.id) ?? [])].join() || undefined;
    const isRedefined = run.spec !== entry.run.spec || avoided !== entry.avoided;
    if (isRedefined || ready !== entry.ready || live !== entry.live) {
      this.#hasChanged = true;
      this.#positions.delete(run.spec.run.role);
    }
    // The exit of a task can make a declined agent eligible.
    if (live < entry.live && hasCountedConstraints(run.spec.run.constraints)) this.demandVersion++;
    if (ready === 0 || isRedefined) this.#leaveGroup(entry);
    Object.assign(entry, { run, ready, live, blocker, avoided });
    if (ready > 0) this.#joinGroup(entry);
  }

  delete(runId: string): void {
    const entry = this.#entries.get(runId);
    if (entry !== undefined) this.update(entry.run, { ready: 0, live: 0 }, this.#deps.host);
    this.#entries.delete(runId);
  }

  /** Charges usage and reports changed demand. Called once in each step. */
  run(host: JobSchedulerContext): void {
    this.#advanceUsage(host);
    if (this.#hasChanged) host.demandChanged();
    this.#hasChanged = false;
  }

  nextDeadlineMs(): number | undefined {
    return this.#hasChanged ? this.#deps.host.now.monotonicMs : this.#usage.nextDeadlineMs();
  }

  #advanceUsage(host: JobSchedulerContext): void {
    if (!this.#usage.advance(host)) return;
    this.#positions.clear();
    this.#hasChanged ||= this.#groups.size > 0;
  }

  #joinGroup(entry: Entry): void {
    if (entry.group !== undefined) return;
    const created = createGroup(entry, this.#deps.host.now.unixMs);
    const groups = this.#groups.get(created.profile.role) ?? new Map<string, Group>();
    const group = groups.get(created.key) ?? created;
    this.#groups.set(group.profile.role, groups.set(group.key, group));
    group.runs.splice(countOlder(group.runs, entry), 0, entry);
    entry.group = group;
    this.demandVersion++;
  }

  #leaveGroup(entry: Entry): void {
    if (entry.group === undefined) return;
    const { key, profile, runs } = entry.group;
    entry.group = undefined;
    runs.splice(countOlder(runs, entry), 1);
    const groups = this.#groups.get(profile.role);
    if (runs.length === 0) groups?.delete(key);
    if (groups?.size === 0) this.#groups.delete(profile.role);
  }

  /* -------------------------------------------------------------- placement and claims */

  get roles(): readonly string[] {
    return [...this.#groups.keys()];
  }

  hasBorrowers(role: string): boolean {
    return [...(this.#groups.get(role)?.values() ?? [])].some(({ profile }) => profile.borrows);
  }

  isReady(runId: string): boolean {
    return this.#entries.get(runId)?.group !== undefined;
  }

  liveIn(role: string): ReturnType<JobQueueHooks['liveIn']> {
    return this.#usage.liveIn(role);
  }

  listTaskPriorities(role: string): readonly TaskPriority[] {
    const started = [...this.#entries.values()].filter(({ live }) => live > 0);
    return started.flatMap(({ run: { id, members, spec } }) => {
      const { priority } = spec.run;
      if (priority === undefined || spec.run.role !== role) return [];
      return { task_id_prefix: members === undefined ? `${id}.` : `${id}_`, priority };
    });
  }

  demands(
    offersOf: OffersByRole,
    claims: ReadonlyMap<string, RoleClaim>,
    dueIn: Parameters<JobQueueHooks['demands']>[2],
    admits: Parameters<JobQueueHooks['demands']>[3],
  ): readonly PlacementDemand[] {
    return this.roles.flatMap((role) => {
      const offers = offersOf(role);
      if (offers === undefined) return [];
      const due = [...(dueIn(role) ?? [])].flatMap(([id, tasks]) => {
        const entry = this.#entries.get(id);
        return entry === undefined ? [] : [[entry, tasks] as const];
      });
      const queue = this.#queueOf(role);
      const groups = queue.groups.filter(({ key }) => admits?.(role, key) !== false);
      const selected = selectForOffers({ ...queue, groups }, offers, claims.get(role), new Map(due));
      return Array.from(selected, ([{ run }, positions]) => this.#demandOf(run, positions));
    });
  }

  visit(role: string, decide: Parameters<JobQueueHooks['visit']>[1]): void {
    visitInOrder(this.#queueOf(role), ({ ready, run }, group, launches) => {
      const decision = decide(this.#toCandidate(run, group));
      if (decision !== 'next') return decision;
      return run.spec.run.nodes === undefined && launches + 1 < ready ? 'launch' : 'launch-last';
    });
  }

  candidateOf(role: string, key: string): ClaimCandidate | undefined {
    const group = this.#groups.get(role)?.get(key);
    return group?.runs[0] && this.#toCandidate(group.runs[0].run, group);
  }

  #toCandidate(run: Run, { key, priority, profile, runs, since }: RunGroup): ClaimCandidate {
    const { id, spec } = run;
    return {
      id,
      key,
      priority,
      profile,
      since,
      spec: taskTemplateOf(spec),
      nodes: spec.run.nodes,
      limitMs: limitMsOf(run),
      live: this.#entries.get(id)?.live ?? 0,
      countWaiting: () => runs.slice(0, MAX_TASKS_PER_PASS).reduce((sum, { ready }) => sum + ready, 0),
      buildDemand: () => this.#demandOf(run, [0]),
    };
  }

  countGroups(role: string): ReturnType<JobQueueHooks['countGroups']> {
    const groups = [...(this.#groups.get(role)?.values() ?? [])];
    return { all: groups.length, gangs: groups.filter(({ runs }) => (runs[0]?.run.spec.run.nodes ?? 1) > 1).length };
  }

  usesOn(agentId: string, isOmitted?: RunFilter): ReturnType<JobQueueHooks['usesOn']> {
    return this.loads.usesOn(agentId, this.#deps.host.now.unixMs, isOmitted);
  }

  usesIn(includes: (role: string) => boolean, isOmitted?: RunFilter): ReturnType<JobQueueHooks['usesIn']> {
    return this.loads.usesIn(includes, this.#deps.host.now.unixMs, isOmitted);
  }

  rejected(rejects: ReadonlyMap<string, readonly OfferRejectionCount[]>): void {
    for (const [id, rejections] of rejects) {
      const group = this.#entries.get(id)?.group;
      if (group !== undefined) group.rejections = rejections;
    }
  }

  #queueOf(role: string): RoleQueue {
    const { total } = this.#deps.host.capacity;
    return {
      groups: [...(this.#groups.get(role)?.values() ?? [])],
      usageOf: (run) => this.#usage.of(run, total),
      chargeOf: ({ spec }) => dominantShareOf(spec.run, total) * (spec.run.nodes ?? 1),
    };
  }

  #demandOf(run: Run, positions: readonly number[]): PlacementDemand {
    const { nodes, preemptible } = run.spec.run;
    const demand = this.#deps.demandOf(run, nodes ?? positions.length);
    const traits = {
      priority: priorityOf(run.spec.run),
      claimKey: this.#entries.get(run.id)?.group?.key ?? '',
      isPreemptible: preemptible,
      account: run.account,
      secretOwner: this.#deps.host.secrets.findOwnerFor(run),
      borrows: demand.spec.borrows,
      gangId: nodes === undefined ? undefined : demand.waiting[0]?.taskId,
      limitMs: limitMsOf(run),
      maxRuntime: maxRuntimeOf(run),
    };
    const { gpuFailures, launches } = this.#deps.host;
    const avoidedAgents = launches.avoidedBy(run.id);
    const trialAgents = gpuFailures.dueForTrial(run.id);
    return { ...demand, positions, traits, avoidedAgents, trialAgents };
  }

  /* -------------------------------------------------------------- view */

  list(role?: string): readonly QueuedRun[] {
    const positionOf = ({ position }: QueuedRun) => position ?? Number.MAX_SAFE_INTEGER;
    return [...this.#entries.values()]
      .filter(({ run }) => role === undefined || run.spec.run.role === role)
      .flatMap(({ run }) => this.find(run.id) ?? [])
      .sort((a, b) => Number(a.role > b.role) - Number(a.role < b.role) || positionOf(a) - positionOf(b));
  }

  find(runId: string): QueuedRun | undefined {
    const entry = this.#entries.get(runId);
    const queued = this.findWithoutPosition(runId);
    if (entry?.group === undefined || queued === undefined) return queued;
    const { reason, role } = queued;
    const { capacity, claims } = this.#deps.host;
    const { ahead, ...outlook } = claims.outlookOf(this.#toCandidate(entry.run, entry.group));
    const isBehind = ahead !== undefined && (reason.type === 'claim' || (reason.type === 'offers' && !reason.isOutage));
    const usageShare = this.#usage.of(entry.run, capacity.total) / (this.#usage.sumIn(role, capacity.total) || 1);
    const position = this.#positionsIn(role).get(entry);
    const awaitsResources =
      reason.type === 'claim'
        ? reason.state !== 'over-share' && reason.cause !== 'QUOTA_HEADROOM'
        : reason.type === 'behind';
    const lacksGuarantee =
      outlook.estimatedStartAt === undefined &&
      (awaitsResources || isBehind) &&
      role !== DEFAULT_ROLE &&
      this.loads.hasPreemptibleOutside(role);
    return {
      ...queued,
      ...outlook,
      ...(lacksGuarantee && { lacksGuarantee }),
      usageShare,
      position,
      reason: isBehind ? this.#behind(entry, ahead) : reason,
    };
  }

  findWithoutPosition(runId: string): QueuedRun | undefined {
    const entry = this.#entries.get(runId);
    const reason = entry?.group === undefined ? entry?.blocker : this.#reasonOf(entry, entry.group);
    if (entry === undefined || reason === undefined) return undefined;
    const { account, jobId, members, spec } = entry.run;
    const since = queuedAtOf(entry.run);
    const { nodes, role } = spec.run;
    const needs = {
      ...buildTaskSize((name) => spec.run[name]),
      count: nodes ?? members?.waiting ?? 1,
      isGang: nodes !== undefined,
    };
    const avoidance = this.#deps.host.launches.describe(runId);
    return { runId, jobId, role, avoidance, account, priority: priorityOf(spec.run), needs, since, reason };
  }

  describeRejections(runId: string): string | undefined {
    const entry = this.#entries.get(runId);
    return entry && describeOfferRejections(entry.group?.rejections ?? [], entry.run.spec.run);
  }

  #positionsIn(role: string): ReadonlyMap<OrderedRun, number> {
    const known = this.#positions.get(role);
    if (known !== undefined) return known;
    const positions = new Map<OrderedRun, number>();
    visitInOrder(this.#queueOf(role), (current) => {
      positions.set(current, positions.size + 1);
      return 'launch-last';
    });
    this.#positions.set(role, positions);
    return positions;
  }

  #reasonOf(entry: Entry, group: Group): WaitReason {
    const { capacity, claims, now } = this.#deps.host;
    const { id, spec } = entry.run;
    const shortage = capacity.whyTooFewAgents(group.profile, now.unixMs, spec.run.nodes);
    if (shortage !== undefined) return shortage;
    const claim = claims.reasonOf({ id, key: group.key, role: spec.run.role, nodes: spec.run.nodes });
    return claim ?? { type: 'offers', message: this.describeRejections(id) };
  }

  #behind(entry: Entry, first: ClaimCandidate): WaitReason {
    const { total } = this.#deps.host.capacity;
    const behind = { type: 'behind', ahead: first.id } as const;
    if (first.priority > priorityOf(entry.run.spec.run)) return { ...behind, because: 'priority' };
    if (first.isApp === true) return { ...behind, because: 'app' };
    const other = this.#entries.get(first.id) ?? entry;
    const isByUsage = this.#usage.of(entry.run, total) > this.#usage.of(other.run, total) || isOlder(entry, other);
    return { ...behind, because: isByUsage ? 'usage' : 'age' };
  }
}

function createGroup({ avoided, run }: Entry, since: number): Group {
  const { constraints, nodes } = run.spec.run;
  const profile = resourceProfileOf(taskTemplateOf(run.spec));
  const priority = priorityOf(run.spec.run);
  const counted = hasCountedConstraints(constraints) && [run.jobId, constraints];
  const needsKey = JSON.stringify([nodes, limitMsOf(run), profile.uninterruptedMs, counted, avoided]) + profile.key;
  return { key: JSON.stringify([priority, run.account]) + needsKey, needsKey, profile, priority, since, runs: [] };
}

/** Returns the index of `entry` in a group, by binary search. */
function countOlder(runs: readonly OrderedRun[], entry: OrderedRun): number {
  let low = 0;
  let high = runs.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (isOlder(runs[middle] ?? entry, entry)) low = middle + 1;
    else high = middle;
  }
  return low;
}

/**
 * Returns how long a task of the run may hold its resources. The scheduler's own timeout expires first, because it
 * allows a grace period. Downloads do not count against `timeout`, so the agent must not enforce a limit on such a run.
 */
function maxRuntimeOf({ spec }: Run): SchedulingTraits['maxRuntime'] {
  const { container, fetch, timeoutSeconds } = spec.run;
  if (timeoutSeconds === undefined) return undefined;
  const seconds = agentLimitSecondsOf(spec.run, timeoutSeconds);
  const mayDownload = fetch.length > 0 || container?.docker !== undefined;
  return { seconds, isEnforced: !mayDownload && seconds <= MAX_ENFORCED_SECONDS };
}
