/**
 * Keeps one claim in each role, for the first work in the role's order that could ever fit.
 *
 * Invariants: a role has at most one call in flight, so its calls arrive in order. Every call is built from the current
 * queue, so a repetition never claims for work that has started. Nothing is stored.
 */
import { groupBy } from '../../../base/group-by.js';
import { CLAIM_LIMITS } from '../../../wire/claims.js';
import type * as claims from '../../../wire/gen/mesoctl-claims.js';
import type { WaitReason } from '../../api/records/queues.js';
import type { PlacementDemand, RoleClaim } from '../../placement/placement.js';
import type { ClaimCandidate, ClaimsView } from '../protocol/job-hooks.js';
import type { ClaimRequest, ClaimResult } from '../protocol/protocol.js';
import type { ClaimHandler, ServicesContext } from '../step/context.js';
import { buildClaimRequest, claimStateOf, toUnixMs, waitReasonOf } from './claim-request.js';
import { listAppClaimCandidates, listAppTaskPriorities } from './demand.js';
import { countAllowedTasks, nextThrottle, type RunThrottle } from './run-throttle.js';

/** How long work other than a gang waits before it claims. */
const CLAIM_AFTER_MS = 5_000;
const REPEAT_MS = 5_000;
/** A new or larger claim is repeated early, because the leader preempts only for what two calls have claimed. */
const CONFIRM_MS = 1_000;
/** Minimum interval between two reviews of the queues. */
const REVIEW_MS = 250;
/** How long work whose claim cannot be served is skipped. The longer time applies if a retry would undo progress. */
const SKIP_MS = { min: 30_000, max: 600_000 };
/** A claim gives up agents whose free resources it has not used for this long. */
const UNUSED_MS = 15_000;
/** How long after a reconnection the runs behind a gang may be held back. It includes the time for agents to re-register. */
const RECOVERY_MS = 15_000;

interface Claim {
  candidate: ClaimCandidate;
  /** The count of the last call; 0 before the first. */
  count: number;
  maxCount: number;
  repeatAt: number;
  /** When the claim was created or last led to a launch, in monotonic ms. */
  progressAt: number;
  /** Agents that placement rejects for a reason that a claim cannot express, such as the type of a disk. */
  readonly unusableAgents: Set<string>;
  /** False from the exclusion of an unusable agent until a launch, because more tasks would probably be killed in vain. */
  preempt: boolean;
  throttle?: RunThrottle | undefined;
  readySince?: number | undefined;
  status?: claims.ClaimStatus | undefined;
  error?: string | undefined;
}

/** The waiting apps of each role, in order. */
type AppsByRole = ReadonlyMap<string, readonly ClaimCandidate[]>;

interface Skipped {
  /** Later work can have the same key, and must not inherit the refusal once this work has stopped waiting. */
  readonly candidate: ClaimCandidate;
  readonly at: number;
  /** How long the work had waited by then. */
  readonly waitedMs: number;
  /** True if the claim held back other work in vain. */
  readonly wasCostly: boolean;
  readonly status: claims.ClaimStatus | undefined;
}

export class ClaimManager implements ClaimHandler {
  /** This map and the next one are keyed by role. */
  readonly #claims = new Map<string, Claim>();
  /** The claim of the call in flight, or undefined for a release. */
  readonly #inFlight = new Map<string, Claim | undefined>();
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
  /** True once the current leader has accepted a claim. */
  isSupported = false;
  /** The results of `firstOf` by role, and their input. Each step discards them. */
  #firstCache: { readonly apps: AppsByRole; readonly byRole: Map<string, ClaimCandidate | undefined> } | undefined;
  readonly #waitingAppIds: () => Iterable<string>;

  /** `waitingAppIds` returns the apps that wait for offers. */
  constructor(waitingAppIds: () => Iterable<string>) {
    this.#waitingAppIds = waitingAppIds;
  }

  /** Discards all claims, as the leader does when the framework disconnects. */
  restart(): void {
    this.#claims.clear();
    this.#skipped.clear();
    this.#unsupported = undefined;
    this.#recovering = undefined;
    this.isSupported = false;
    this.requestReview();
  }

  requestReview(monotonicMs = 0): void {
    this.#reviewAt = Math.min(this.#reviewAt, monotonicMs);
  }

  forPlacement(context: ServicesContext): ReadonlyMap<string, RoleClaim> {
    const byRole = new Map(Array.from(this.#claims, ([role, claim]) => [role, roleClaimOf(context, claim)]));
    for (const [role, { key, priority }] of this.#recovering ?? [])
      byRole.set(role, { key, priority, expectedAt: undefined, maxRunTasks: 0 });
    return byRole;
  }

  launched({ now, offerManager }: ServicesContext, { spec, traits }: PlacementDemand): void {
    const claim = this.#claims.get(spec.role);
    if (claim === undefined || claim.candidate.key !== traits?.claimKey) return;
    claim.progressAt = now.monotonicMs;
    claim.readySince = undefined;
    if (claim.throttle !== undefined) offerManager.reconsiderOffers([spec.role]);
    claim.throttle = undefined;
    claim.preempt = true;
    // The release travels on another connection. It must not overtake the ACCEPTs, or a rescind could split the gang.
    if (traits.gangId !== undefined) this.#notBefore = now.monotonicMs + REVIEW_MS;
  }

  /** Reads the current queues, because reviews are rate-limited and a client may query a run right after a change. */
  firstOf(context: ServicesContext, role: string): ClaimCandidate | undefined {
    const { now, state } = context;
    this.#firstCache ??= {
      apps: groupByRole(listAppClaimCandidates(state, this.#waitingAppIds(), now.monotonicMs)),
      byRole: new Map(),
    };
    const { apps, byRole } = this.#firstCache;
    const isEligible = (one: ClaimCandidate) => this.#eligibleAt(context, one) <= now.monotonicMs;
    if (!byRole.has(role)) byRole.set(role, findFirst(context, apps, role, isEligible));
    return byRole.get(role);
  }

  reasonOf({ id, key, nodes, role }: Parameters<ClaimsView['reasonOf']>[0]): WaitReason | undefined {
    if (this.#unsupported !== undefined && nodes !== undefined)
      return { type: 'no-claims', message: this.#unsupported };
    const claim = this.#claims.get(role);
    const own = claim?.candidate.id === id ? claim : undefined;
    if (own?.error !== undefined) return { type: 'claim', state: 'pending', message: own.error, held: 0, awaited: [] };
    const status = this.#skipped.get(key)?.status ?? own?.status;
    return status && waitReasonOf(status);
  }

  /** Creates, repeats and releases claims if that is due. Call this in every step. */
  run(context: ServicesContext): void {
    const { now, state } = context;
    this.#firstCache = undefined;
    if (!state.framework.isConnected) return;
    if (this.#recovering?.size !== 0) this.#updateRecovery(context);
    if (this.#reviewAt === Number.POSITIVE_INFINITY || !state.hasAgentList) return;
    if (Math.max(this.#reviewAt, this.#notBefore) <= now.monotonicMs) this.#review(context);
    if (this.#reviewAt < Number.POSITIVE_INFINITY) context.stepAt(Math.max(this.#reviewAt, this.#notBefore));
  }

  /** A reconnection discards all claims, so the runs behind a gang would take the resources that were held for it. */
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
      const gang = queue?.findClaimCandidate(role, isWaitingGang);
      if (gang === undefined) this.#recovering.delete(role);
      else this.#recovering.set(role, gang);
      if (known !== undefined) offerManager.reconsiderOffers([role]);
    }
    if (this.#recovering.size > 0) context.stepAt(now.monotonicMs + RECOVERY_MS - connectedForMs);
  }

  #review(context: ServicesContext): void {
    const { now, options } = context;
    this.#reviewAt = Number.POSITIVE_INFINITY;
    for (const [key, { at, candidate, waitedMs }] of this.#skipped)
      if (candidate.countWaiting() === 0 || now.monotonicMs - at > 2 * Math.max(SKIP_MS.max, waitedMs))
        this.#skipped.delete(key);
    const apps = groupByRole(this.#listApps(context));
    for (const role of new Set([...this.#claims.keys(), ...apps.keys(), ...(options.jobs?.queue.roles ?? [])])) {
      this.#notBefore = now.monotonicMs + REVIEW_MS;
      if (this.#inFlight.has(role) || this.#unsupported !== undefined) continue;
      const first = findFirst(context, apps, role, (one) => this.#mayClaim(context, one));
      // Work that has only just arrived usually starts without a claim, so it does not displace one.
      const isDue = (one: ClaimCandidate) => this.#hasWaited(context, one) && this.#mayClaim(context, one);
      this.#claimFor(
        context,
        role,
        first === undefined || isDue(first) ? first : findFirst(context, apps, role, isDue),
      );
    }
  }

  /** Time in launch backoff does not count as waiting, or each restart of a crashing app would displace a claim. */
  #listApps({ now, state }: ServicesContext): readonly ClaimCandidate[] {
    const apps = listAppClaimCandidates(state, this.#waitingAppIds(), now.monotonicMs).map((app) => ({
      ...app,
      since: Math.max(app.since, this.#appsSince.get(app.key) ?? now.unixMs),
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
    return skipped === undefined ? now.monotonicMs : skipped.at + this.#skipMsOf(skipped, this.#claims.get(spec.role));
  }

  #skipMsOf({ at, waitedMs, wasCostly }: Skipped, current: Claim | undefined): number {
    // A retry undoes the progress of the current claim. The interval doubles, so that the claim eventually completes.
    if (current !== undefined && hasProgressToLose(current))
      return current.progressAt > at + SKIP_MS.max ? SKIP_MS.max : Math.max(SKIP_MS.max, waitedMs);
    // The time grows with the skipped work, whose retries would otherwise leave no turn for the work behind it.
    return wasCostly ? SKIP_MS.max : Math.min(SKIP_MS.max, SKIP_MS.min + this.#skipped.size * REPEAT_MS);
  }

  #hasWaited({ now }: ServicesContext, { key, nodes, since, spec }: ClaimCandidate): boolean {
    if (nodes !== undefined || this.#claims.get(spec.role)?.candidate.key === key) return true;
    const leftMs = since + CLAIM_AFTER_MS - now.unixMs;
    // More than the whole time is left only if the clock went backwards.
    if (leftMs <= 0 || leftMs > CLAIM_AFTER_MS) return true;
    this.requestReview(now.monotonicMs + leftMs);
    return false;
  }

  #claimFor(context: ServicesContext, role: string, candidate: ClaimCandidate | undefined): void {
    const { monotonicMs, unixMs } = context.now;
    const known = this.#claims.get(role);
    // A gang uses up its claim, so the next one needs a new claim even if it has the same size.
    const isGangOver = known?.candidate.nodes !== undefined && known.candidate.id !== candidate?.id;
    if (candidate === undefined || isGangOver) {
      if (known !== undefined) this.#send(context, role);
      return;
    }
    const claim = known?.candidate.key === candidate.key ? known : createClaim(candidate, monotonicMs);
    claim.candidate = candidate;
    if (monotonicMs < claim.repeatAt && claim.count <= Math.min(claim.maxCount, candidate.countWaiting())) {
      this.requestReview(claim.repeatAt);
      return;
    }
    const priorities = [
      ...listAppTaskPriorities(context.state, candidate),
      ...(context.options.jobs?.queue.listTaskPriorities(role) ?? []),
    ];
    const agentOf = (volume: string) => {
      const copy = context.state.reservations.currentCopyOf(volume);
      return copy?.state === 'created' ? copy.place.agentId : undefined;
    };
    const request = buildClaimRequest(candidate, { ...claim, agentOf, priorities, capacity: context.capacity, unixMs });
    if (request === undefined) {
      this.#skip(context, claim, undefined);
      return;
    }
    const isConfirmed = request.count <= claim.count && monotonicMs - claim.progressAt >= CONFIRM_MS;
    claim.repeatAt = monotonicMs + (isConfirmed ? REPEAT_MS : CONFIRM_MS);
    claim.count = request.count;
    this.#send(context, role, claim, request);
  }

  /** Sends a claim or, without one, releases the role's claim. */
  #send(context: ServicesContext, role: string, claim?: Claim, request?: ClaimRequest): void {
    const before = this.#claims.get(role);
    if (claim === undefined) this.#claims.delete(role);
    else this.#claims.set(role, claim);
    if (before !== undefined && before !== claim) context.offerManager.reconsiderOffers([role]);
    this.#inFlight.set(role, claim);
    context.outbox.push({ type: 'afterPersist', kind: 'claim', role, request });
  }

  #skip({ now }: ServicesContext, claim: Claim, status: claims.ClaimStatus | undefined): void {
    const wasCostly = claim.unusableAgents.size > 0 || claim.throttle !== undefined;
    this.#skipped.set(claim.candidate.key, {
      candidate: claim.candidate,
      at: now.monotonicMs,
      waitedMs: now.unixMs - claim.candidate.since,
      wasCostly,
      status,
    });
    this.requestReview();
  }

  handleResult(context: ServicesContext, role: string, result: ClaimResult): void {
    const claim = this.#inFlight.get(role);
    this.#inFlight.delete(role);
    this.requestReview();
    if (claim === undefined || claim !== this.#claims.get(role)) return;
    if (result.type === 'status') this.#handleStatus(context, claim, result.status);
    else if (result.type === 'failed') claim.error = result.message;
    else if (result.type === 'unsupported') {
      this.#unsupported = result.message;
      this.#claims.clear();
      context.outbox.log('info', 'the leading master accepts no claims; gangs cannot start', {
        reason: result.message,
      });
    }
  }

  #handleStatus(context: ServicesContext, claim: Claim, status: claims.ClaimStatus): void {
    const { now, offerManager } = context;
    const { role } = claim.candidate.spec;
    const before = roleClaimOf(context, claim);
    claim.status = status;
    claim.error = undefined;
    const [appEntry, reason] = [context.state.appEntry(claim.candidate.id), waitReasonOf(status)];
    if (appEntry !== undefined && claimStateOf(status) !== 'pending')
      appEntry.quotaLimit = reason.type === 'limit' ? (reason.message ?? '') : undefined;
    claim.throttle = nextThrottle(context, claim, status);
    const after = roleClaimOf(context, claim);
    if (!this.isSupported) offerManager.reconsiderOffers();
    else if ((after.expectedAt ?? 0) > (before.expectedAt ?? 0) || after.maxRunTasks !== before.maxRunTasks)
      offerManager.reconsiderOffers([role]);
    this.isSupported = true;
    // A new leader's decision is provisional while agents are missing. The scheduler's list of them may be out of date.
    const lacksAgents = !context.capacity.isKnown || status.reason === 'TOO_LARGE';
    const state = lacksAgents && this.#recovering?.has(role) ? 'pending' : claimStateOf(status);
    if (state !== 'pending' && this.#recovering?.delete(role)) offerManager.reconsiderOffers([role]);
    if (state === 'pending') claim.repeatAt = Math.min(claim.repeatAt, now.monotonicMs + CONFIRM_MS);
    else this.#skipped.delete(claim.candidate.key);
    if (claim.throttle?.state === 'failed') this.#skip(context, claim, status);
    else if (state === 'no-agents') this.#handleRefusal(context, claim, status);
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
    if (status.reason === 'AGENTS_CLAIMED' || claim.throttle?.state === 'draining') return;
    this.#skip(context, claim, status);
  }
}

function groupByRole(apps: readonly ClaimCandidate[]): AppsByRole {
  return groupBy(apps, ({ spec }) => spec.role);
}

/** Returns the first accepted work in the role's order, in which apps precede runs of the same priority. */
function findFirst(
  { options }: ServicesContext,
  apps: AppsByRole,
  role: string,
  accepts: (candidate: ClaimCandidate) => boolean,
): ClaimCandidate | undefined {
  const app = apps.get(role)?.find(accepts);
  const run = options.jobs?.queue.findClaimCandidate(role, accepts);
  return (run?.priority ?? 0) > (app?.priority ?? 0) ? run : app;
}

function createClaim(candidate: ClaimCandidate, progressAt: number): Claim {
  return {
    candidate,
    count: 0,
    maxCount: CLAIM_LIMITS.pieces,
    preempt: true,
    repeatAt: 0,
    progressAt,
    unusableAgents: new Set(),
  };
}

function hasProgressToLose({ status, throttle }: Claim): boolean {
  return throttle !== undefined || status?.state === 'HOLDING' || status?.reason === 'ABOVE_FAIR_SHARE';
}

function roleClaimOf(context: ServicesContext, claim: Claim): RoleClaim {
  const { candidate, status } = claim;
  // Separate pieces start one by one, so backfill must not delay the earliest.
  const times = candidate.nodes === undefined ? (status?.agents ?? []).flatMap((it) => it.expected_at ?? []) : [];
  const expectedAt = status?.expected_at === undefined ? undefined : Math.min(status.expected_at, ...times);
  return {
    key: candidate.key,
    expectedAt: toUnixMs(expectedAt),
    priority: candidate.priority,
    maxRunTasks: countAllowedTasks(context, claim),
  };
}
