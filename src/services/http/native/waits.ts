/**
 * Limits the long polls of a scheduler term. Invariant: a wait ends at its deadline, when its client disconnects or
 * loses its permissions, and when the term ends.
 */
import { MesoError } from '../../../base/error.js';
import { countLimit, findExceededLimit } from '../../../security/rules/shares.js';
import type { ActiveScheduler } from '../../shell/services.js';
import type { ApiRequest } from '../api-request.js';
import type { ServerContext } from './route.js';

const WAIT_LIMIT = countLimit(1_000, 'waiting requests');

/** The number of waiting requests, in total and by owner. An owner is the set of roles that the caller is bound to. */
interface WaitCounts {
  total: number;
  readonly byOwner: Map<string, number>;
}

const countsOfTerm = new WeakMap<ActiveScheduler, WaitCounts>();

export function countWaits(services: ActiveScheduler): number {
  return countsOfTerm.get(services)?.total ?? 0;
}

/**
 * Runs `wait`, which must resolve once its signal aborts. Rejects with OVERLOADED if too many requests wait, and with
 * NO_LEADER if the client has to repeat the request.
 */
export async function longPoll<Result>(
  { exchange, permissions, services }: ApiRequest,
  { server, waitMs }: { readonly server: ServerContext; readonly waitMs: number },
  wait: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const release = takeSlot(services, permissions.caller.roles?.toSorted().join(' '));
  const over = new AbortController();
  const end = () => over.abort();
  const timer = setTimeout(end, waitMs);
  let isRevoked = false;
  const revocable = {
    isClosed: false,
    destroy() {
      isRevoked = true;
      end();
    },
  };
  server.revocation.watch(exchange, revocable);
  exchange.onAbandoned(end);
  services.termEnded.addEventListener('abort', end);
  if (exchange.isClosed || services.termEnded.aborted) end();
  try {
    const result = await wait(over.signal);
    if (services.termEnded.aborted) throw new MesoError('NO_LEADER', 'The active scheduler has changed: try again');
    if (isRevoked) throw new MesoError('NO_LEADER', 'Your permissions have changed or cannot be verified: try again');
    return result;
  } finally {
    revocable.isClosed = true;
    services.termEnded.removeEventListener('abort', end);
    clearTimeout(timer);
    release();
  }
}

/**
 * Reserves a long-poll slot, and returns a function that frees it. `owner` is undefined for a caller not bound to
 * roles.
 */
function takeSlot(services: ActiveScheduler, owner: string | undefined): () => void {
  const counts = countsOfTerm.get(services) ?? { total: 0, byOwner: new Map<string, number>() };
  countsOfTerm.set(services, counts);
  const usage = (more: number) => ({
    total: counts.total + more,
    own: owner === undefined ? 0 : (counts.byOwner.get(owner) ?? 0) + more,
  });
  const exceeded = findExceededLimit(WAIT_LIMIT, usage(0), usage(1));
  if (exceeded !== undefined)
    throw new MesoError('OVERLOADED', `Cannot wait: ${exceeded}. Try again soon, or wait for events in one request`);
  const add = (more: number) => {
    const { own, total } = usage(more);
    counts.total = total;
    if (owner === undefined) return;
    if (own === 0) counts.byOwner.delete(owner);
    else counts.byOwner.set(owner, own);
  };
  add(1);
  return () => add(-1);
}
