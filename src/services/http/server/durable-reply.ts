/**
 * Runs a route so that its reply remains valid after a failover. Invariants: a reply is sent only after all state that
 * the route could have read is durable. A change that may have been stored gets a 504, never a rejection. For a request
 * with an idempotency key, the reply is stored atomically with the change and replayed on a retry.
 */

import { createHash } from 'node:crypto';
import { isRejection } from '../../../base/rejection.js';
import { joinParts } from '../../../http/body-parts.js';
import type { Exchange } from '../../../http/exchange.js';
import { IDEMPOTENCY_KEY_HEADER, IDEMPOTENCY_STATUS_HEADER, MAX_IDEMPOTENCY_KEY_CHARS } from '../../api/headers.js';
import type { ActiveScheduler, OnAccepted } from '../../shell/services.js';
import type { IdempotencyReceipt } from '../../store/receipts.js';
import { runWithArchive } from '../archive-wait.js';
import type { Reply } from '../reply.js';
import { ErrorReply, isErrorReply } from '../reply.js';

export interface DurableRequest {
  readonly exchange: Exchange;
  readonly method: string;
  readonly services: ActiveScheduler;
  /** Callback that this module sets and the route submits with its change. */
  onAccepted: OnAccepted | undefined;
  /** Reads the request body. Must be repeatable, because the route reads it again. */
  readBody(): ReturnType<Exchange['readBody']>;
}

/** A route handler. Returns undefined if it has sent its own response, such as a stream. */
type Route = () => Reply | Promise<Reply | undefined> | undefined;
type RequestIdentity = Pick<IdempotencyReceipt, 'fingerprint' | 'key' | 'owner'>;

const BAD_KEY = new ErrorReply(
  400,
  `The ${IDEMPOTENCY_KEY_HEADER} header must have 1 to ${MAX_IDEMPOTENCY_KEY_CHARS} characters`,
);
const REUSED_KEY = new ErrorReply(
  422,
  `This ${IDEMPOTENCY_KEY_HEADER} was already used for a different request. Use a new key for each change`,
);
const NOT_APPLIED = new ErrorReply(
  503,
  'The scheduler lost contact with the masters. This request changed nothing; try again',
  {},
  { 'Retry-After': '1' },
);
const OUTCOME_UNKNOWN = new ErrorReply(
  504,
  `The scheduler lost contact with the masters while it stored this change, so the change may or may not take effect. Check the current state, or repeat the request if it had an ${IDEMPOTENCY_KEY_HEADER}`,
);

/** In-flight requests with an idempotency key, per scheduling term. */
const inFlight = new WeakMap<ActiveScheduler, Map<string, Promise<unknown>>>();

export async function runRouteDurably(request: DurableRequest, route: Route): Promise<Reply | undefined> {
  const key = request.exchange.header(IDEMPOTENCY_KEY_HEADER.toLowerCase());
  if (key === undefined) return run(request, route);
  const reply = await (request.method === 'GET' ? run(request, route) : runOnce(request, route, key));
  if (reply === undefined) return undefined;
  const headers = { [IDEMPOTENCY_STATUS_HEADER]: 'supported', ...reply.headers };
  // An error must remain an `ErrorReply` instance, so that the native API can convert it to its own format.
  return isErrorReply(reply)
    ? new ErrorReply(reply.status, reply.message, reply.more, headers, reply.cause)
    : { ...reply, headers };
}

async function runOnce(request: DurableRequest, route: Route, givenKey: string): Promise<Reply | undefined> {
  if (givenKey === '' || givenKey.length > MAX_IDEMPOTENCY_KEY_CHARS) return BAD_KEY;
  const { exchange, method, services } = request;
  const body = await request.readBody();
  // Ignore body read errors here. The route reports them if it needs the body.
  const fingerprint = digest([method, exchange.originalTarget], isRejection(body) ? undefined : body);
  const key = digest([exchange.caller.principal ?? '', givenKey]);
  const running = inFlight.get(services) ?? new Map<string, Promise<unknown>>();
  inFlight.set(services, running);
  while (running.has(key)) await running.get(key);
  const receipt = services.findReceipt(key);
  if (receipt !== undefined) return receipt.fingerprint === fingerprint ? replay(services, receipt) : REUSED_KEY;
  const { roles } = exchange.caller;
  const reply = run(request, route, { fingerprint, key, owner: roles && digest(roles.toSorted()) });
  const release = () => running.delete(key);
  running.set(key, reply.then(release, release));
  return reply;
}

async function run(request: DurableRequest, route: Route, identity?: RequestIdentity): Promise<Reply | undefined> {
  let isAccepted = false;
  request.onAccepted = () => {
    isAccepted = true;
    return (
      identity &&
      routed.then(
        (reply) => reply && receiptOf(identity, reply),
        // The change was applied although the route failed. Store a receipt so that a retry does not reapply it.
        () => receiptOf(identity, { status: 500 }),
      )
    );
  };
  const routed = Promise.resolve().then(() => runWithArchive(request.services, route));
  const reply = await routed;
  if (reply === undefined || (await request.services.whenDurable())) return reply;
  return isAccepted ? OUTCOME_UNKNOWN : NOT_APPLIED;
}

async function replay(
  services: ActiveScheduler,
  { body, contentType, headers, status }: IdempotencyReceipt,
): Promise<Reply> {
  if (!(await services.whenDurable())) return OUTCOME_UNKNOWN;
  return { status, body, contentType, headers: { ...headers, [IDEMPOTENCY_STATUS_HEADER]: 'replayed' } };
}

function receiptOf(identity: RequestIdentity, { body, contentType, headers, status }: Reply): IdempotencyReceipt {
  const text = typeof body === 'object' ? joinParts(body).toString('utf8') : body;
  return { ...identity, status, headers, contentType, body: text };
}

function digest(texts: readonly string[], bytes: Uint8Array = new Uint8Array()): string {
  return createHash('sha256').update(JSON.stringify(texts)).update(bytes).digest('base64url');
}
