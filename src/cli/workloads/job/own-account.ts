/** Implements `--mine` and `--account` of the job commands. */
import { MesoError } from '../../../base/error.js';
import { callAccountApi } from '../../shared/sessions/account-calls.js';
import type { ServicesSession } from '../../shared/sessions/services-session.js';

export interface OwnerFlags {
  readonly mine?: boolean;
  readonly account?: string | undefined;
}

export type OwnerFilter = (account: string | undefined) => boolean;

/**
 * Returns a predicate that accepts only the account that the flags select, or every account without them. Throws
 * REFUSED if an anonymous caller uses `--mine`.
 */
export async function fetchOwnerFilter(
  { account: name, mine }: OwnerFlags,
  { cluster }: ServicesSession,
): Promise<OwnerFilter> {
  if (name !== undefined) return (account) => account === name;
  if (mine !== true) return () => true;
  const principal = (await callAccountApi({ type: 'WHOAMI' }, 'whoami', 'your account', cluster))?.principal;
  if (principal !== undefined) return (account) => account === principal;
  throw new MesoError('REFUSED', '--mine needs a login, because the runs of anonymous clients have no owner', {
    suggestions: ['mesoctl whoami'],
  });
}
