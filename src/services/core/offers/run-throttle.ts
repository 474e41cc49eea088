/**
 * Holds back the runs behind a claimant. The leader holds no resources for a role that is at its limit or above its
 * fair share, and the role's own small runs could keep it there forever. So no later run starts until the claim is
 * served. The role's task count is then capped at that level, because the leader would drop the held resources if it
 * rose. No throttle applies if the plan already accounts for the wait for a limit.
 */
import type { ClaimStatus } from '../../../wire/gen/mesoctl-claims.js';
import { SCALAR_NAMES } from '../../placement/capacity.js';
import type { RoleClaim } from '../../placement/placement.js';
import type { ClaimCandidate } from '../protocol/job-hooks.js';
import type { ServicesContext } from '../step/context.js';
import type { RolePlan } from './role-plan.js';

/** How long a claimant above the fair share may be overtaken. Throttling can leave resources idle, so it starts late. */
const OVERTAKE_MS = 600_000;
/** A throttle has failed if the number of tasks has not dropped for this long. */
const STALL_MS = 3_600_000;
/** The same once no task is left. It is not 0, because a response describes the previous call. */
const EMPTY_STALL_MS = 10_000;

export interface RunThrottle {
  readonly state: 'draining' | 'capped' | 'failed';
  /** The lowest number of tasks of runs while draining, and when it was reached, in monotonic ms. */
  readonly tasks: number;
  readonly since: number;
  /**
   * The resources whose quota limits block the claim, if the leader has named them. Runs that need none of them are not
   * held back.
   */
  readonly limited: RoleClaim['limited'];
}

interface ThrottlingClaim {
  readonly candidate: ClaimCandidate;
  readonly progressAt: number;
  readonly throttle?: RunThrottle | undefined;
}

/** Returns the claim's throttle after a response of the leader. */
export function nextThrottle(
  context: ServicesContext,
  claim: ThrottlingClaim,
  status: ClaimStatus,
  plan: Pick<RolePlan, 'isContested'> | undefined,
): RunThrottle | undefined {
  const { candidate, progressAt, throttle } = claim;
  const nowMs = context.now.monotonicMs;
  // A claim that holds agents already receives the quota that tasks release.
  const refusal = status.state === 'WAITING' ? status.reason : undefined;
  const mustDrain = refusal === 'QUOTA_LIMIT' || (refusal === 'ABOVE_FAIR_SHARE' && nowMs - progressAt >= OVERTAKE_MS);
  const named = SCALAR_NAMES.filter((name) => status.limited_resources?.includes(name));
  const current = named.length > 0 ? named : undefined;
  const limited = mustDrain ? current : throttle?.limited;
  const live = { tasks: countLive(context, candidate), since: nowMs, limited };
  if (throttle === undefined) {
    // Above the fair share, the plan alone protects the claimant as long as no other role or framework uses its agents.
    const isNeeded = mustDrain && (refusal === 'QUOTA_LIMIT' || plan?.isContested(candidate) !== false);
    return isNeeded && mayHelp(context, candidate) ? { state: 'draining', ...live } : undefined;
  }
  const isDraining = throttle.state !== 'capped';
  const { since, tasks } = (isDraining ? live.tasks < throttle.tasks : mustDrain) ? live : throttle;
  const isStalled = nowMs - since >= (mustDrain && tasks === 0 ? EMPTY_STALL_MS : STALL_MS);
  if (mustDrain) return { state: isStalled ? 'failed' : 'draining', tasks, since, limited };
  return isStalled && status.expected_at === undefined ? undefined : { state: 'capped', tasks, since, limited };
}

/** Returns how many more tasks of runs may start, or undefined for any number. */
export function countAllowedTasks(
  context: ServicesContext,
  { candidate, throttle }: ThrottlingClaim,
): number | undefined {
  if (throttle === undefined) return undefined;
  return throttle.state === 'capped' ? Math.max(0, throttle.tasks - countLive(context, candidate)) : 0;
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
