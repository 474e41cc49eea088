/** The master's record of a claim. The allocator has its state and its agents. */
import type { TimerHandle } from '../../../../base/timers.js';
import type { PreemptingClaim } from '../../../../offers/claims/victims.js';
import type { Claim } from '../../../../wire/gen/mesoctl-claims.js';

export function claimKeyOf({ id = 0, role }: Pick<Claim, 'id' | 'role'>): string {
  return `${id} ${role}`;
}

export interface ClaimRecord {
  /** The latest call, as responses repeat it. */
  message: Claim;
  request: PreemptingClaim;
  readonly sinceUnixMs: number;
  expiresAtMs: number;
  /** The earliest time of the next search for victims, on the monotonic clock like `expiresAtMs`. */
  nextSearchAtMs: number;
  /** The agents whose held resources were last published. */
  agentIds: readonly string[];
  timer: TimerHandle | undefined;
}
