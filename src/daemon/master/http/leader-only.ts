/**
 * Redirects leader-only requests with 307 and a protocol-relative Location that always has a port (clients split it at
 * the last colon). Responds with 503 while there is no leader or the registry is being recovered. See
 * docs/protocol.md#redirects.
 */
import { messageOf } from '../../../base/error.js';
import { reject } from '../../../base/rejection.js';
import type { Exchange } from '../../../http/exchange.js';
import type { Route } from '../../../http/router.js';
import { hostAndPort } from '../../../net/address.js';
import type { MasterHandler, MasterSite } from './site.js';

/** Returns true if this master leads. Otherwise sends a redirect or 503 and returns false. */
export function leadsOrAnswers(site: Pick<MasterSite, 'leader'>, exchange: Exchange): boolean {
  const state = site.leader();
  switch (state.kind) {
    case 'leading':
      return true;
    case 'recovering':
      exchange.reject(reject('unavailable', 'Master has not finished recovery'));
      return false;
    case 'no-leader':
      exchange.reject(reject('unavailable', 'No leader elected'));
      return false;
    case 'following':
      exchange.redirect(`//${hostAndPort(state.leader.hostname, state.leader.port)}${exchange.originalTarget}`);
      return false;
  }
}

/**
 * Read barrier: waits until this master's state includes every write acknowledged before the request arrived. Returns
 * true if it then still leads the same term. Otherwise sends a response and returns false.
 */
export async function passesBarrier(site: MasterSite, exchange: Exchange): Promise<boolean> {
  const term = leadingTerm(site);
  try {
    await site.registry.readBarrier();
  } catch (error) {
    if (leadsOrAnswers(site, exchange)) exchange.reject(reject('unavailable', messageOf(error)));
    return false;
  }
  // Let the core apply the earlier results. Any that a busy core defers have not been acknowledged to a client yet.
  await new Promise((resolve) => setImmediate(resolve));
  if (!leadsOrAnswers(site, exchange)) return false;
  if (leadingTerm(site) === term) return true;
  exchange.reject(reject('unavailable', 'The leader changed meanwhile: ask again'));
  return false;
}

function leadingTerm(site: MasterSite): number | undefined {
  const state = site.leader();
  return state.kind === 'leading' ? state.term : undefined;
}

/**
 * Wraps the scheduler route so that subscriptions wait briefly for an election. Calls with a stream id belong to the
 * old leader and do not wait.
 */
export function afterVacancy(site: Pick<MasterSite, 'vacancy'>, route: Route): Route {
  return {
    ...route,
    handle(exchange) {
      const vacancy = exchange.header('mesos-stream-id') === undefined ? site.vacancy() : undefined;
      return vacancy === undefined ? route.handle(exchange) : vacancy.then(() => route.handle(exchange));
    },
  };
}

/** Wraps a handler so that it runs only on the leader. */
export function leaderOnly(handler: MasterHandler): MasterHandler {
  return (site, exchange) => (leadsOrAnswers(site, exchange) ? handler(site, exchange) : undefined);
}

/** `GET /ready`, for load balancers: 200 if this master leads or follows a leader. A master that is cut off from the majority answers 503. */
export function handleReady(site: Pick<MasterSite, 'leader'>, exchange: Exchange): void {
  if (site.leader().kind === 'following' || leadsOrAnswers(site, exchange)) exchange.send({ status: 200 });
}

/**
 * `GET /redirect`: 307 to the leader, even if that is this master, because some clients request it first. Subpaths are
 * rejected: `/redirect/state` would otherwise lead silently to `/`.
 */
export function handleRedirect(site: MasterSite, exchange: Exchange): void {
  if (!/^(\/master)?\/redirect$/.test(exchange.path)) {
    exchange.refusePath('There is nothing below /redirect');
    return;
  }
  const state = site.leader();
  const leader =
    state.kind === 'following'
      ? state.leader
      : { hostname: site.masterInfo.hostname ?? '', port: site.masterInfo.port };
  if (state.kind === 'no-leader') exchange.reject(reject('unavailable', 'No leader elected'));
  else exchange.redirect(`//${hostAndPort(leader.hostname, leader.port)}`);
}
