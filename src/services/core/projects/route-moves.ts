/**
 * Decides which service has a route while a release, or its rollback, moves the route to another service. Pure.
 *
 * Invariant: the route stays in the definition of its old service until the new one is ready.
 */

import type { Release } from '../../records/projects.js';
import type { AppSpec, RouteSpec } from '../../spec/app-spec.js';
import { routesOf } from '../../spec/network/routes.js';
import { targetOf } from '../model/releases.js';
import type { ServicesView } from '../model/view.js';
import { findRoutedPort } from '../read/route-table.js';

export interface RouteMove {
  readonly key: string;
  /** The deployed definition of the app that has the route. */
  readonly from: AppSpec;
  /** The final definition of the app that gets the route. */
  readonly to: AppSpec;
  /** True if the old app is to be removed, or to lose the route's port, so that it cannot keep the route through its step. */
  readonly losesPort: boolean;
}

/** Returns the moves that have yet to happen. */
export function listRouteMoves({ apps }: ServicesView, release: Release): readonly RouteMove[] {
  const ids = Object.keys(release.steps);
  const deployed = ids.flatMap((id) => apps.get(id) ?? []).filter(({ isDeleting }) => !isDeleting);
  const owners = new Map(deployed.flatMap(({ spec }) => routesOf(spec).map(({ key }) => [key, spec] as const)));
  const moves: RouteMove[] = [];
  for (const to of ids.flatMap((id) => finalSpecOf(release, id) ?? []))
    for (const { key } of routesOf(to)) {
      const from = owners.get(key);
      if (from === undefined || from.id === to.id) continue;
      const next = finalSpecOf(release, from.id);
      moves.push({ key, from, to, losesPort: next === undefined || withRoute(next, key, from) === next });
    }
  return moves;
}

function finalSpecOf({ plan, state, steps }: Release, id: string): AppSpec | undefined {
  const target = steps[id]?.change === 'none' ? undefined : targetOf(plan, id);
  const service = state === 'rolling-back' ? plan.before?.[id] : target;
  return service?.kind === 'app' && steps[id]?.state !== 'kept' ? service.spec : undefined;
}

/** Returns an app's final definition without the routes that it has yet to get, and with those that it has yet to pass on. */
export function beforeMoves(final: AppSpec, moves: readonly RouteMove[]): AppSpec {
  return moves.reduce((spec, { from, key, to }) => {
    if (to.id === spec.id) return withoutRoute(spec, key);
    return from.id === spec.id ? withRoute(spec, key, from) : spec;
  }, final);
}

/** Returns the deployed definitions that the moves change, as they are afterwards. */
export function afterMoves({ apps }: ServicesView, moves: readonly RouteMove[]): readonly AppSpec[] {
  const specs = new Map<string, AppSpec>();
  for (const { from, key, to } of moves) {
    const taker = apps.get(to.id);
    if (taker === undefined || taker.isDeleting) continue;
    specs.set(from.id, withoutRoute(specs.get(from.id) ?? from, key));
    specs.set(to.id, withRoute(specs.get(to.id) ?? taker.spec, key, to, true));
  }
  return [...specs.values()];
}

function withoutRoute(spec: AppSpec, key: string): AppSpec {
  const routes = spec.routes?.toSpliced(indexOfRoute(spec, key), 1);
  return { ...spec, routes: routes?.length ? routes : undefined };
}

/**
 * Adds a route of `source`, another definition of the same app. Returns `spec` itself if it lacks the route's port.
 * `keepsOrder` sorts the routes like those of `source`, so that the definitions are equal after the last move.
 */
function withRoute(spec: AppSpec, key: string, source: AppSpec, keepsOrder = false): AppSpec {
  const at = indexOfRoute(source, key);
  const [written, resolved] = [source.routes?.[at], routesOf(source)[at]];
  const portIndex = resolved === undefined ? -1 : findRoutedPort(resolved, source, spec);
  if (written === undefined || portIndex < 0) return spec;
  const resolve = (route: RouteSpec) => routesOf({ ...spec, routes: [route] })[0];
  const added = resolve(written)?.portIndex === portIndex ? written : { ...written, port: undefined, portIndex };
  const routes = [...(spec.routes ?? []), added];
  const rankOf = (route: RouteSpec) => indexOfRoute(source, resolve(route)?.key);
  return { ...spec, routes: keepsOrder ? routes.sort((a, b) => rankOf(a) - rankOf(b)) : routes };
}

function indexOfRoute(spec: AppSpec, key: string | undefined): number {
  return routesOf(spec).findIndex((route) => route.key === key);
}
