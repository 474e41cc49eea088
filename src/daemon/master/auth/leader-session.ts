/**
 * Lets a follower open and close a browser session at the leader. A ticket identifies the user: the follower has already verified
 * the password or token, and forwards neither.
 */
import { getErrorMessage, MesoError } from '../../../base/error.js';
import { type Rejection, reject } from '../../../base/rejection.js';
import { readBody, sendRequest } from '../../../client/http-request.js';
import type { Address } from '../../../net/address.js';
import type { KeyRing } from '../../../net/key-ring.js';
import type { Caller } from '../../../security/caller.js';
import { issueTicket, MASTERS_AUDIENCE } from '../../../security/tickets/tickets.js';
import type { BrowserSessionSecrets } from '../accounts/accounts.js';
import { formatSessionSetCookie, LOGIN_PATH, parseSessionCookie } from './browser-sessions.js';

const LOGOUT_PATH = '/api/mesoctl/v1/logout';
const CONNECT_MS = 3_000;
const RESPONSE_TIMEOUT_MS = 7_000;
const MAX_RESPONSE_BYTES = 16 * 1024;

export async function openSessionAtLeader(
  leader: Address,
  caller: Caller,
  { keys, nowMs }: { readonly keys: KeyRing; readonly nowMs: number },
): Promise<BrowserSessionSecrets | Rejection> {
  try {
    const { ticket } = await issueTicket(caller, { audience: MASTERS_AUDIENCE, identity: keys.identity, nowMs });
    const { headers, status, text } = await postToLeader(leader, keys, { path: LOGIN_PATH, json: { token: ticket } });
    const secret = parseSessionCookie(headers['set-cookie']?.[0]);
    if (status !== 200 || secret === undefined) return reject('unavailable', text);
    const { key, expires_at } = JSON.parse(text) as { readonly key: string; readonly expires_at: number };
    return { secret, key, expiresAtMs: expires_at * 1000 };
  } catch (error) {
    return reject('unavailable', `Cannot open a session on the leading master: ${getErrorMessage(error)}`);
  }
}

export async function closeSessionAtLeader(leader: Address, secret: string, keys: KeyRing): Promise<void> {
  const [cookie = ''] = formatSessionSetCookie(secret, true).split(';');
  const { status, text } = await postToLeader(leader, keys, { path: LOGOUT_PATH, headers: { Cookie: cookie } });
  if (status !== 200) throw new MesoError('NO_LEADER', `Cannot close the session on the leading master: ${text}`);
}

interface LeaderRequest {
  readonly path: string;
  readonly json?: object;
  readonly headers?: Readonly<Record<string, string>>;
  readonly timeoutMs?: number;
}

export async function postToLeader(leader: Address, keys: KeyRing, request: LeaderRequest) {
  const { headers, json = {}, path, timeoutMs = RESPONSE_TIMEOUT_MS } = request;
  const response = await sendRequest({
    address: leader,
    path,
    headers: { 'Content-Type': 'application/json', ...headers },
    body: JSON.stringify(json),
    connectTimeoutMs: CONNECT_MS,
    responseTimeoutMs: timeoutMs,
    access: { trust: { role: 'master', keys } },
  });
  const body = await readBody(response, { maxBytes: MAX_RESPONSE_BYTES, timeoutMs });
  return { status: response.status, headers: response.headers, text: body.toString('utf8') };
}
