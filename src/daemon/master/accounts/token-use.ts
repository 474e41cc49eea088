/**
 * Tracks which tokens are in use, to extend the renewable ones and to warn before the others expire. Any master notes a
 * use, and the leader stores it, at most once a day for a long-lived token. Times are Unix seconds.
 */

import { soleTeamOf } from '../../../security/rules/teams.js';
import type { Token } from '../../../wire/gen/mesoctl-security.js';
import { MONITORED_LIMITS, type Reading } from '../../../wire/monitored-limits.js';
import type { RecordStore } from '../registry/record-store.js';
import { isOrphanedToken, publicUser, readTeams, TOKEN_RECORD_TABLE, USER_RECORD_TABLE } from './account-records.js';

export type TokenUse = readonly [id: string, at: number];

const DAY = 86_400;
/** A token that was issued for at most this long is meant to expire, and causes no warning. */
const SHORT_LIFETIME = 7 * DAY;
/** A token counts as in use for this long, which covers a weekly job. */
const IN_USE_SECONDS = 8 * DAY;
const BATCH_SIZE = 500;

export class TokenUseTracker {
  readonly #unsaved = new Map<string, number>();

  constructor(private readonly records: RecordStore) {}

  note(id: string, at: number): void {
    if (this.#findDue([id, at]) !== undefined) this.#unsaved.set(id, at);
  }

  /** Returns a batch of this master's uses that the records do not reflect yet. */
  listUnsaved(): TokenUse[] {
    for (const use of this.#unsaved) if (this.#findDue(use) === undefined) this.#unsaved.delete(use[0]);
    return [...this.#unsaved].slice(0, BATCH_SIZE);
  }

  /** Stores the uses that one master has listed. After a conflict it lists them again. Leader only. */
  async save(uses: readonly TokenUse[], now: number): Promise<void> {
    const changes = uses.slice(0, BATCH_SIZE).flatMap(([id, at]) => {
      const used_at = Math.min(at, now);
      const stored = this.#findDue([id, used_at]);
      if (stored === undefined) return [];
      const { expires_at = 0, renewal_seconds } = stored.token;
      const isRenewed = renewal_seconds !== undefined && at < expires_at;
      const token = { ...stored.token, used_at, expires_at: isRenewed ? used_at + renewal_seconds : expires_at };
      return TOKEN_RECORD_TABLE.record(id, { ...stored, token });
    });
    // The precondition keeps a concurrent deletion from being undone.
    const expected = changes.map(({ id }) => TOKEN_RECORD_TABLE.now(this.records, id));
    if (changes.length > 0) await this.records.change(changes, expected);
  }

  readLimits(now: number): Reading[] {
    const { records } = this;
    const teams = readTeams(records);
    return TOKEN_RECORD_TABLE.all(records).flatMap((stored): Reading[] => {
      const { expires_at, id, used_at = 0, user = '' } = stored.token;
      const lifetime = lifetimeOf(stored.token);
      if (now - used_at > IN_USE_SECONDS || lifetime <= SHORT_LIFETIME || isOrphanedToken(records, stored)) return [];
      const account = USER_RECORD_TABLE.find(records, user);
      const role = account && soleTeamOf(teams, publicUser(records, account).roles)?.name;
      const warn_at = Math.min(MONITORED_LIMITS.token.warnAt, lifetime / 3);
      return [{ kind: 'token', subject: { kind: 'token', id }, item: user, role, expires_at, warn_at }];
    });
  }

  /** Returns the token's record if this use must be stored. */
  #findDue([id, at]: TokenUse) {
    const stored = TOKEN_RECORD_TABLE.find(this.records, id);
    if (stored === undefined) return undefined;
    const { created_at = 0, expires_at = 0, renewal_seconds, used_at = created_at, user = '' } = stored.token;
    const lifetime = lifetimeOf(stored.token);
    const isRenewable = renewal_seconds !== undefined && at < expires_at;
    const mayWarn = lifetime > SHORT_LIFETIME && expires_at - at < MONITORED_LIMITS.token.warnAt + IN_USE_SECONDS;
    if (!(isRenewable || mayWarn) || at - used_at < Math.min(DAY, lifetime / 10)) return undefined;
    // A person with single sign-on just logs in again.
    return USER_RECORD_TABLE.find(this.records, user)?.user.external === undefined ? stored : undefined;
  }
}

/** Returns the time for which a token was issued, or 0 if it never expires. */
function lifetimeOf({ created_at = 0, expires_at = created_at, renewal_seconds }: Token): number {
  return renewal_seconds ?? Math.round(expires_at - created_at);
}
