/** Implements `--mine` of the job commands. */
import { MesoError } from '../../../base/error.js';
import { callAccountApi } from '../../shared/sessions/account-calls.js';
import type { ServicesSession } from '../../shared/sessions/services-session.js';

/**
 * Returns a predicate that accepts only the caller's account with `--mine`, and every account without it. Throws
 * REFUSED if an anonymous caller uses the flag.
 */
export async function fetchOwnerFilter(
  { mine }: { readonly mine?: boolean },
  { cluster }: ServicesSession,
): Promise<(account: string | undefined) => boolean> {
  if (mine !== true) return () => true;
  const principal = (await callAccountApi({ type: 'WHOAMI' }, 'whoami', 'your account', cluster))?.principal;
  if (principal !== undefined) return (account) => account === principal;
  throw new MesoError('REFUSED', '--mine needs a login, because the runs of anonymous clients have no owner', {
    suggestions: ['mesoctl whoami'],
  });
}
