/** Plans the record changes that sign people and CI jobs in and out. */
import { isRejection, type Rejection, reject } from '../../../base/rejection.js';
import { createSecret, createTokenId, formatAccessToken, hashSecret } from '../../../security/tokens/tokens.js';
import type { ExternalIdentity, StoredUser } from '../../../wire/gen/mesoctl-security.js';
import { USER_NAME } from '../../../wire/validation/security-call.js';
import {
  accountToCaller,
  CI_LOGIN_RECORDS,
  countAccounts,
  TOKEN_RECORD_TABLE,
  USER_RECORD_TABLE,
} from '../accounts/account-records.js';
import type { RecordTransaction } from '../accounts/change-records.js';
import { CI_ISSUER, ciRuleDigest, isUnconfirmed } from '../accounts/external-rights.js';
import { findExceededTokenShare, MAX_TOKENS, MAX_USERS } from '../accounts/master-accounts.js';
import type { RecordStore, RecordValue } from '../registry/record-store.js';
import type { Seal } from '../secrets/sealed-values.js';
import { SEALED_RECORDS } from '../secrets/secret-records.js';
import type { CiJob } from './ci-tokens.js';
import type { Person } from './oidc-client.js';

/**
 * The lifetime and maximum number of a person's tokens. A login beyond `maxCount` evicts the account's oldest token.
 */
const PERSON_TOKENS = { ttlSeconds: 12 * 3_600, maxCount: 50 };
const CI_TOKENS = { ttlSeconds: 30 * 60, maxCount: 200 };
const MAX_CI_LOGINS_PER_TEAM = 5_000;
/**
 * The limit on account records, including those of signed-out users. These records are never evicted, because another
 * user could then take the name and inherit its permissions.
 */
const MAX_USER_RECORDS = 50_000;
const MAX_LISTED_GROUPS = 20;

export const REFRESH_TOKEN_PREFIX = 'sso/refresh/';

export interface IssuedLogin {
  readonly token: string;
  /** The key of a browser session, whose cookie is `token`. Undefined for other logins. */
  readonly key?: string | undefined;
}

interface PersonLogin {
  readonly issuer: string;
  readonly person: Person;
  readonly refreshToken: string | undefined;
  readonly isBrowser: boolean;
}

export function refreshTokenName({ account }: StoredUser): string {
  return REFRESH_TOKEN_PREFIX + account;
}

export function withIdentity(stored: StoredUser, changes: Partial<ExternalIdentity>): StoredUser {
  const { external } = stored.user;
  return { ...stored, user: { ...stored.user, external: external && { ...external, ...changes } } };
}

export function planPersonLogin(
  records: RecordStore,
  { isBrowser, issuer, person, refreshToken }: PersonLogin,
  { nowMs, seal }: { readonly nowMs: number; readonly seal: Seal },
): RecordTransaction<IssuedLogin> | Rejection {
  const { groups, names, subject } = person;
  const before = findOrCreate(
    records,
    { issuer, subject },
    [...names, 'user'].map((name) => `sso/${name}`),
    nowMs,
  );
  if (isRejection(before)) return before;
  const after = withIdentity(before, { groups: [...groups], confirmed_at: nowMs / 1000 });
  if (accountToCaller(records, after, 'token') === undefined)
    return reject(
      'forbidden',
      person.areGroupsOmitted
        ? `${after.user.name} has no access to this cluster: the provider sent no groups, because there are too many. Ask its admin to send only the groups that are assigned to this application`
        : `${after.user.name} has no access to this cluster (groups: ${groups.slice(0, MAX_LISTED_GROUPS).join(', ') || 'none'}). Ask an admin to add you to a team`,
    );
  // If the provider's confirmation of the account has lapsed, keep only the new token. Otherwise this login would make
  // the old tokens valid again.
  const maxCount = isUnconfirmed(before.user, nowMs) ? 1 : maxLoginsOf(records, after);
  const login = planToken(records, after, { ...PERSON_TOKENS, maxCount, isBrowser, nowMs });
  if (isRejection(login) || refreshToken === undefined) return login;
  return { ...login, changes: [...login.changes, seal(refreshTokenName(after), refreshToken)] };
}

/**
 * Returns how many tokens a person may have after a login. If their share of the token limit is full, the login
 * replaces their oldest token, so that they are not locked out.
 */
function maxLoginsOf(records: RecordStore, person: StoredUser): number {
  if (findExceededTokenShare(records, person) === undefined) return PERSON_TOKENS.maxCount;
  return Math.max(1, TOKEN_RECORD_TABLE.all(records).filter(({ account }) => account === person.account).length);
}

export function planCiLogin(
  records: RecordStore,
  team: string,
  job: CiJob,
  nowMs: number,
): RecordTransaction<IssuedLogin> | Rejection {
  const used = CI_LOGIN_RECORDS.now(records, hexDigest(job.id));
  if (used.value !== undefined)
    return reject(
      'unauthenticated',
      'Cannot accept the identity token: it was already used. Request one for each login',
    );
  if (CI_LOGIN_RECORDS.all(records).filter((login) => login.team === team).length >= MAX_CI_LOGINS_PER_TEAM)
    return reject(
      'too-many',
      `Team ${team} has exchanged ${MAX_CI_LOGINS_PER_TEAM} identity tokens: wait until some expire`,
    );
  const account = findOrCreate(records, { issuer: CI_ISSUER, subject: team }, [`ci/${team}`, 'ci/team'], nowMs);
  if (isRejection(account)) return account;
  const exceeded = findExceededTokenShare(records, account);
  if (exceeded !== undefined) return reject('conflict', `Cannot log in: ${exceeded}. Delete unused tokens`);
  const login = planToken(records, account, { ...CI_TOKENS, ciRule: ciRuleDigest(job.rule), nowMs });
  if (isRejection(login)) return login;
  const use = CI_LOGIN_RECORDS.record(used.id, { team, expires_at: job.expiresAt });
  return { ...login, changes: [...login.changes, use], expected: [...login.expected, used] };
}

/** Deletes a person's tokens and refresh token. The account stays, and reserves its name. */
export function planSignOut(records: RecordStore, stored: StoredUser): RecordValue[] {
  return [
    USER_RECORD_TABLE.record(stored.user.name, withIdentity(stored, { confirmed_at: undefined })),
    SEALED_RECORDS.record(refreshTokenName(stored), undefined),
    ...deleteOldestTokens(records, stored, 0),
  ];
}

/** Returns the identity's account, or builds one with the first valid name, adding a suffix if that name is taken. */
function findOrCreate(
  records: RecordStore,
  external: ExternalIdentity,
  names: readonly string[],
  nowMs: number,
): StoredUser | Rejection {
  const { issuer, subject } = external;
  const users = USER_RECORD_TABLE.all(records);
  const found = users.find(({ user }) => user.external?.issuer === issuer && user.external.subject === subject);
  if (found !== undefined) return found;
  if (issuer !== CI_ISSUER && users.length >= MAX_USER_RECORDS)
    return reject(
      'conflict',
      `Cannot create the account: ${MAX_USER_RECORDS} are stored. Ask an admin to delete unused ones`,
    );
  if (countAccounts(records) >= MAX_USERS)
    return reject('conflict', `Cannot create the account: the limit of ${MAX_USERS} users is reached`);
  const suffix = `-${hexDigest(`${issuer} ${subject}`).slice(0, 8)}`;
  const name = names
    .flatMap((one) => [one, one + suffix])
    .find((one) => USER_NAME.test(one) && records.get('user', one) === undefined);
  if (name === undefined) return reject('conflict', `Cannot create the account: the name ${names[0]} is taken`);
  // Store UNKNOWN_LEVEL, because the real level is derived on each request. A master that cannot derive the level sees
  // UNKNOWN_LEVEL and rejects the account.
  return { account: createTokenId(), user: { name, level: 'UNKNOWN_LEVEL', created_at: nowMs / 1000, external } };
}

function planToken(
  records: RecordStore,
  owner: StoredUser,
  options: typeof CI_TOKENS & { readonly nowMs: number; readonly isBrowser?: boolean; readonly ciRule?: string },
): RecordTransaction<IssuedLogin> | Rejection {
  const evicted = deleteOldestTokens(records, owner, options.maxCount - 1);
  if (records.all('token').size - evicted.length >= MAX_TOKENS)
    return reject('conflict', `The cluster has reached the limit of ${MAX_TOKENS} tokens: delete unused tokens`);
  const [id, { digest, secret }, now] = [createTokenId(), createSecret(), options.nowMs / 1000];
  const key = options.isBrowser ? createSecret() : undefined;
  const { name } = owner.user;
  const expires_at = now + options.ttlSeconds;
  const token = { id, user: name, session: options.isBrowser, created_at: now, expires_at, ci_rule: options.ciRule };
  const stored = { token, digest, account: owner.account, key_digest: key?.digest };
  return {
    changes: [USER_RECORD_TABLE.record(name, owner), TOKEN_RECORD_TABLE.record(id, stored), ...evicted],
    expected: [USER_RECORD_TABLE.now(records, name), TOKEN_RECORD_TABLE.now(records, id)],
    answer: { token: formatAccessToken({ id, secret }), key: key?.secret },
  };
}

function deleteOldestTokens(records: RecordStore, { account }: StoredUser, keep: number): RecordValue[] {
  return TOKEN_RECORD_TABLE.all(records)
    .filter((stored) => stored.account === account)
    .sort((a, b) => (b.token.created_at ?? 0) - (a.token.created_at ?? 0))
    .slice(keep)
    .map(({ token }) => TOKEN_RECORD_TABLE.record(token.id, undefined));
}

function hexDigest(text: string): string {
  return Buffer.from(hashSecret(text)).toString('hex');
}
