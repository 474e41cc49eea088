/** Gets an access token for `login --sso`, with the device flow of RFC 8628, and for `login --ci`. */
import { setTimeout as sleep } from 'node:timers/promises';
import { getErrorMessage, isTransient, MesoError } from '../../../base/error.js';
import { retry } from '../../../base/system/retry.js';
import { readBody } from '../../../client/http-request.js';
import type { LeaderRoute } from '../../../client/leader-route.js';
import { bufferedResponseToError } from '../../../client/response-error.js';
import { fetchUrl } from '../../../net/outbound.js';
import { replaceControlChars } from '../../../views/text/width.js';
import {
  type DeviceFlowStart,
  type DevicePending,
  SSO_PATH,
  type SsoInfo,
  type SsoRequest,
} from '../../../wire/sso-protocol.js';
import type { Console } from '../../shared/output/console.js';

const MAX_BYTES = 64 * 1024;
const SLOW_DOWN_SECONDS = 5;
const RETRY_MS = 2_000;

interface Masters {
  readonly route: LeaderRoute;
  readonly timeoutMs: number;
}

export async function requestTokenWithDeviceFlow(masters: Masters, console: Console): Promise<string> {
  await send(masters);
  const started = await retryUntilTimeout(masters, () => send<DeviceFlowStart>(masters, { step: 'device' }));
  const [url, code] = [started.url, started.user_code].map((text) => replaceControlChars(text));
  console.writeStderr(`To log in, open ${url}\nand confirm the code ${code}\n`);
  const deadlineMs = performance.now() + started.expires_in * 1000;
  let seconds = Math.max(1, started.interval);
  while (performance.now() < deadlineMs) {
    await sleep(seconds * 1000);
    const poll = { step: 'poll', device_code: started.device_code } as const;
    const result = await send<DevicePending | { token: string }>(masters, poll).catch((error: unknown) => {
      if (!isTransient(error, 'login')) throw error;
      console.printMessage(`${error.message}; retrying`);
      return { pending: 'slow_down' };
    });
    if ('token' in result) return result.token;
    if (result.pending === 'slow_down') seconds += SLOW_DOWN_SECONDS;
  }
  throw new MesoError('NOT_AUTHENTICATED', 'the code expired before it was confirmed. Log in again');
}

export async function requestTokenForCi(masters: Masters, team: string, env: NodeJS.ProcessEnv): Promise<string> {
  const { ci_audience: audience } = await send<SsoInfo>(masters);
  return retryUntilTimeout(masters, async () => {
    const id_token = env.MESOCTL_ID_TOKEN?.trim() || (await requestGitHubToken(audience, env, masters.timeoutMs));
    return (await send<{ token: string }>(masters, { step: 'ci', team, id_token })).token;
  });
}

function retryUntilTimeout<T>({ timeoutMs }: Masters, attempt: () => Promise<T>): Promise<T> {
  const deadlineMs = performance.now() + timeoutMs;
  const shouldRetry = (error: unknown) => isTransient(error, 'login') && performance.now() + RETRY_MS <= deadlineMs;
  return retry(attempt, { delay: RETRY_MS, shouldRetry });
}

async function requestGitHubToken(audience: string, env: NodeJS.ProcessEnv, timeoutMs: number): Promise<string> {
  const { ACTIONS_ID_TOKEN_REQUEST_TOKEN: bearer, ACTIONS_ID_TOKEN_REQUEST_URL: base } = env;
  if (!base || !bearer)
    throw new MesoError('BAD_INPUT', 'cannot log in with --ci: this job has no identity token', {
      suggestions: [
        'on GitHub, add to the job: permissions: {id-token: write}',
        `on GitLab, add to the job: id_tokens: {MESOCTL_ID_TOKEN: {aud: "${audience}"}}`,
      ],
    });
  let isUnavailable = false;
  try {
    const url = new URL(base);
    url.searchParams.set('audience', audience);
    const response = await fetchUrl(url.href, {
      headers: { Authorization: `Bearer ${bearer}`, Accept: 'application/json' },
      signal: AbortSignal.timeout(timeoutMs),
    });
    isUnavailable = response.status === 429 || response.status >= 500;
    const { value } = (response.ok ? await response.json() : {}) as { readonly value?: unknown };
    if (typeof value === 'string') return value;
    throw new Error(`the response has status ${response.status} and no token`);
  } catch (cause) {
    const code = isUnavailable ? 'OVERLOADED' : 'NOT_AUTHENTICATED';
    throw new MesoError(code, `cannot get an identity token from GitHub: ${getErrorMessage(cause)}`, { cause });
  }
}

/**
 * Sends one login step to the masters. Without `request`, fetches the `SsoInfo`, which fails on a master that is too
 * old for single sign-on.
 */
async function send<T>({ route, timeoutMs }: Masters, request?: SsoRequest): Promise<T> {
  const what = 'the login';
  const response = await route.send({
    what,
    path: SSO_PATH,
    headers: { 'Content-Type': 'application/json' },
    body: request && JSON.stringify(request),
    responseTimeoutMs: timeoutMs,
    isRepeatable: request === undefined,
    takesUnavailable: request !== undefined,
  });
  const { address, status } = response;
  const text = (await readBody(response, { maxBytes: MAX_BYTES, timeoutMs })).toString('utf8');
  if (status === 200) return JSON.parse(text) as T;
  // A master without single sign-on routes this path to its extension API, which responds with 401 or 405.
  if (request === undefined && (status === 401 || status === 405))
    throw new MesoError('REFUSED', 'cannot log in: the masters are too old to support single sign-on. Upgrade them');
  if (status === 401) throw new MesoError('NOT_AUTHENTICATED', replaceControlChars(text), { details: { status } });
  throw bufferedResponseToError({ address, status, text: replaceControlChars(text) }, what);
}
