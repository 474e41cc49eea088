/**
 * Limits how long a leaderless master trusts its copy of the accounts. It may be in a minority partition, where it
 * cannot learn that an account was deleted.
 */
import type { Clock } from '../../../base/clock.js';
import { type Rejection, reject } from '../../../base/rejection.js';
import {
  AuthenticationFailure,
  type AuthenticationOutcome,
  type Authenticator,
  type RequestCredentials,
} from '../../../http/auth/authenticator.js';
import { type Caller, isServicesCaller } from '../../../security/caller.js';

/** How long accounts are trusted without a leader. Several times the duration of an election. */
const MAX_STALENESS_MS = 15_000;
/** Paths exempt from the staleness check, because monitoring must work without a quorum. */
const METRICS_PATH = /^(?:\/master)?\/metrics(?:\/snapshot)?(?:\?|$)/;

const STALE = reject(
  'unavailable',
  `Cannot verify the account: this master has had no leader for more than ${MAX_STALENESS_MS / 1000} s. Use another master, or run the command as root on this one`,
);

export class AccountFreshness {
  readonly #clock: Clock;
  /** When this master became leaderless, in monotonic ms. Undefined while it leads or follows a leader. */
  #leaderlessSinceMs: number | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#leaderlessSinceMs = clock.now().monotonicMs;
  }

  onLeadership(hasLeader: boolean): void {
    if (hasLeader) this.#leaderlessSinceMs = undefined;
    else this.#leaderlessSinceMs ??= this.#clock.now().monotonicMs;
  }

  /** Returns a rejection if the caller's rights come from an account that may be outdated. */
  check(caller: Caller): Rejection | undefined {
    const since = this.#leaderlessSinceMs;
    if (since === undefined || caller.level === undefined || caller.isRoot === true || isServicesCaller(caller))
      return undefined;
    return this.#clock.now().monotonicMs - since > MAX_STALENESS_MS ? STALE : undefined;
  }

  /** Wraps an authenticator to respond with 503 if `check` rejects the caller. */
  guard(inner: Authenticator): Authenticator {
    const verify = ({ request }: RequestCredentials, outcome: AuthenticationOutcome): AuthenticationOutcome => {
      const stale = outcome instanceof AuthenticationFailure ? undefined : this.check(outcome);
      return stale === undefined || METRICS_PATH.test(request.url ?? '')
        ? outcome
        : new AuthenticationFailure(stale, {});
    };
    return {
      authenticate: (credentials, realm) => {
        const outcome = inner.authenticate(credentials, realm);
        return outcome instanceof Promise
          ? outcome.then((late) => verify(credentials, late))
          : verify(credentials, outcome);
      },
    };
  }
}
