/**
 * The single sign-on route and calls (docs/reference/extension-api.md#single-sign-on). A follower relays each step to the leader
 * instead of redirecting, because a page can reach only its own origin.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { getErrorMessage } from '../../../../base/error.js';
import {
  HTTP_STATUS_OF_REJECTION,
  isRejection,
  type Rejection,
  type RejectionCode,
  reject,
} from '../../../../base/rejection.js';
import { PUBLIC_ACCESS } from '../../../../http/auth/access.js';
import { LOGIN_RETRY_AFTER_SECONDS, LoginRateLimiter } from '../../../../http/auth/login-rate-limiter.js';
import type { Exchange } from '../../../../http/exchange.js';
import type { Router } from '../../../../http/router.js';
import { getVerifiedPeerNode } from '../../../../net/peer.js';
import type { Caller } from '../../../../security/caller.js';
import type * as api from '../../../../wire/gen/mesoctl-api.js';
import { tryParseJson } from '../../../../wire/json/json.js';
import { decodeUtf8Body } from '../../../../wire/message-body.js';
import { SSO_PATH, type SsoInfo, type SsoRequest } from '../../../../wire/sso-protocol.js';
import { parseSsoRequest } from '../../../../wire/validation/sso-call.js';
import { findProvider } from '../../accounts/external-rights.js';
import { postToLeader } from '../../auth/leader-session.js';
import { describeOlderMaster, TEAMS_FEATURE_LEVEL } from '../../registry/registry-codec.js';
import { proposalErrorToRejection } from '../../registry/registry-result.js';
import type { SsoLogin, SsoResult } from '../../sso/single-sign-on.js';
import type { MasterHandlerContext } from '../handler-context.js';
import { sendSecret, sendSession } from './sign-in.js';

const MAX_BODY_BYTES = 32 * 1024;
/** The rate limit per sign-in step and client address. It is high enough for ten users polling from one address. */
const MAX_REQUESTS_PER_MINUTE = 120;
/** The timeout for relaying a step to the leader, which may need three requests to the provider. */
const RELAY_TIMEOUT_MS = 40_000;
const REPLICATION = { attempts: 200, pauseMs: 25 };

const NOT_SECURED = reject('conflict', 'This cluster is not secured and has no single sign-on');
const TOO_MANY = reject('too-many', `Too many sign-in requests: retry in ${LOGIN_RETRY_AFTER_SECONDS} seconds`);

export function addSsoRoute(router: Router, context: MasterHandlerContext): void {
  const limiter = new LoginRateLimiter(MAX_REQUESTS_PER_MINUTE);
  router.add(SSO_PATH, {
    methods: ['GET', 'POST'],
    access: PUBLIC_ACCESS,
    async handle(exchange) {
      if (exchange.request.method === 'POST') return handleStep(context, exchange, limiter);
      const { issuer, redirects = [] } = findProvider(context.registry.records) ?? {};
      sendSecret(exchange, { issuer, redirects, ci_audience: await ciAudience(context) } satisfies SsoInfo);
    },
  });
}

export function isSsoCall({ type }: api.Call): boolean {
  return type === 'GET_SSO' || type === 'SET_SSO' || type === 'DELETE_SSO';
}

export async function handleSsoCall(
  context: MasterHandlerContext,
  { expected, set_sso, type }: api.Call,
  caller: Caller,
): Promise<api.Response | Rejection> {
  const { registry, sso } = context;
  if (sso === undefined) return NOT_SECURED;
  // Check the level here, because under `--security optional` the route's authorization admits anonymous callers.
  if (caller.level !== 'admin')
    return reject('forbidden', 'Managing single sign-on requires an account of level admin');
  const change = async () => {
    if (type === 'DELETE_SSO') return sso.delete();
    if (type !== 'SET_SSO' || set_sso === undefined) return undefined;
    if (findProvider(registry.records) !== undefined) return sso.set(set_sso, expected);
    const older = describeOlderMaster(await registry.members(), TEAMS_FEATURE_LEVEL, 'single sign-on');
    return older === undefined ? sso.set(set_sso, expected) : reject('conflict', `Cannot set the provider: ${older}`);
  };
  const failure = await change().catch(proposalErrorToRejection);
  if (failure !== undefined) return failure;
  const provider = findProvider(registry.records);
  return { type, sso: { provider, ci_audience: await ciAudience(context), refresh_error: sso.refresher.error } };
}

async function ciAudience({ registry }: MasterHandlerContext): Promise<string> {
  return `mesoctl:${(await registry.members()).clusterId}`;
}

async function handleStep(context: MasterHandlerContext, exchange: Exchange, limiter: LoginRateLimiter): Promise<void> {
  const body = await exchange.readBody(MAX_BODY_BYTES);
  const text = isRejection(body) ? body : decodeUtf8Body(body);
  const request = isRejection(text) ? text : parseSsoRequest(tryParseJson(text));
  if (isRejection(request)) return exchange.reject(request);
  // Skip rate limiting and auditing for a request relayed by a follower, because the follower does both.
  if (getVerifiedPeerNode(exchange.request.socket)?.role === 'master')
    return respond(exchange, await runHere(context, request));
  const isAllowed = () => limiter.tryAttempt(request.step, exchange.remoteIp, context.clock.now().unixMs);
  // For CI logins, rate-limit only failures, because the CI jobs of several teams can share an address.
  const isCi = request.step === 'ci';
  let result = isCi || isAllowed() ? await runAtLeader(context, request) : TOO_MANY;
  if (isCi && isRejection(result) && !isAllowed()) result = TOO_MANY;
  const line = {
    event: 'login',
    action: isCi ? 'ci' : 'sso',
    object: isCi ? request.team.slice(0, 200) : undefined,
  } as const;
  const details = isRejection(result)
    ? { reason: result.message }
    : 'token' in result
      ? { repository: result.repository, run: result.run }
      : undefined;
  exchange.setAuditLine(() => details && { ...line, ...details });
  return 'token' in result ? sendLogin(context, exchange, result) : respond(exchange, result);
}

function respond(exchange: Exchange, result: SsoResult): void {
  if (!isRejection(result)) sendSecret(exchange, result);
  else exchange.reject(result, result.code === 'too-many' ? { 'Retry-After': `${LOGIN_RETRY_AFTER_SECONDS}` } : {});
}

async function runHere(context: MasterHandlerContext, request: SsoRequest): Promise<SsoResult> {
  if (context.sso === undefined) return NOT_SECURED;
  if (context.leader().kind !== 'leading')
    return reject('unavailable', 'Cannot sign in: no leader is elected. Try again');
  return context.sso.handle(request, await ciAudience(context)).catch(proposalErrorToRejection);
}

async function runAtLeader(context: MasterHandlerContext, request: SsoRequest): Promise<SsoResult> {
  await context.waitForLeader();
  const state = context.leader();
  if (state.kind !== 'following' || context.nodes === undefined) return runHere(context, request);
  const leader = { host: state.leader.hostname, port: state.leader.port };
  try {
    const relayed = { path: SSO_PATH, json: request, timeoutMs: RELAY_TIMEOUT_MS };
    const { status, text } = await postToLeader(leader, context.nodes.keys.ring, relayed);
    if (status === 200) return JSON.parse(text) as SsoResult;
    const [code = 'unavailable'] = Object.entries(HTTP_STATUS_OF_REJECTION).find(([, one]) => one === status) ?? [];
    return reject(code as RejectionCode, text);
  } catch (error) {
    return reject('unavailable', `Cannot sign in at the leading master: ${getErrorMessage(error)}`);
  }
}

/**
 * Sends the login response once the new token has replicated to this master, because the client's next request also
 * comes here. Responds with an error if the wait times out.
 */
async function sendLogin(context: MasterHandlerContext, exchange: Exchange, { key, token }: SsoLogin): Promise<void> {
  const accounts = context.accountServices?.accounts;
  const check = (nowMs = context.clock.now().unixMs) =>
    (key === undefined ? accounts?.checkToken(token, nowMs) : accounts?.checkSession(token, key, nowMs)) ?? NOT_SECURED;
  for (let attempt = 0; attempt < REPLICATION.attempts && isRejection(check()); attempt++)
    await sleep(REPLICATION.pauseMs);
  const caller = check();
  if (isRejection(caller))
    return exchange.reject(
      reject('unavailable', 'Cannot sign in: this master lags behind the leader. Use another master'),
    );
  exchange.caller = caller;
  if (key === undefined) sendSecret(exchange, { token });
  else sendSession(exchange, { secret: token, key, expiresAtMs: caller.expiresAtMs ?? 0 });
}
