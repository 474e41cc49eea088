/** Sends API calls about users, tokens and nodes, and turns their rejections into errors that the user can act on. */

import { isUnknownCall, LOGIN_REQUIRED_CODES, MesoError } from '../../../base/error.js';
import type { OperatorClient } from '../../../client/operator-client.js';
import { formatAddress } from '../../../net/address.js';
import type { Call, Response } from '../../../wire/gen/mesoctl-api.js';
import type { CreatedToken, CreateToken } from '../../../wire/gen/mesoctl-security.js';
import { type ClusterSession, withinTimeout } from './session.js';

export type AccountClient = Pick<OperatorClient, 'callExtension' | 'master'>;
export type AccountSession = ClusterSession<AccountClient>;

/**
 * Sends `call` and returns `field` of the response. Rejects with REFUSED if the cluster is unsecured or its release has
 * no accounts. `what` names the response in timeout errors, such as "the list of users".
 */
export async function callAccountApi<Field extends keyof Response>(
  call: Call,
  field: Field,
  what: string,
  session: Pick<AccountSession, 'client' | 'timeoutMs'>,
): Promise<NonNullable<Response[Field]> | undefined> {
  return (await sendAccountCall(call, what, session))[field] ?? undefined;
}

/** Like `callAccountApi`, but returns the whole response. */
export async function sendAccountCall(
  call: Call,
  what: string,
  { client, timeoutMs }: Pick<AccountSession, 'client' | 'timeoutMs'>,
): Promise<Response> {
  try {
    return await withinTimeout(timeoutMs, what, (signal) => client.callExtension(call, { signal }));
  } catch (error) {
    throw explain(error, call);
  }
}

/** Names the teams that no longer list the account that `subject` describes. */
export function printLeftTeams(
  subject: string,
  teams: Response['teams'],
  { console }: Pick<AccountSession, 'console'>,
): void {
  for (const { name } of teams ?? [])
    console.printMessage(
      `Removed ${subject} from team ${name}. Remove it from that team's file too, or "team apply" adds it again.`,
    );
}

const FEATURES = [
  [/TEAM/, 'teams'],
  [/_SSO$/, 'single sign-on'],
  [/HISTORY/, 'the history'],
  [/RECEIVER|DESTINATION/, 'notifications'],
] as const;

function explain(error: unknown, { type }: Call): unknown {
  if (!(error instanceof MesoError)) return error;
  const { details } = error;
  if (error.code === 'NO_MASTER' && !process.env.MESOCTL_ADMIN_SOCKET) {
    const suggestions = [
      ...error.suggestions,
      'on a master with a custom --work-dir DIR, replace "mesoctl" with: sudo MESOCTL_ADMIN_SOCKET=DIR/security/admin.sock mesoctl',
    ];
    return new MesoError(error.code, error.message, { cause: error, details, suggestions });
  }
  const reason = typeof details.reason === 'string' ? details.reason : undefined;
  if (isUnknownCall(error))
    return new MesoError(
      'REFUSED',
      `the masters are too old to support ${FEATURES.find(([calls]) => calls.test(type))?.[1] ?? 'accounts'}: ${reason}`,
      {
        cause: error,
        details,
      },
    );
  // An authentication error already says where to log in, which the master's reason does not.
  if (reason === undefined || LOGIN_REQUIRED_CODES.has(error.code)) return error;
  // Use the master's message, because it says how to fix the problem.
  return new MesoError(error.code, reason, { cause: error, details, suggestions: error.suggestions });
}

export async function requestNewToken(create_token: CreateToken, session: AccountSession): Promise<CreatedToken> {
  const created = await callAccountApi({ type: 'CREATE_TOKEN', create_token }, 'created_token', 'the token', session);
  if (create_token.renewable === true && created?.token.renewal_seconds === undefined)
    session.console.printMessage(
      'Warning: the leader is too old for --renewable, so this token will expire. Replace it after the upgrade.',
    );
  if (created !== undefined) return created;
  throw new MesoError('PROTOCOL', 'the CREATE_TOKEN response contains no token');
}

/** Returns the master address for a suggested command, or a placeholder if it is unknown. */
export function formatMasterAddress({ master }: Pick<AccountClient, 'master'>): string {
  return master === undefined ? 'HOST:PORT' : formatAddress(master);
}
