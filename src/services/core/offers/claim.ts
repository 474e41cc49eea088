/** The scheduler's state of one claim. */
import { CLAIM_LIMITS } from '../../../wire/claims.js';
import type * as claims from '../../../wire/gen/mesoctl-claims.js';
import type { Pins } from '../../placement/backfill/slot-guard.js';
import type { ClaimCandidate } from '../protocol/job-hooks.js';
import type { Claimant } from './claimants.js';
import { RunThrottle } from './run-throttle.js';

export interface Claim {
  readonly id: number;
  position: number;
  isConfined: boolean;
  /** The choice of agents in the last call, unless that call was early and may have reused an older choice. */
  claimant?: Claimant | undefined;
  candidate: ClaimCandidate;
  /** The count of the last call; 0 before the first. */
  count: number;
  maxCount: number;
  /**
   * True if the last call lowered the count to 1. Each response describes the previous call, so a refusal then applies
   * to the earlier, larger count.
   */
  hasShrunk?: boolean;
  repeatAt: number;
  /** When the claim was created or last led to a launch, in monotonic ms. */
  progressAt: number;
  /** Agents that placement rejects for a reason that a claim cannot express, such as the type of a disk. */
  readonly unusableAgents: Set<string>;
  /** False from the exclusion of an unusable agent until a launch, because more tasks would probably be killed in vain. */
  preempt: boolean;
  readonly throttle: RunThrottle;
  /** See `Claimant.steersTo`. The empty string means that a launch has used up the claim. */
  steersTo: string | undefined;
  readySince?: number | undefined;
  status?: claims.ClaimStatus | undefined;
  /** Derived from `status`, because placement reads it for each offer. */
  pins?: Pins;
  error?: string | undefined;
}

export function createClaim({ candidate, preferred, steersTo }: Claimant, id: number, progressAt: number): Claim {
  return {
    id,
    position: 0,
    isConfined: false,
    candidate,
    count: 0,
    maxCount: steersTo === undefined ? CLAIM_LIMITS.pieces : preferred.length,
    preempt: steersTo === undefined,
    steersTo,
    throttle: new RunThrottle(),
    repeatAt: 0,
    progressAt,
    unusableAgents: new Set(),
  };
}

export function hasProgressToLose({ status, throttle }: Claim): boolean {
  return throttle.isActive || status?.state === 'HOLDING' || status?.reason === 'ABOVE_FAIR_SHARE';
}

export function statusForPlanOf(claim: Claim): claims.ClaimStatus | undefined {
  return claim.throttle.state === 'planned' ? undefined : relevantStatusOf(claim);
}

/**
 * Returns the claim's status, if it has one. Omits a refusal that the role's earlier claims or slots may have caused.
 */
export function relevantStatusOf({ isConfined, position, status }: Claim): claims.ClaimStatus | undefined {
  if (status?.state !== 'WAITING') return status;
  const lacksAgents = status.reason === 'TOO_LARGE' || status.reason === 'LONG_RUNNING';
  return (isConfined && lacksAgents) || (position > 0 && status.reason === 'AGENTS_CLAIMED') ? undefined : status;
}
