/**
 * Manages the users, access tokens, sessions and join tokens of a secured cluster, stored as registry records.
 *
 * Invariants:
 * - A token is valid only while the exact account that it was issued for exists.
 * - A used-up, expired or deleted token is rejected by every master that has applied the change.
 * - A use of a join token is durable on a quorum before the node joins.
 * - Secrets appear in no record and no message.
 */

import type { Clock } from '../../../base/clock.js';
import { groupBy } from '../../../base/group-by.js';
import { isRejection, type Rejection, reject } from '../../../base/rejection.js';
import type { KeyRing } from '../../../net/key-ring.js';
import { type Caller, ROOT_PRINCIPAL, SERVICES_PRINCIPAL } from '../../../security/caller.js';
import type { NodeRole } from '../../../security/identity.js';
import { PasswordHasher } from '../../../security/passwords/passwords.js';
import {
  countLimit,
  findExceededLimit,
  findExceededTeamShare,
  isBoundTo,
  readShares,
  shareOf,
  teamShareOf,
} from '../../../security/rules/shares.js';
import { rolesOfTeam, teamsOf } from '../../../security/rules/teams.js';
import { type CramResponse, deriveCramHmacKeys } from '../../../security/tokens/cram-md5.js';
import {
  createSecret,
  createTokenId,
  formatAccessToken,
  formatJoinToken,
  parseAccessToken,
  secretMatchesDigest,
} from '../../../security/tokens/tokens.js';
import type * as security from '../../../wire/gen/mesoctl-security.js';
import type { Team } from '../../../wire/gen/mesoctl-teams.js';
import type { Reading } from '../../../wire/monitored-limits.js';
import type { RecordStore, RecordValue } from '../registry/record-store.js';
import {
  accountToCaller,
  asMember,
  countAccounts,
  formatTimeSinceExpiry,
  isOrphanedToken,
  isRestrictedUser,
  isTokenExpired,
  publicUser,
  readTeams,
  TEAM_RECORD_TABLE,
  TOKEN_RECORD_TABLE,
  USER_RECORD_TABLE,
} from './account-records.js';
import type { Accounts, BrowserSessionSecrets, JoinGrant } from './accounts.js';
import { commitRecordsWithRetry, type RecordTransaction } from './change-records.js';
import { CI_ISSUER, isUnconfirmed } from './external-rights.js';
import { JoinTokenRedeemer } from './join-token-redeemer.js';
import { expectUnchanged, planAccountDeletion, planRemainingWork, planUnlisting } from './name-reuse.js';
import { deleteOutdatedTokens } from './token-cleanup.js';
import { TokenUseTracker } from './token-use.js';

export const MAX_USERS = 10_000;
export const MAX_TOKENS = 100_000;
const TOKEN_COUNT = countLimit(MAX_TOKENS, 'tokens');
const SESSION_MS = 12 * 3_600_000;
/** Default token lifetime, in seconds. */
const ACCESS_TTL = 90 * 86_400;
const JOIN_TTL: Readonly<Record<NodeRole, number>> = { agent: 86_400, master: 3_600 };
/** Prevents one user from exhausting the cluster-wide token limit. */
const MAX_TOKENS_PER_USER = 1_000;
const MAX_SESSIONS_PER_USER = 50;

const NOT_LOADED = reject('unavailable', 'Cannot verify the token: this master has not loaded the accounts yet');

export interface MasterAccountsOptions {
  readonly records: RecordStore;
  readonly clock: Clock;
  /** Returns the pin of the current signing CA, which is embedded in join tokens. */
  pin(): string;
}

export class MasterAccounts implements Accounts {
  readonly uses: TokenUseTracker;
  readonly #options: MasterAccountsOptions;
  readonly #passwords = new PasswordHasher();
  readonly #joins: JoinTokenRedeemer;

  constructor(options: MasterAccountsOptions) {
    this.#options = options;
    this.uses = new TokenUseTracker(options.records);
    this.#joins = new JoinTokenRedeemer(options.records, options.clock);
  }

  /* ---------------------------------------------------------------- authentication */

  checkToken(text: string, nowMs: number): Caller | Rejection {
    const presented = parseAccessToken(text);
    if (presented === undefined) return reject('unauthenticated', 'Malformed access token: expected mct_...');
    // A client gives up on "unknown token", so return a retryable error until the records are loaded.
    if (this.#records.isUnread) return NOT_LOADED;
    const stored = TOKEN_RECORD_TABLE.find(this.#records, presented.id);
    const isKnown = secretMatchesDigest(presented.secret, stored?.digest);
    // Reject session secrets: they are in a cookie, which browsers also send to other servers on the host.
    if (!isKnown || stored === undefined || stored.key_digest !== undefined || stored.token.join !== undefined)
      return reject('unauthenticated', 'The access token is unknown or was deleted');
    return this.#bearerOf(stored, nowMs, 'token');
  }

  checkCramResponse(answer: CramResponse, nowMs: number): Caller | Rejection {
    if (this.#records.isUnread) return NOT_LOADED;
    // A CRAM-MD5 response identifies only the user, not the token.
    const stored = TOKEN_RECORD_TABLE.all(this.#records).find(
      ({ token, cram_keys = [] }) => token.user === answer.principal && answer.matchesAnyKey(cram_keys),
    );
    return stored === undefined
      ? reject('unauthenticated', "The secret matches none of the user's tokens created with --driver")
      : this.#bearerOf(stored, nowMs, 'token');
  }

  recognize(tokenId: string, nowMs: number): Caller | Rejection {
    if (this.#records.isUnread) return NOT_LOADED;
    const stored = TOKEN_RECORD_TABLE.find(this.#records, tokenId);
    return stored === undefined
      ? reject('unauthenticated', 'The access token was deleted')
      : this.#bearerOf(stored, nowMs, 'token');
  }

  async checkPassword(name: string, password: string): Promise<Caller | Rejection> {
    const user = USER_RECORD_TABLE.find(this.#records, name);
    const isRight = await this.#passwords.verifyPassword(password, user?.password);
    if (isRejection(isRight)) return isRight;
    // The account may have changed while the password was being hashed.
    const isSame = user !== undefined && USER_RECORD_TABLE.find(this.#records, name) === user;
    return isRight && isSame
      ? this.#callerOf(user, 'session')
      : reject('unauthenticated', 'Incorrect user name or password');
  }

  checkSession(text: string, key: string, nowMs: number): Caller | Rejection {
    const presented = parseAccessToken(text);
    const stored = presented && TOKEN_RECORD_TABLE.find(this.#records, presented.id);
    const isKnown =
      secretMatchesDigest(presented?.secret ?? '', stored?.digest) && secretMatchesDigest(key, stored?.key_digest);
    if (!isKnown || stored === undefined) return reject('unauthenticated', 'Unknown session: log in again');
    return this.#bearerOf(stored, nowMs, 'session');
  }

  #bearerOf(stored: security.StoredToken, nowMs: number, proof: 'token' | 'session'): Caller | Rejection {
    const { token, account } = stored;
    const user = USER_RECORD_TABLE.find(this.#records, token.user ?? '');
    const what = proof === 'session' ? 'session' : 'access token';
    if (user === undefined || user.account !== account)
      return reject('unauthenticated', `The ${what} belongs to a deleted user`);
    this.uses.note(token.id, nowMs / 1000);
    if (isTokenExpired(token, nowMs))
      return reject('unauthenticated', `The ${what} expired ${formatTimeSinceExpiry(token, nowMs)}`);
    if (isUnconfirmed(user.user, nowMs))
      return reject(
        'unauthenticated',
        `The ${what} expired, because the single sign-on provider has not confirmed it for an hour`,
      );
    return this.#callerOf(user, proof, token);
  }

  #callerOf(user: security.StoredUser, proof: 'token' | 'session', token?: security.Token): Caller | Rejection {
    if (user.user.name === SERVICES_PRINCIPAL) return reject('unauthenticated', reservedName(SERVICES_PRINCIPAL));
    const caller = accountToCaller(this.#records, user, proof, token);
    if (caller === undefined && user.user.external !== undefined)
      return reject('unauthenticated', `${user.user.name} no longer has access to this cluster`);
    if (caller === undefined && user.user.member === true)
      return reject(
        'unauthenticated',
        `${user.user.name} is in no team: ask an administrator to add the account to one`,
      );
    return (
      caller ?? reject('unauthenticated', "This master does not support the user's access level: upgrade the master")
    );
  }

  /* ---------------------------------------------------------------- sessions */

  openSession(name: string, openedWith?: string): Promise<BrowserSessionSecrets | Rejection> {
    const id = createTokenId();
    const [secret, key] = [createSecret(), createSecret()];
    return commitRecordsWithRetry<BrowserSessionSecrets>(this.#records, () => {
      const user = USER_RECORD_TABLE.find(this.#records, name);
      if (user === undefined) return reject('unauthenticated', `User ${name} not found`);
      const presented = openedWith === undefined ? undefined : TOKEN_RECORD_TABLE.find(this.#records, openedWith);
      if (openedWith !== undefined && presented === undefined)
        return reject('unauthenticated', 'The access token was deleted');
      const endOfToken = presented?.token.expires_at ?? Number.POSITIVE_INFINITY;
      const expiresAtMs = Math.min(this.#nowMs + SESSION_MS, endOfToken * 1000);
      const token = { id, user: name, session: true, created_at: this.#now, expires_at: expiresAtMs / 1000 };
      const stored = {
        token: { ...token, ci_rule: presented?.token.ci_rule },
        account: user.account,
        digest: secret.digest,
        key_digest: key.digest,
        opened_with: openedWith,
      };
      const answer = { secret: formatAccessToken({ id, secret: secret.secret }), key: key.secret, expiresAtMs };
      const preconditions = [
        USER_RECORD_TABLE.now(this.#records, name),
        ...(openedWith === undefined ? [] : [TOKEN_RECORD_TABLE.now(this.#records, openedWith)]),
      ];
      const opened = this.#newToken(stored, preconditions, answer);
      if (isRejection(opened)) return opened;
      // Evict the user's oldest sessions once the per-user limit is reached.
      const others = this.#sessionsOf(name).sort((a, b) => (a.created_at ?? 0) - (b.created_at ?? 0));
      const evicted = others.slice(0, Math.max(0, others.length + 1 - MAX_SESSIONS_PER_USER));
      return {
        ...opened,
        changes: [...opened.changes, ...evicted.map((token) => TOKEN_RECORD_TABLE.record(token.id, undefined))],
      };
    });
  }

  async closeSession(text: string): Promise<void> {
    const presented = parseAccessToken(text);
    const stored = presented && TOKEN_RECORD_TABLE.find(this.#records, presented.id);
    if (
      presented === undefined ||
      stored?.key_digest === undefined ||
      !secretMatchesDigest(presented.secret, stored.digest)
    )
      return;
    await this.#records.change([TOKEN_RECORD_TABLE.record(presented.id, undefined)]);
  }

  useJoinToken(text: string, role: NodeRole): Promise<JoinGrant | Rejection> {
    return this.#joins.use(text, role);
  }

  /* ---------------------------------------------------------------- users */

  users(): readonly security.User[] {
    return USER_RECORD_TABLE.all(this.#records)
      .map((user) => publicUser(this.#records, user))
      .sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  /** Whether single sign-on has created the account. */
  isExternal(name = ''): boolean {
    return USER_RECORD_TABLE.find(this.#records, name)?.user.external !== undefined;
  }

  /** Returns the teams that list this name, as they will be without it. */
  teamsListing(name: string): Team[] {
    return planUnlisting(TEAM_RECORD_TABLE.all(this.#records), [name]).teams;
  }

  /** Creates or updates a user on behalf of the principal `by`. May return `invalid`, `not-found` or `conflict`. */
  async setUser(wanted: security.SetUser, by: string | undefined): Promise<security.User | Rejection> {
    const { name, create = false, password } = wanted;
    if (create && (name === SERVICES_PRINCIPAL || name === ROOT_PRINCIPAL))
      return reject('invalid', reservedName(name));
    const stored = password === undefined || password === '' ? undefined : await this.#passwords.hashPassword(password);
    if (isRejection(stored)) return stored;
    const saved = await commitRecordsWithRetry<security.StoredUser>(this.#records, () => {
      const before = USER_RECORD_TABLE.find(this.#records, name);
      if (create && before !== undefined) return reject('conflict', `User ${name} already exists`);
      if (!create && before === undefined) return reject('not-found', `User ${name} not found`);
      if (before?.user.external !== undefined) return managedExternally(`change ${name}`);
      if (before === undefined && countAccounts(this.#records) >= MAX_USERS)
        return reject('conflict', `Cannot create the user: the limit of ${MAX_USERS} users is reached`);
      const user = changeRights(before?.user ?? { name, level: 'VIEW', created_at: this.#now, created_by: by }, wanted);
      if (isRejection(user)) return user;
      const after = {
        user,
        account: before?.account ?? createTokenId(),
        password: password === undefined ? before?.password : stored,
      };
      // A password change closes all sessions, because anyone who knew the old password may be logged in.
      const sessions = password === undefined ? [] : this.#sessionsOf(name);
      // A team creates the accounts that it lists, so an entry without an account is that of a deleted one.
      const stale = create ? planUnlisting(TEAM_RECORD_TABLE.all(this.#records), [name]).changes : [];
      const changes = [USER_RECORD_TABLE.record(name, after), ...stale];
      return {
        changes: [...changes, ...sessions.map(({ id }) => TOKEN_RECORD_TABLE.record(id, undefined))],
        expected: expectUnchanged(this.#records, changes),
        answer: after,
      };
    });
    return isRejection(saved) ? saved : publicUser(this.#records, saved);
  }

  /** Deletes a user and the grants to its name. The user's tokens become invalid immediately. */
  async deleteUser(name: string): Promise<Rejection | undefined> {
    const deleted = await commitRecordsWithRetry<true>(this.#records, () => {
      const user = USER_RECORD_TABLE.find(this.#records, name);
      if (user === undefined) return reject('not-found', `User ${name} not found`);
      // The next CI account of this name serves the same team, so its grants end with that team instead.
      const changes =
        user.user.external?.issuer === CI_ISSUER
          ? [USER_RECORD_TABLE.record(name, undefined)]
          : [...planAccountDeletion(this.#records, user), ...planRemainingWork(this.#records, name, this.#nowMs)];
      return { changes, expected: expectUnchanged(this.#records, changes), answer: true };
    });
    if (isRejection(deleted)) return deleted;
    // If this fails, the remaining tokens are still invalid, and the periodic cleanup deletes them.
    await deleteOutdatedTokens(this.#records).catch(() => undefined);
    return undefined;
  }

  /* ---------------------------------------------------------------- tokens */

  /**
   * Lists the tokens of `user` (all tokens if undefined), oldest first, including expired ones that are still retained.
   */
  tokens(user?: string): readonly security.Token[] {
    return TOKEN_RECORD_TABLE.all(this.#records)
      .filter((stored) => (user === undefined || stored.token.user === user) && !isOrphanedToken(this.#records, stored))
      .map(({ token }) => token)
      .sort((a, b) => (a.created_at ?? 0) - (b.created_at ?? 0));
  }

  /** Returns the readings of the tokens in use, and of their number. */
  readLimits(): Reading[] {
    const records = this.#records;
    const byUser = groupBy(TOKEN_RECORD_TABLE.all(records), ({ token }) => token.user ?? '');
    const counts = Array.from(byUser, ([id, { length }]) => {
      const user = USER_RECORD_TABLE.find(records, id);
      return { subject: { kind: 'user', id }, roles: user && publicUser(records, user).roles, used: length };
    });
    return [...readShares(TOKEN_COUNT, counts, readTeams(records)), ...this.uses.readLimits(this.#now)];
  }

  findToken(id: string): security.Token | undefined {
    return TOKEN_RECORD_TABLE.find(this.#records, id)?.token;
  }

  /**
   * Creates an access token (if `user` is set) or a join token (if `join` is set). May return `not-found` or
   * `conflict`.
   */
  createToken(wanted: security.CreateToken, by: string | undefined): Promise<security.CreatedToken | Rejection> {
    const id = createTokenId();
    const isForDriver = wanted.driver === true;
    const { secret, digest } = createSecret({ isForDriver });
    return commitRecordsWithRetry<security.CreatedToken>(this.#records, () => {
      const { user: name, join, replaces_agent } = wanted;
      const ttl =
        wanted.ttl_seconds ?? (join === undefined ? ACCESS_TTL : JOIN_TTL[join === 'MASTER' ? 'master' : 'agent']);
      const uses = wanted.uses ?? (join === 'MASTER' || replaces_agent !== undefined ? 1 : 0);
      const token: security.Token = {
        id,
        created_at: this.#now,
        created_by: by,
        expires_at: ttl === 0 ? undefined : this.#now + ttl,
      };
      if (join !== undefined) {
        const presented = formatJoinToken({ id, secret, pin: this.#options.pin() });
        const entitled = { ...token, join, replaces_agent, uses_left: uses === 0 ? undefined : uses };
        return this.#newToken({ token: entitled, digest }, [], { secret: presented, token: entitled });
      }
      const user = USER_RECORD_TABLE.find(this.#records, name ?? '');
      if (name === undefined || user === undefined) return reject('not-found', `User ${name ?? ''} not found`);
      if (user.user.external !== undefined) return managedExternally(`create a token for ${name}`);
      if (this.#tokensOf(name).filter(({ session = false }) => !session).length >= MAX_TOKENS_PER_USER)
        return reject(
          'conflict',
          `User ${name} has reached the limit of ${MAX_TOKENS_PER_USER} tokens: delete unused tokens`,
        );
      const exceeded = by === name ? findExceededTokenShare(this.#records, user) : undefined;
      if (exceeded !== undefined)
        return reject('conflict', `Cannot create a token for ${name}: ${exceeded}. Delete unused tokens`);
      const renewal_seconds = wanted.renewable === true ? ttl : undefined;
      const owned = { ...token, user: name, renewal_seconds, driver: isForDriver || undefined };
      const presented = formatAccessToken({ id, secret });
      const stored = {
        token: owned,
        digest,
        account: user.account,
        cram_keys: isForDriver ? deriveCramHmacKeys(presented) : [],
      };
      return this.#newToken(stored, [USER_RECORD_TABLE.now(this.#records, name)], { secret: presented, token: owned });
    });
  }

  async deleteToken(id: string): Promise<Rejection | undefined> {
    const deleted = await commitRecordsWithRetry<true>(this.#records, () => {
      const stored = TOKEN_RECORD_TABLE.find(this.#records, id);
      if (stored === undefined) return reject('not-found', `Token ${id} not found`);
      const sessions = TOKEN_RECORD_TABLE.all(this.#records).filter(({ opened_with }) => opened_with === id);
      const changes = [id, ...sessions.map(({ token }) => token.id)].map((one) =>
        TOKEN_RECORD_TABLE.record(one, undefined),
      );
      return { changes, expected: [TOKEN_RECORD_TABLE.now(this.#records, id)], answer: true };
    });
    return isRejection(deleted) ? deleted : undefined;
  }

  #newToken<T>(
    stored: security.StoredToken,
    expected: readonly RecordValue[],
    answer: T,
  ): RecordTransaction<T> | Rejection {
    if (this.#records.all('token').size >= MAX_TOKENS)
      return reject('conflict', `The cluster has reached the limit of ${MAX_TOKENS} tokens: delete unused tokens`);
    const { id } = stored.token;
    return {
      changes: [TOKEN_RECORD_TABLE.record(id, stored)],
      expected: [...expected, TOKEN_RECORD_TABLE.now(this.#records, id)],
      answer,
    };
  }

  #tokensOf(user: string): security.Token[] {
    return TOKEN_RECORD_TABLE.all(this.#records).flatMap(({ token }) => (token.user === user ? [token] : []));
  }

  #sessionsOf(user: string): security.Token[] {
    return this.#tokensOf(user).filter(({ session = false }) => session);
  }

  get #records(): RecordStore {
    return this.#options.records;
  }

  get #nowMs(): number {
    return this.#options.clock.now().unixMs;
  }

  /** The current time in Unix seconds. */
  get #now(): number {
    return this.#nowMs / 1000;
  }
}

/**
 * Returns an error message if one more token would exceed the account's share, or one of its teams' shares, of the
 * cluster's token limit. The account's usage includes the tokens of all accounts with a role that its own roles cover.
 */
export function findExceededTokenShare(records: RecordStore, account: security.StoredUser): string | undefined {
  const { roles = [] } = publicUser(records, account);
  const total = records.all('token').size;
  const teams = teamsOf(readTeams(records), roles);
  const smallestShare = Math.min(shareOf(MAX_TOKENS, 0), ...teams.map((team) => teamShareOf(MAX_TOKENS, team)));
  if (roles.length === 0 || total < smallestShare) return undefined;
  const rolesByUser = new Map(
    USER_RECORD_TABLE.all(records).map((one) => [one.user.name, publicUser(records, one).roles]),
  );
  const countOf = (owner: readonly string[]) =>
    TOKEN_RECORD_TABLE.all(records).filter(({ token }) =>
      rolesByUser.get(token.user ?? '')?.some((role) => isBoundTo(owner, role)),
    ).length;
  for (const team of teams) {
    const count = countOf(rolesOfTeam(team));
    const cause = findExceededTeamShare(TOKEN_COUNT, team, count, count + 1);
    if (cause !== undefined) return cause;
  }
  const own = countOf(roles);
  return findExceededLimit(TOKEN_COUNT, { total, own }, { total: total + 1, own: own + 1 });
}

function changeRights(before: security.User, wanted: security.SetUser): security.User | Rejection {
  const { level, member, name, roles, run_as } = wanted;
  if (member === true) return asMember(before);
  const user: security.User = {
    ...before,
    level: level ?? before.level,
    member: level === undefined ? before.member : undefined,
    ingress: level === undefined ? before.ingress : wanted.ingress || undefined,
    deploy: level === undefined ? before.deploy : wanted.deploy || undefined,
    roles: roles === undefined ? before.roles : (roles.names ?? []),
    run_as: run_as === undefined ? before.run_as : (run_as.names ?? []),
  };
  // Unless the member becomes an admin, require both a level and roles: a level alone would give it rights on the whole
  // cluster.
  if (before.member === true && (level ?? roles ?? run_as) !== undefined && level !== 'ADMIN' && !(level && roles))
    return reject(
      'invalid',
      `Cannot change the rights of ${name}, which come from teams. Change the team files, or set both a level and roles`,
    );
  if (user.level === 'ADMIN' && isRestrictedUser(user))
    return reject(
      'invalid',
      `Cannot bind the admin ${name} to roles or users, because an admin can change its own account. Use level operate, or leave the account unbound`,
    );
  return user;
}

function managedExternally(operation: string): Rejection {
  return reject(
    'conflict',
    `Cannot ${operation}: its logins come from single sign-on, and its rights from teams and mesoctl sso set`,
  );
}

function reservedName(name: string): string {
  return `The name ${name} is reserved for a principal of the masters. Create the account under another name`;
}

/** The dependencies of account calls. They exist only in a secured cluster. */
export interface AccountServices {
  readonly mode: 'optional' | 'required';
  readonly accounts: MasterAccounts;
  /** The master's identity, which signs tickets. */
  readonly keys: Pick<KeyRing, 'identity'>;
}
