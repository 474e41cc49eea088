/**
 * Keeps the claims of each role, for the first work of its plan (src/services/placement/backfill/DESIGN.md).
 *
 * Invariants: a claim has at most one call in flight, so its calls arrive in order. Every call is built from the current
 * queue, so a repetition never claims for work that has started. Nothing is stored.
 */
import { CLAIM_LIMITS } from '../../../wire/claims.js';
import type * as claims from '../../../wire/gen/mesoctl-claims.js';
import type { Pins } from '../../placement/backfill/slot-guard.js';
import { covers } from '../../placement/backfill/timeline.js';
import type { PlacementDemand, RoleClaim } from '../../placement/placement.js';
import type { SchedulerAgent } from '../../placement/scheduler-agent.js';
import {
  CLAIM_AFTER_MS,
  CONFIRM_MS,
  RECOVERY_MS,
  REPEAT_MS,
  REVIEW_COST,
  REVIEW_MS,
  SKIP_MS,
  SWEEP_AGENTS,
  UNUSED_MS,
} from '../../placement/scheduling-policy.js';
import type { WaitReason } from '../../records/queues.js';
import type { ClaimCandidate, ClaimsView } from '../protocol/job-hooks.js';
import type { ClaimRequest } from '../protocol/protocol.js';
import type { ClaimHandler, ServicesContext } from '../step/context.js';
import { type Claim, createClaim, hasProgressToLose, relevantStatusOf, statusForPlanOf } from './claim.js';
import { buildClaimRequest, type ClaimFacts, claimStateOf, factsOf, pinsIn, waitReasonOf } from './claim-request.js';
import { type Claimant, listSteeringClaimants, toClaimant, withSteering } from './claimants.js';
import { listAppTaskPriorities } from './demand.js';
import type { PlanManager } from './plan-manager.js';

/** The waiting apps of each role, in order. */
type AppsByRole = ReadonlyMap<string, readonly ClaimCandidate[]>;

interface Skipped {
  /** Later work can have the same key, and must not inherit the refusal once this work has stopped waiting. */
  readonly candidate: ClaimCandidate;
  readonly at: number;
  /** How long the work had waited by then. */
  readonly waitedMs: number;
  /** True if the claim throttled other work in vain. */
  readonly wasCostly: boolean;
  readonly status: claims.ClaimStatus | undefined;
}

export class ClaimManager implements ClaimHandler {
  /** The claims of each role, ordered by position. */
  readonly #claims = new Map<string, readonly Claim[]>();
  /** By role and id, the claim of each call in flight, or undefined for a release. */
  readonly #inFlight = new Map<string, Map<number, Claim | undefined>>();
  /** How many claims the leader accepts in a role. */
  #maxClaims = 1;
  /** Work whose claim cannot be served, by candidate key. */
  readonly #skipped = new Map<string, Skipped>();
  /** When each waiting configuration of an app became a candidate, in Unix ms, by key. */
  #appsSince = new Map<string, number>();
  /** The leader's response if it has no claims. */
  #unsupported: string | undefined;
  /** By role, the first waiting gang until the leader has decided on a claim. Undefined until the first step of a connection. */
  #recovering: Map<string, ClaimCandidate> | undefined;
  #reviewAt = Number.POSITIVE_INFINITY;
  #notBefore = 0;
  /** The roles that a paused review has finished. */
  readonly #reviewed = new Set<string>();
  /** True once the current leader has accepted a claim. */
  isSupported = false;
  readonly #plans: PlanManager;
  readonly #listAppsAndVolumes: (context: ServicesContext) => readonly ClaimCandidate[];

  /** `listAppsAndVolumes` returns the apps and volumes that wait for offers, in order. */
  constructor(plans: PlanManager, listAppsAndVolumes: (context: ServicesContext) => readonly ClaimCandidate[]) {
    this.#plans = plans;
    this.#listAppsAndVolumes = listAppsAndVolumes;
  }

  /** Discards all claims, as the leader does when the framework disconnects. */
  restart(): void {
    this.#claims.clear();
    this.#skipped.clear();
    this.#unsupported = undefined;
    this.#recovering = undefined;
    this.isSupported = false;
    this.#maxClaims = 1;
    this.#plans.invalidate();
    this.requestReview();
  }

  requestReview(monotonicMs = 0): void {
    this.#reviewAt = Math.min(this.#reviewAt, monotonicMs);
  }

  get roles(): Iterable<string> {
    return this.#claims.keys();
  }

  claimantsOf(role: string): readonly ClaimCandidate[] {
    return (this.#claims.get(role) ?? []).map(({ candidate }) => candidate);
  }

  #find(role: string, key: string | undefined): Claim | undefined {
    return this.#claims.get(role)?.find(({ candidate }) => candidate.key === key);
  }

  pinsOf(role: string, key: string | undefined): Pins | undefined {
    return this.#find(role, key)?.pins;
  }

  forPlacement(context: ServicesContext): ReadonlyMap<string, RoleClaim> {
    const byRole = new Map<string, RoleClaim>();
    for (const role of [...this.#claims.keys(), ...(this.#recovering?.keys() ?? [])]) {
      const claim = this.#roleClaimOf(context, role);
      if (claim !== undefined) byRole.set(role, claim);
    }
    return byRole;
  }

  #roleClaimOf(context: ServicesContext, role: string): RoleClaim | undefined {
    const gang = this.#recovering?.get(role);
    if (gang !== undefined) return { key: gang.key, priority: gang.priority, maxRunTasks: 0 };
    const all = this.#claims.get(role) ?? [];
    const claim = all.find(({ throttle }) => throttle.isActive) ?? all[0];
    if (claim === undefined) return undefined;
    const { key, priority } = claim.candidate;
    const maxRunTasks = claim.throttle.countAllowedTasks(context, claim.candidate);
    return { key, priority, maxRunTasks, limited: claim.throttle.limited };
  }

  readFacts(context: ServicesContext, role: string): (candidate: ClaimCandidate) => ClaimFacts {
    const isThrottled = this.#readThrottle(context, role);
    return (candidate) => {
      const { key, nodes } = candidate;
      const claim = this.#find(role, key);
      const lacksClaims = this.#unsupported !== undefined || (!this.isSupported && claim?.error !== undefined);
      if (isThrottled(candidate) || (nodes !== undefined && lacksClaims)) return { refusal: 'always' };
      const status = this.#skipped.get(key)?.status ?? (claim && statusForPlanOf(claim));
      const isAtLimit = claim !== undefined && status?.state === 'WAITING' && status.reason === 'QUOTA_LIMIT';
      return { ...factsOf(status), isThrottling: isAtLimit || claim?.throttle.isActive === true };
    };
  }

  /** Returns a predicate for whether the role's throttle blocks a candidate. Call it in queue order. */
  #readThrottle(context: ServicesContext, role: string): (candidate: ClaimCandidate) => boolean {
    const throttling = this.#roleClaimOf(context, role);
    let isBehind = false;
    return ({ isApp, key, spec }) => {
      const isThrottled = isBehind && isApp !== true && (throttling?.limited?.some((name) => spec[name] > 0) ?? true);
      isBehind ||= key === throttling?.key && throttling.maxRunTasks === 0;
      return isThrottled;
    };
  }

  /** Returns the first waiting apps of each role that the cluster could start. */
  listApps(context: ServicesContext): AppsByRole {
    const { capacity } = context;
    const all = this.#listAppsAndVolumes(context);
    this.#plans.loads.cost += all.length;
    return firstByRole(all, ({ key, profile }) => !this.#skipped.has(key) && capacity.of(profile).agents > 0);
  }

  launched({ now, offerManager }: ServicesContext, { spec, traits }: PlacementDemand): void {
    const claim = this.#find(spec.role, traits?.claimKey);
    if (claim === undefined || traits === undefined) return;
    claim.progressAt = now.monotonicMs;
    claim.readySince = undefined;
    if (claim.throttle.isActive) {
      claim.throttle.state = 'off';
      offerManager.reconsiderOffers([spec.role]);
    }
    claim.preempt = true;
    claim.steersTo &&= '';
    // The release travels on another connection. It must not overtake the ACCEPT, or a rescind could fail the launch.
    if (traits.gangId !== undefined) this.#notBefore = now.monotonicMs + REVIEW_MS;
  }

  reasonOf({ id, key, nodes, role }: Parameters<ClaimsView['reasonOf']>[0]): WaitReason | undefined {
    if (this.#unsupported !== undefined && nodes !== undefined)
      return { type: 'no-claims', message: this.#unsupported };
    const claim = this.#find(role, key);
    const own = claim?.candidate.id === id ? claim : undefined;
    if (own?.error !== undefined) return { type: 'claim', state: 'pending', message: own.error, held: 0, awaited: [] };
    const status = this.#skipped.get(key)?.status ?? (own && relevantStatusOf(own));
    return status && waitReasonOf(status);
  }

  /** Creates, repeats and releases claims if that is due. Call this in every step. */
  run(context: ServicesContext): void {
    const { now, state } = context;
    if (!state.framework.isConnected) return;
    if (this.#recovering?.size !== 0) this.#updateRecovery(context);
    if (this.#reviewAt === Number.POSITIVE_INFINITY || !state.hasAgentList) return;
    if (Math.max(this.#reviewAt, this.#notBefore) <= now.monotonicMs) this.#review(context);
    if (this.#reviewAt < Number.POSITIVE_INFINITY) context.stepAt(Math.max(this.#reviewAt, this.#notBefore));
  }

  /**
   * After a reconnection, throttles the runs behind a waiting gang, because no plan can protect the gang until the
   * agents are known.
   */
  #updateRecovery(context: ServicesContext): void {
    const { connectedForMs, now, offerManager, options } = context;
    const queue = options.jobs?.queue;
    const isOver = connectedForMs >= RECOVERY_MS || this.#unsupported !== undefined;
    const isWaitingGang = (one: ClaimCandidate) =>
      !isOver && one.nodes !== undefined && (!context.capacity.isKnown || this.#mayClaim(context, one));
    const roles = this.#recovering?.keys() ?? queue?.roles ?? [];
    this.#recovering ??= new Map();
    for (const role of roles) {
      const known = this.#recovering.get(role);
      if (known !== undefined && queue?.isReady(known.id) === true && isWaitingGang(known)) continue;
      let gang: ClaimCandidate | undefined;
      queue?.visit(role, (one) => {
        gang = isWaitingGang(one) ? one : undefined;
        return gang === undefined ? 'skip-group' : 'stop';
      });
      if (gang === undefined) this.#recovering.delete(role);
      else this.#recovering.set(role, gang);
      this.#plans.invalidate();
      if (known !== undefined) offerManager.reconsiderOffers([role]);
    }
    if (this.#recovering.size > 0) context.stepAt(now.monotonicMs + RECOVERY_MS - connectedForMs);
  }

  #review(context: ServicesContext): void {
    const { now, options } = context;
    this.#reviewAt = Number.POSITIVE_INFINITY;
    for (const [key, { at, candidate, waitedMs }] of this.#skipped)
      if (!isWaiting(context, candidate) || now.monotonicMs - at > 2 * Math.max(SKIP_MS.max, waitedMs))
        this.#skipped.delete(key);
    const apps = firstByRole(this.#listApps(context), (one) => this.#isDue(context, one));
    const maxCost = this.#plans.loads.cost + REVIEW_COST;
    // A resumed review omits some roles, so it cannot serve the requests that were made meanwhile.
    if (this.#reviewed.size > 0) this.requestReview();
    for (const role of new Set([...this.#claims.keys(), ...apps.keys(), ...(options.jobs?.queue.roles ?? [])])) {
      if (this.#reviewed.has(role)) continue;
      if (this.#plans.loads.cost > maxCost) {
        this.#notBefore = now.monotonicMs + REVIEW_MS;
        this.requestReview();
        return;
      }
      this.#reviewed.add(role);
      this.#notBefore = now.monotonicMs + Math.max(REVIEW_MS, Math.min(CONFIRM_MS, context.state.agents.size));
      if (this.#inFlight.has(role) || this.#unsupported !== undefined) continue;
      const claimants = this.#selectClaimants(context, role, apps.get(role) ?? []);
      this.#claimFor(context, role, this.#steer(context, role, claimants));
    }
    this.#reviewed.clear();
  }

  /** Adds claims for the agents of overdue slots. The master may otherwise offer the remaining quota elsewhere. */
  #steer(context: ServicesContext, role: string, claimants: readonly Claimant[]): readonly Claimant[] {
    const plan = this.#plans.byRole.get(role);
    const current = this.#claims.get(role) ?? [];
    if (plan === undefined || this.#roleClaimOf(context, role)?.maxRunTasks !== undefined) return claimants;
    const { at, byKey } = plan.listSteering(current.some(({ status }) => status?.state === 'HOLDING'));
    if (at > context.now.monotonicMs) {
      this.requestReview(at);
      return claimants;
    }
    return withSteering(plan.limits, listSteeringClaimants(context, role, byKey), claimants, (key) => {
      const claim = this.#find(role, key);
      return { count: claim?.count, isPreempting: factsOf(claim?.status).isPreempting };
    }).slice(0, this.#maxClaims);
  }

  /**
   * Whether the candidate may claim and has waited long enough. The wait avoids claims for new work, which usually
   * starts without one.
   */
  #isDue(context: ServicesContext, candidate: ClaimCandidate): boolean {
    return this.#hasWaited(context, candidate) && this.#mayClaim(context, candidate);
  }

  #selectClaimants(context: ServicesContext, role: string, apps: readonly ClaimCandidate[]): readonly Claimant[] {
    const plan = this.#plans.byRole.get(role);
    const runs = [...(plan?.ranks.keys() ?? [])].flatMap(
      (key) => context.options.jobs?.queue.candidateOf(role, key) ?? [],
    );
    const selected: Claimant[] = [];
    const isThrottled = this.#readThrottle(context, role);
    const ahead: { candidate: ClaimCandidate; pool: readonly SchedulerAgent[] }[] = [];
    for (const candidate of [...apps, ...runs].sort((a, b) => b.priority - a.priority)) {
      const { key, nodes = 1, profile } = candidate;
      if (selected.length === this.#maxClaims) break;
      // Skip a throttled candidate, because its claim would hold quota that the work ahead waits for. The first
      // claimant is never skipped, because after a reconnection any claim's response ends the throttle.
      if (isThrottled(candidate) && selected.length > 0) continue;
      const pool = this.#plans.loads.poolOf(context, profile, nodes);
      const known = this.#find(role, key);
      const { isPreempting } = factsOf(known?.status);
      const isCovered = ahead.some((one) => one.pool === pool && needsNoMoreThan(one.candidate, candidate));
      if ((isCovered && !isPreempting) || !this.#isDue(context, candidate)) continue;
      if (!isPreempting && plan?.isBehindInQuota(candidate) === true) continue;
      const claimant = this.#claimantOf(context, candidate, pool, known);
      if (claimant.agents.length >= nodes) selected.push(claimant);
      else if (known !== undefined && known.unusableAgents.size > 0) this.#skip(context, known, undefined);
      const isGeneral = claimant.isConfined || claimant.agents.length === pool.length;
      if (isGeneral && !isPreempting && candidate.mustNotPreempt !== true) ahead.push({ candidate, pool });
    }
    return selected;
  }

  /** In a large pool, a claim keeps its choice of agents until it is due to be repeated. */
  #claimantOf(context: ServicesContext, candidate: ClaimCandidate, pool: Claimant['agents'], claim?: Claim): Claimant {
    const { claimant, repeatAt = 0, steersTo } = claim ?? {};
    const isCurrent = pool.length > SWEEP_AGENTS && context.now.monotonicMs < repeatAt && steersTo === undefined;
    if (isCurrent && claimant?.candidate.id === candidate.id) return { ...claimant, candidate };
    return toClaimant(context, this.#plans, candidate, pool, claim);
  }

  /** Time in launch backoff does not count as waiting, or each restart of a crashing app would displace a claim. */
  #listApps(context: ServicesContext): readonly ClaimCandidate[] {
    const apps = this.#listAppsAndVolumes(context).map((app) => ({
      ...app,
      since: Math.max(app.since, this.#appsSince.get(app.key) ?? context.now.unixMs),
    }));
    this.#appsSince = new Map(apps.map(({ key, since }) => [key, since]));
    return apps;
  }

  /** Whether the work may claim now. For skipped work, this also schedules the review that retries it. */
  #mayClaim(context: ServicesContext, candidate: ClaimCandidate): boolean {
    const eligibleAt = this.#eligibleAt(context, candidate);
    if (eligibleAt > context.now.monotonicMs) this.requestReview(eligibleAt);
    return eligibleAt <= context.now.monotonicMs;
  }

  /** Returns from when the work may claim, in monotonic ms, or infinity if this cluster cannot start it. */
  #eligibleAt({ capacity, now }: ServicesContext, { key, nodes, profile, spec }: ClaimCandidate): number {
    if (nodes !== undefined && this.#unsupported !== undefined) return Number.POSITIVE_INFINITY;
    if (capacity.of(profile).agents < (nodes ?? 1)) return Number.POSITIVE_INFINITY;
    const skipped = this.#skipped.get(key);
    return skipped === undefined
      ? now.monotonicMs
      : skipped.at + this.#skipMsOf(skipped, this.#claims.get(spec.role)?.[0]);
  }

  #skipMsOf({ at, waitedMs, wasCostly }: Skipped, current: Claim | undefined): number {
    // A retry undoes the progress of the current claim. The interval doubles, so that the claim eventually completes.
    if (current !== undefined && hasProgressToLose(current))
      return current.progressAt > at + SKIP_MS.max ? SKIP_MS.max : Math.max(SKIP_MS.max, waitedMs);
    // The time grows with the skipped work, whose retries would otherwise leave no turn for the work behind it.
    return wasCostly ? SKIP_MS.max : Math.min(SKIP_MS.max, SKIP_MS.min + this.#skipped.size * REPEAT_MS);
  }

  #hasWaited({ now }: ServicesContext, { key, nodes, since, spec }: ClaimCandidate): boolean {
    if (nodes !== undefined || this.#find(spec.role, key) !== undefined) return true;
    const leftMs = since + CLAIM_AFTER_MS - now.unixMs;
    // More than the whole time is left only if the clock went backwards.
    if (leftMs <= 0 || leftMs > CLAIM_AFTER_MS) return true;
    this.requestReview(now.monotonicMs + leftMs);
    return false;
  }

  #claimFor(context: ServicesContext, role: string, claimants: readonly Claimant[]): void {
    const before = this.#claims.get(role) ?? [];
    // A gang or a due slot uses up its claim, so the next one needs a new claim even if it has the same size.
    const serves = ({ candidate: { id, key, nodes }, steersTo }: Claim, one: Claimant) =>
      key === one.candidate.key && steersTo === one.steersTo && (nodes === undefined || id === one.candidate.id);
    const isSteering = [...before, ...claimants].some(({ steersTo }) => steersTo !== undefined);
    const busy = before.filter(
      (claim) => isSteering || claim.candidate.nodes !== undefined || claimants.some((one) => serves(claim, one)),
    );
    const freeIds = Array.from({ length: this.#maxClaims }, (_, id) => id).filter(
      (id) => !busy.some((claim) => claim.id === id),
    );
    const after = claimants.flatMap((claimant, position) => {
      const known = before.find((claim) => serves(claim, claimant));
      const id = known?.id ?? freeIds.shift();
      if (id === undefined) return [];
      const claim = known ?? createClaim(claimant, id, context.now.monotonicMs);
      if (position !== claim.position) claim.repeatAt = 0;
      this.#repeat(context, Object.assign(claim, { position, candidate: claimant.candidate }), claimant);
      return claim;
    });
    if (after.length === 0) this.#claims.delete(role);
    else this.#claims.set(role, after);
    for (const { id, throttle } of before.filter((claim) => !after.includes(claim))) {
      if (!after.some((claim) => claim.id === id)) this.#send(context, { role, id });
      if (throttle.isActive) context.offerManager.reconsiderOffers([role]);
      this.#plans.invalidate();
    }
  }

  #repeat(context: ServicesContext, claim: Claim, claimant: Claimant): void {
    const { monotonicMs } = context.now;
    const { candidate, id } = claim;
    const { role } = candidate.spec;
    if (monotonicMs < claim.repeatAt && claim.count <= Math.min(claim.maxCount, candidate.countWaiting())) {
      this.requestReview(claim.repeatAt);
      return;
    }
    const priorities = [
      ...listAppTaskPriorities(context.state, candidate),
      ...(context.options.jobs?.queue.listTaskPriorities(role) ?? []),
    ];
    const request = buildClaimRequest(context, candidate, { ...claim, ...claimant, priorities });
    claim.isConfined = claimant.isConfined;
    claim.claimant = monotonicMs < claim.repeatAt ? undefined : claimant;
    const isConfirmed = request.count <= claim.count && monotonicMs - claim.progressAt >= CONFIRM_MS;
    claim.repeatAt = monotonicMs + (isConfirmed ? REPEAT_MS : CONFIRM_MS);
    claim.hasShrunk = request.count === 1 && claim.count > 1;
    claim.count = request.count;
    this.#send(context, { role, id }, claim, request);
  }

  /** Sends a claim or, without one, releases the id. */
  #send(
    context: ServicesContext,
    { id, role }: { role: string; id: number },
    claim?: Claim,
    request?: ClaimRequest,
  ): void {
    this.#inFlight.set(role, (this.#inFlight.get(role) ?? new Map<number, Claim | undefined>()).set(id, claim));
    context.outbox.push({ type: 'afterPersist', kind: 'claim', role, id, request });
  }

  #skip({ now, options }: ServicesContext, claim: Claim, status: claims.ClaimStatus | undefined): void {
    const wasCostly = claim.unusableAgents.size > 0 || claim.throttle.isActive;
    this.#skipped.set(claim.candidate.key, {
      candidate: claim.candidate,
      at: now.monotonicMs,
      waitedMs: now.unixMs - claim.candidate.since,
      wasCostly,
      status,
    });
    options.jobs?.claimDecided(claim.candidate.id, true);
    this.requestReview();
  }

  handleResult(context: ServicesContext, { id, result, role }: Parameters<ClaimHandler['handleResult']>[1]): void {
    const calls = this.#inFlight.get(role);
    const claim = calls?.get(id);
    calls?.delete(id);
    if (calls?.size === 0) this.#inFlight.delete(role);
    this.requestReview();
    if (claim === undefined || this.#claims.get(role)?.includes(claim) !== true) return;
    const before = this.#digestOf(context, claim);
    if (result.type === 'status') this.#handleStatus(context, claim, result.status);
    else if (result.type === 'failed') claim.error = result.message;
    else if (result.type === 'unsupported') {
      this.#unsupported = result.message;
      this.#claims.clear();
      context.options.jobs?.limitsChanged(context.jobsHost);
      context.outbox.log('info', 'the leading master accepts no claims; gangs cannot start', {
        reason: result.message,
      });
    }
    if (this.#digestOf(context, claim) !== before) this.#plans.invalidate();
  }

  /** Returns a fingerprint of the claim state that affects the plan, to detect changes. */
  #digestOf(context: ServicesContext, claim: Claim): string {
    const { claimed = [], ...facts } = factsOf(statusForPlanOf(claim));
    const general = [claim.error, this.#unsupported, this.#recovering?.size, this.#skipped.size];
    return JSON.stringify([[...claimed], facts, claim.throttle.countAllowedTasks(context, claim.candidate), general]);
  }

  #handleStatus(context: ServicesContext, claim: Claim, response: claims.ClaimStatus): void {
    const keepsThrottle = claim.throttle.isActive && response.reason === 'QUOTA_LIMIT';
    const isOutdated = claim.hasShrunk && !keepsThrottle && claimStateOf(response) === 'no-agents';
    const status: claims.ClaimStatus = isOutdated ? { ...response, reason: 'PENDING', message: undefined } : response;
    const { now, offerManager } = context;
    const { role } = claim.candidate.spec;
    const before = claim.throttle.countAllowedTasks(context, claim.candidate);
    this.#maxClaims = Math.min(CLAIM_LIMITS.claimsPerRole, status.max_claims ?? 1);
    claim.error = undefined;
    if (!this.isSupported) offerManager.reconsiderOffers();
    this.isSupported = true;
    // Ignore the status of a steering claim. It covers only a few agents, so a refusal does not mean that the work
    // cannot start.
    if (claim.steersTo !== undefined) return;
    claim.status = status;
    claim.pins = pinsIn(status);
    const appEntry = context.state.appEntry(claim.candidate.id);
    const reason = waitReasonOf(status);
    if (claimStateOf(status) !== 'pending') {
      const quotaLimit = reason.type === 'limit' ? (reason.message ?? '') : undefined;
      const volume = claim.candidate.id.slice(1);
      if (appEntry !== undefined) appEntry.quotaLimit = quotaLimit;
      else if (quotaLimit === undefined) context.state.volumeQuotaLimits.delete(volume);
      else if (claim.candidate.isApp) context.state.volumeQuotaLimits.set(volume, quotaLimit);
    }
    claim.throttle.update(context, claim, status, this.#plans.byRole.get(role));
    if (claim.throttle.countAllowedTasks(context, claim.candidate) !== before) offerManager.reconsiderOffers([role]);
    // A new leader's decision is provisional while agents are missing. The scheduler's list of them may be out of date.
    const lacksAgents = !context.capacity.isKnown || status.reason === 'TOO_LARGE';
    const state = lacksAgents && this.#recovering?.has(role) ? 'pending' : claimStateOf(status);
    if (state !== 'pending' && this.#recovering?.delete(role)) offerManager.reconsiderOffers([role]);
    if (state === 'pending') claim.repeatAt = Math.min(claim.repeatAt, now.monotonicMs + CONFIRM_MS);
    else this.#skipped.delete(claim.candidate.key);
    if (claim.throttle.state === 'failed') this.#skip(context, claim, status);
    else if (state === 'no-agents') this.#handleRefusal(context, claim, status);
    else if (state === 'holding') context.options.jobs?.claimDecided(claim.candidate.id, false);
    claim.readySince = status.state === 'READY' ? (claim.readySince ?? now.monotonicMs) : undefined;
    if (claim.readySince === undefined || now.monotonicMs - claim.readySince < UNUSED_MS) return;
    for (const { agent_id } of status.agents ?? []) claim.unusableAgents.add(agent_id.value);
    claim.preempt = false;
    claim.repeatAt = now.monotonicMs;
    claim.readySince = undefined;
  }

  /** Claims fewer pieces, keeps waiting, or lets the next work in the order claim. */
  #handleRefusal(context: ServicesContext, claim: Claim, status: claims.ClaimStatus): void {
    const { candidate, count, progressAt } = claim;
    // The first response cannot reflect preemption.
    const waitedMs = context.now.monotonicMs - progressAt;
    if (waitedMs < CONFIRM_MS) return;
    if (candidate.nodes === undefined && count > 1) {
      claim.maxCount = Math.floor(count / 2);
      return;
    }
    if (statusForPlanOf(claim) === undefined) return;
    if (status.reason === 'AGENTS_CLAIMED' || claim.throttle.state === 'draining') return;
    this.#skip(context, claim, status);
  }
}

function needsNoMoreThan({ nodes = 1, profile }: ClaimCandidate, other: ClaimCandidate): boolean {
  const hasSameRules = profile.borrows === other.profile.borrows && profile.sparesGpus === other.profile.sparesGpus;
  return hasSameRules && nodes <= (other.nodes ?? 1) && covers(other.profile.amounts, profile.amounts);
}

/** Returns the first accepted apps of each role, as many as can have claims. */
function firstByRole(apps: readonly ClaimCandidate[], accepts: (app: ClaimCandidate) => boolean): AppsByRole {
  const byRole = new Map<string, readonly ClaimCandidate[]>();
  for (const app of apps) {
    const first = byRole.get(app.spec.role) ?? [];
    if (first.length < CLAIM_LIMITS.claimsPerRole && accepts(app)) byRole.set(app.spec.role, [...first, app]);
  }
  return byRole;
}

/**
 * Whether the work is still waiting. That includes a run blocked by its account's limit, because otherwise a refused run
 * would claim again at once.
 */
function isWaiting({ jobs, options }: ServicesContext, candidate: ClaimCandidate): boolean {
  const { id, key, spec } = candidate;
  if (candidate.countWaiting() > 0 || options.jobs?.queue.candidateOf(spec.role, key)?.id === id) return true;
  return jobs.queue.findWithoutPosition(id)?.reason.type === 'account-limit';
}
