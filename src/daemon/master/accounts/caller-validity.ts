/** Revalidates the caller of a long-lived stream or connection against the current accounts. */
import { type Caller, isServicesCaller, rightsKey } from '../../../security/caller.js';
import type { RecordStore } from '../registry/record-store.js';
import {
  accountToCaller,
  isOrphanedToken,
  isTokenExpired,
  TOKEN_RECORD_TABLE,
  USER_RECORD_TABLE,
} from './account-records.js';
import { isUnconfirmed } from './external-rights.js';

/** Returns whether the caller's account and credential still exist, have not expired, and grant the same rights. */
export function isCallerStillValid(records: Pick<RecordStore, 'all' | 'get'>, caller: Caller, nowMs: number): boolean {
  const { credential, expiresAtMs, isRoot, level, principal, proof } = caller;
  const token = credential === undefined ? undefined : TOKEN_RECORD_TABLE.find(records, credential);
  const isRenewable = proof === 'token' && token?.token.renewal_seconds !== undefined;
  if (!isRenewable && expiresAtMs !== undefined && nowMs >= expiresAtMs) return false;
  // Root, the services process and --credentials principals have no account.
  if (level === undefined || isRoot === true || isServicesCaller(caller)) return true;
  const user = USER_RECORD_TABLE.find(records, principal ?? '');
  if (user === undefined || (credential !== undefined && (token === undefined || isOrphanedToken(records, token))))
    return false;
  // A ticket may outlive the token that it was issued for.
  if (token !== undefined && isTokenExpired(token.token, nowMs)) return false;
  const now = accountToCaller(records, user, proof, token?.token);
  return now !== undefined && !isUnconfirmed(user.user, nowMs) && rightsKey(now) === rightsKey(caller);
}
