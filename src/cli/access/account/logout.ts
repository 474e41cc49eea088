/** Implements `logout`: revokes the token of a context and deletes its file. */

import { MesoError } from '../../../base/error.js';
import { sh } from '../../../base/text/shell-word.js';
import type { ClusterContext } from '../../../client/contexts/contexts.js';
import { parseTokenId } from '../../../views/operations/access/tokens.js';
import { type AccountSession, callAccountApi } from '../../shared/sessions/account-calls.js';
import { contextsSharingToken, removeSavedToken } from './saved-login.js';

/** Logs out of the session's context. `authorization` is the Authorization header that contains the token. */
export async function logOut(
  { context, ...session }: AccountSession,
  authorization: string | undefined,
  env: NodeJS.ProcessEnv,
): Promise<void> {
  const { console } = session;
  if (context?.tokenFile === undefined) throw notLoggedIn(context);
  const sharers = await contextsSharingToken(context, env);
  if (sharers.length > 0) {
    await removeSavedToken(context, { isShared: true }, env);
    await console.print(`Logged out of ${context.name}\n`);
    console.printMessage(`The token was not revoked, because it is also used by ${sharers.join(', ')}.`);
    return;
  }
  const id = parseTokenId(authorization?.replace(/^Bearer /, '') ?? '');
  const problem = await callAccountApi(
    { type: 'DELETE_TOKEN', delete_token: { id } },
    'tokens',
    'the logout',
    session,
  ).then(
    () => undefined,
    (error: unknown) => error,
  );
  await removeSavedToken(context, { isShared: false }, env);
  await console.print(`Logged out of ${context.name}\n`);
  // A token that the master no longer recognizes needs no revocation.
  const isGone = problem === undefined || (problem instanceof MesoError && GONE.has(problem.code));
  if (!isGone)
    console.printMessage(
      `Could not revoke the token; it stays valid until it expires. To revoke it: ${sh`mesoctl token delete ${id}`}`,
    );
}

const GONE: ReadonlySet<string> = new Set(['NOT_AUTHENTICATED', 'AUTH_EXPIRED', 'NOT_FOUND']);

function notLoggedIn(context: ClusterContext | undefined): MesoError {
  const what = context === undefined ? 'no context is selected' : `not logged in to ${context.name}`;
  return new MesoError('NOT_FOUND', `cannot log out: ${what}`, { suggestions: ['mesoctl context list'] });
}
