/**
 * Periodically revalidates each signed-in user with the identity provider, and signs out users who have lost access.
 * The schedule is derived from the registry records, so a new leader continues where the previous leader stopped.
 */
import type { Clock } from '../../../base/clock.js';
import { isRejection, type Rejection } from '../../../base/rejection.js';
import type { Logger } from '../../../base/system/logger.js';
import { Semaphore } from '../../../base/system/semaphore.js';
import type { Auditor } from '../../../http/audit/auditor.js';
import type { StoredUser } from '../../../wire/gen/mesoctl-security.js';
import type { Reading } from '../../../wire/monitored-limits.js';
import { accountToCaller, isTokenExpired, TOKEN_RECORD_TABLE, USER_RECORD_TABLE } from '../accounts/account-records.js';
import { findProvider, isUnconfirmed, MAX_UNCONFIRMED_MS } from '../accounts/external-rights.js';
import type { RecordStore, RecordValue } from '../registry/record-store.js';
import { proposalErrorToRejection } from '../registry/registry-result.js';
import type { Seal, SealedValues } from '../secrets/sealed-values.js';
import { SEALED_RECORDS } from '../secrets/secret-records.js';
import { planSignOut, REFRESH_TOKEN_PREFIX, refreshTokenName, withIdentity } from './external-accounts.js';
import type { OidcClient } from './oidc-client.js';

const REFRESH_MS = 5 * 60_000;
const RETRY_MS = 30_000;
const CONCURRENCY = 8;

export interface LoginRefresherDeps {
  readonly records: RecordStore;
  readonly sealed: SealedValues;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly auditor: Pick<Auditor, 'recordAction'> | undefined;
  /** Rejects unless this master leads and has every committed change. */
  readBarrier(): Promise<unknown>;
}

export class LoginRefresher {
  readonly #slots = new Semaphore(CONCURRENCY);
  /** Each account's last refresh attempt. The key is the stored record, so any change of the account clears it. */
  readonly #attempts = new WeakMap<StoredUser, { readonly atMs: number; readonly error: string | undefined }>();

  constructor(
    private readonly deps: LoginRefresherDeps,
    private readonly connect: () => Promise<Pick<OidcClient, 'identify' | 'provider' | 'refresh'> | Rejection>,
  ) {}

  /** The error of one signed-in account whose last refresh failed, or undefined if there is no such account. */
  get error(): string | undefined {
    return this.#signedIn()
      .map((stored) => this.#attempts.get(stored)?.error)
      .find(Boolean);
  }

  /** Returns when the first of the accounts whose refresh fails loses its access, if there is one. */
  readLimits(): Reading[] {
    const failing = this.#signedIn().filter((stored) => this.#attempts.get(stored)?.error !== undefined);
    const confirmedAt = Math.min(...failing.map(({ user }) => user.external?.confirmed_at ?? 0));
    return failing.length === 0 ? [] : [{ kind: 'sso', expires_at: confirmedAt + MAX_UNCONFIRMED_MS / 1000 }];
  }

  /**
   * Refreshes the logins that are due. Calls must not overlap, because a provider may revoke a refresh token that is
   * used twice.
   */
  async run(): Promise<void> {
    const { clock, logger, records } = this.deps;
    await this.#deleteOrphanedRefreshTokens();
    const nowMs = clock.now().unixMs;
    // The absolute value covers a clock that was set back.
    const hasPassed = (ms: number, sinceMs = 0) => Math.abs(nowMs - sinceMs) >= ms;
    const due = this.#signedIn()
      .filter(({ user }) => hasPassed(REFRESH_MS, (user.external?.confirmed_at ?? 0) * 1000))
      .filter((stored) => hasPassed(RETRY_MS, this.#attempts.get(stored)?.atMs));
    if (due.length === 0) return;
    const tokens = TOKEN_RECORD_TABLE.all(records).filter(({ token }) => !isTokenExpired(token, nowMs));
    const active = new Set(tokens.map(({ account }) => account));
    const check = async (stored: StoredUser) => {
      const result = await this.#check(stored, active.has(stored.account)).catch(proposalErrorToRejection);
      const error = isRejection(result) ? result.message : undefined;
      this.#attempts.set(stored, { atMs: nowMs, error });
      return error ?? [];
    };
    const errors = (await Promise.all(due.map((stored) => this.#slots.run(() => check(stored))))).flat();
    if (errors.length > 0)
      logger.warn(
        { accounts: errors.length, reason: errors[0] },
        'failed to confirm single sign-on accounts; each loses access an hour after its last confirmation',
      );
  }

  /** Signs everyone out, after the provider was removed or replaced. */
  async signOutAll(): Promise<void> {
    for (const stored of this.#signedIn()) await this.#signOut(stored, 'the provider was removed or replaced');
  }

  #signedIn(): StoredUser[] {
    return USER_RECORD_TABLE.all(this.deps.records).filter(({ user }) => user.external?.confirmed_at !== undefined);
  }

  async #check(stored: StoredUser, hasTokens: boolean): Promise<boolean | Rejection> {
    const { clock, records } = this.deps;
    const { external } = stored.user;
    if (!hasTokens) return this.#signOut(stored, 'its last token has ended');
    if (isUnconfirmed(stored.user, clock.now().unixMs)) return this.#signOut(stored, 'not confirmed for an hour');
    if (findProvider(records)?.issuer !== external?.issuer)
      return this.#signOut(stored, 'the provider was removed or replaced');
    const groups = await this.#fetchGroups(stored);
    if (groups === undefined) return false;
    if (isRejection(groups)) return groups.code === 'unauthenticated' ? this.#signOut(stored, groups.message) : groups;
    const after = withIdentity(stored, { groups: [...groups], confirmed_at: clock.now().unixMs / 1000 });
    return accountToCaller(records, after, 'token') === undefined
      ? this.#signOut(stored, 'its groups grant no access', after)
      : this.#commit(stored, () => [USER_RECORD_TABLE.record(after.user.name, after)]);
  }

  /**
   * Fetches a person's current groups from the provider. Returns undefined if the account has no readable refresh
   * token, belongs to another issuer, or has changed since `stored` was read.
   */
  async #fetchGroups(stored: StoredUser): Promise<readonly string[] | Rejection | undefined> {
    const client = await this.connect();
    if (isRejection(client)) return client;
    // Confirm the leadership first, so that a deposed leader does not use a refresh token that the new leader has
    // already rotated.
    await this.deps.readBarrier();
    const { external } = stored.user;
    const token = this.deps.sealed.read(refreshTokenName(stored));
    if (token === undefined || !this.#isCurrent(stored) || client.provider.issuer !== external?.issuer)
      return undefined;
    const grant = await client.refresh(token);
    if (isRejection(grant)) return grant;
    // If the provider rotated the refresh token, store the new token before anything else can fail, because the old
    // token is no longer valid.
    if ((grant.refresh_token ?? token) !== token) {
      const result = await this.#commit(stored, (seal) => [seal(refreshTokenName(stored), grant.refresh_token)]);
      if (isRejection(result)) return result;
    }
    const person = await client.identify(grant, external.subject);
    return isRejection(person) ? person : person.groups;
  }

  async #signOut(stored: StoredUser, reason: string, after = stored): Promise<boolean | Rejection> {
    const result = await this.#commit(stored, () => planSignOut(this.deps.records, after));
    const caller = { proof: 'none', principal: stored.user.name } as const;
    if (result === true) this.deps.auditor?.recordAction(caller, { event: 'logout', action: 'sso', reason });
    return result;
  }

  /**
   * Commits the planned changes. Resolves to false, and changes nothing, if the person has signed in again or was
   * deleted meanwhile.
   */
  #commit(stored: StoredUser, plan: (seal: Seal) => RecordValue[]): Promise<boolean | Rejection> {
    return this.deps.sealed.commit((seal) => {
      const answer = this.#isCurrent(stored);
      const expected = [USER_RECORD_TABLE.now(this.deps.records, stored.user.name)];
      return { answer, expected, changes: answer ? plan(seal) : [] };
    });
  }

  #isCurrent(stored: StoredUser): boolean {
    return USER_RECORD_TABLE.find(this.deps.records, stored.user.name) === stored;
  }

  async #deleteOrphanedRefreshTokens(): Promise<void> {
    const { records } = this.deps;
    const owned = new Set(USER_RECORD_TABLE.all(records).map(refreshTokenName));
    const orphans = [...records.all('sealed').keys()].filter(
      (id) => id.startsWith(REFRESH_TOKEN_PREFIX) && !owned.has(id),
    );
    if (orphans.length > 0) await records.change(orphans.map((id) => SEALED_RECORDS.record(id, undefined)));
  }
}
