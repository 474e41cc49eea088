/** Connects a command's session to the operations on accounts, teams and receivers. */

import type { OperatorClient } from '../../../client/operator-client.js';
import { formatAddress } from '../../../net/address.js';
import { type AccessSession, sendAccountCall } from '../../../views/operations/access/account-calls.js';
import type { Call, Response } from '../../../wire/gen/mesoctl-api.js';
import type { ClusterSession } from './session.js';

export type AccountClient = Pick<OperatorClient, 'callExtension' | 'master'>;
export type AccountSession = ClusterSession<AccountClient>;

/** Returns a session whose notes go to stderr. */
export function toAccessSession({ client, console, timeoutMs }: AccountSession): AccessSession {
  return { client, timeoutMs, noMasterSuggestion: suggestAdminSocket(), note: (text) => console.printMessage(text) };
}

/** Sends `call` with `sendAccountCall`, and returns `field` of the response. */
export async function callAccountApi<Field extends keyof Response>(
  call: Call,
  field: Field,
  what: string,
  { client, timeoutMs }: Pick<AccountSession, 'client' | 'timeoutMs'>,
): Promise<NonNullable<Response[Field]> | undefined> {
  const response = await sendAccountCall(call, what, { client, timeoutMs, noMasterSuggestion: suggestAdminSocket() });
  return response[field] ?? undefined;
}

function suggestAdminSocket(): string | undefined {
  return process.env.MESOCTL_ADMIN_SOCKET
    ? undefined
    : 'on a master with a custom --work-dir DIR, replace "mesoctl" with: sudo MESOCTL_ADMIN_SOCKET=DIR/security/admin.sock mesoctl';
}

/** Returns the master address for a suggested command, or a placeholder if it is unknown. */
export function formatMasterAddress({ master }: Pick<AccountClient, 'master'>): string {
  return master === undefined ? 'HOST:PORT' : formatAddress(master);
}
