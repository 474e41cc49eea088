/**
 * Lets a follower open a browser session at the leader. A ticket identifies the user: the follower has already verified
 * the password or token, and forwards neither.
 */
import { messageOf } from '../../../base/error.js';
import { type Rejection, reject } from '../../../base/rejection.js';
import { readBody, sendRequest } from '../../../client/http-request.js';
import type { Address } from '../../../net/address.js';
import type { KeyRing } from '../../../net/key-ring.js';
import type { Caller } from '../../../security/caller.js';
import { issueTicket, MASTERS } from '../../../security/tickets/tickets.js';
import type { Session } from '../accounts/accounts.js';
import { LOGIN_PATH, secretOf } from './browsers.js';

const CONNECT_MS = 3_000;
const ANSWER_MS = 7_000;
const MAX_ANSWER_BYTES = 16 * 1024;

export async function openSessionAt(
  leader: Address,
  caller: Caller,
  { keys, nowMs }: { readonly keys: KeyRing; readonly nowMs: number },
): Promise<Session | Rejection> {
  try {
    const { ticket } = await issueTicket(caller, { audience: MASTERS, identity: keys.identity, nowMs });
    const answer = await sendRequest({
      address: leader,
      path: LOGIN_PATH,
      headers: { 'Content-Type': 'application/json' },
      body: JSON.stringify({ token: ticket }),
      connectTimeoutMs: CONNECT_MS,
      responseTimeoutMs: ANSWER_MS,
      access: { trust: { role: 'master', keys } },
    });
    const { headers, status } = answer;
    const text = (await readBody(answer, { maxBytes: MAX_ANSWER_BYTES, timeoutMs: ANSWER_MS })).toString('utf8');
    const secret = secretOf(headers['set-cookie']?.[0]);
    if (status !== 200 || secret === undefined) return reject('unavailable', text);
    const { key, expires_at } = JSON.parse(text) as { readonly key: string; readonly expires_at: number };
    return { secret, key, expiresAtMs: expires_at * 1000 };
  } catch (error) {
    return reject('unavailable', `The leading master does not open sessions now: ${messageOf(error)}`);
  }
}
