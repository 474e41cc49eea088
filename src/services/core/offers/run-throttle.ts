/**
 * Throttles the runs behind a claimant. The leader holds no resources for a role that is at its limit or above its
 * fair share, and the role's own small runs could keep it there forever. So no later run starts until the claim is
 * served. The role's task count is then capped at that level, because the leader would drop the held resources if it
 * rose. No throttle applies if the plan already accounts for the wait for a limit.
 */
import { CLAIM_OVERTAKE_MS } from '../../../wire/claims.js';
import type { ClaimStatus } from '../../../wire/gen/mesoctl-claims.js';
import { isKnownTime } from '../../placement/backfill/timeline.js';
import { SCALAR_NAMES } from '../../placement/capacity.js';
import type { RoleClaim } from '../../placement/placement.js';
import { EMPTY_STALL_MS, STALE_REFUSAL_MS, STALL_MS } from '../../placement/scheduling-policy.js';
import type { ClaimCandidate } from '../protocol/job-hooks.js';
import type { ServicesContext } from '../step/context.js';
import { needOf } from './claimants.js';
import type { RolePlan } from './role-plan.js';

interface ThrottlingClaim {
  readonly candidate: ClaimCandidate;
  readonly count: number;
  readonly progressAt: number;
}

/** Decides how one claim waits for its role's quota or fair share. Times are monotonic ms. */
export class RunThrottle {
  /** `planned` means that a quota limit refuses the claim, and the plan knows until when. */
  state: 'off' | 'planned' | 'draining' | 'capped' | 'failed' = 'off';
  /** The resources whose quota limits block the claim, if the leader has named them. */
  limited: RoleClaim['limited'];
  /** The lowest number of tasks of runs while draining, and when it was reached. */
  #lowest = { tasks: 0, since: 0 };
  /** When the scheduler's own tasks last explained a refusal. */
  #explainedAt: number | undefined;

  get isActive(): boolean {
    return this.state !== 'off' && this.state !== 'planned';
  }

  /** Returns how many more tasks of runs may start, or undefined for any number. */
  countAllowedTasks(context: ServicesContext, candidate: ClaimCandidate): number | undefined {
    if (!this.isActive) return undefined;
    return this.state === 'capped' ? Math.max(0, this.#lowest.tasks - countLive(context, candidate)) : 0;
  }

  /** Call this for each response of the leader. */
  update(context: ServicesContext, claim: ThrottlingClaim, status: ClaimStatus, plan: RolePlan | undefined): void {
    const { candidate, progressAt } = claim;
    const nowMs = context.now.monotonicMs;
    // A claim that holds agents already receives the quota that tasks release.
    const refusal = status.state === 'WAITING' ? status.reason : undefined;
    const isAtLimit = refusal === 'QUOTA_LIMIT';
    const mustDrain = isAtLimit || (refusal === 'ABOVE_FAIR_SHARE' && nowMs - progressAt >= CLAIM_OVERTAKE_MS);
    const named = SCALAR_NAMES.filter((name) => status.limited_resources?.includes(name));
    if (mustDrain) this.limited = named.length > 0 ? named : undefined;
    const tasks = countLive(context, candidate);
    const isDraining = this.isActive && this.state !== 'capped';
    if (isDraining ? tasks < this.#lowest.tasks : mustDrain) this.#lowest = { tasks, since: nowMs };
    const isStalled = nowMs - this.#lowest.since >= (mustDrain && this.#lowest.tasks === 0 ? EMPTY_STALL_MS : STALL_MS);
    if (this.#checkPlan(context, claim, plan) && isAtLimit) this.state = 'planned';
    else if (!this.isActive) {
      // Above the fair share, the plan alone protects the claimant as long as no other role or framework uses its agents.
      const isNeeded = mustDrain && (isAtLimit || plan?.isContested(candidate) !== false);
      this.state = isNeeded && mayHelp(context, candidate) ? 'draining' : 'off';
    } else if (mustDrain) this.state = isStalled ? 'failed' : 'draining';
    else this.state = isStalled && status.expected_at === undefined ? 'off' : 'capped';
  }

  /** Returns false if the quota is used by tasks that the plan cannot see, or that have no known end. */
  #checkPlan({ now }: ServicesContext, { candidate, count }: ThrottlingClaim, plan: RolePlan | undefined): boolean {
    if (plan?.limits.appliesTo(candidate.profile) !== true) return false;
    if (this.#explainedAt === undefined || !plan.limits.hasRoom(needOf(candidate, count)))
      this.#explainedAt = now.monotonicMs;
    const start = plan.limits.earliest(needOf(candidate, 1), 0, now.unixMs, Infinity);
    return isKnownTime(start, now.unixMs) && now.monotonicMs - this.#explainedAt < STALE_REFUSAL_MS;
  }
}

function countLive({ options }: ServicesContext, { spec }: ClaimCandidate): number {
  return options.jobs?.queue.liveIn(spec.role).tasks ?? 0;
}

/** An app that is scaled beyond its quota waits indefinitely. It must not stop a few small runs, which are not the cause. */
function mayHelp({ options }: ServicesContext, { isApp, profile }: ClaimCandidate): boolean {
  const live = options.jobs?.queue.liveIn(profile.role);
  if (live === undefined || live.tasks === 0) return false;
  const usesHalfAnInstance = SCALAR_NAMES.some(
    (name) => profile.amounts[name] > 0 && live[name] * 1000 >= profile.amounts[name] / 2,
  );
  return isApp !== true || usesHalfAnInstance;
}
