/** The routes of all apps with their backends. A refresh reads only the apps that have changed since the last one. */

import type { Route, TaskEndpoint } from '../../records/routes.js';
import type { AppSpec, PortDefinition, PortMapping } from '../../spec/app-spec.js';
import { declaredPortsOf } from '../../spec/app-traits.js';
import { isDeepEqual } from '../../spec/configuration.js';
import { type AppRoute, routesOf } from '../../spec/network/routes.js';
import { backendEndpointOf, backendsOf } from '../decisions/backends.js';
import type { BackendWatch, ServicesView } from '../model/view.js';

export interface RouteEntry {
  /** The same object for as long as the route and its backends are unchanged. */
  readonly route: Route;
  /** The app's definition, which decides who may see the route. */
  readonly spec: AppSpec;
}

export class RouteTable {
  readonly #view: ServicesView;
  readonly #watch: BackendWatch;
  readonly #entries = new Map<string, RouteEntry>();
  readonly #byApp = new Map<string, readonly RouteEntry[]>();

  constructor(view: ServicesView) {
    this.#view = view;
    this.#watch = view.watchBackends();
  }

  /** The routes by key, as of the last refresh. */
  get entries(): ReadonlyMap<string, RouteEntry> {
    return this.#entries;
  }

  entriesOf(appId: string): readonly RouteEntry[] {
    return this.#byApp.get(appId) ?? [];
  }

  /** Brings the table up to date, and returns the keys of the routes that may have changed. */
  refresh(): ReadonlySet<string> {
    const appIds = [...this.#watch.take(this.#byApp.keys())];
    const before = new Map(appIds.flatMap((id) => this.entriesOf(id)).map(({ route }) => [route.key, route]));
    const keys = new Set(before.keys());
    for (const key of keys) this.#entries.delete(key);
    for (const id of appIds) {
      this.#byApp.delete(id);
      const app = this.#view.apps.get(id);
      if (app?.spec.routes === undefined || app.isDeleting) continue;
      const entries = buildRoutes(this.#view, app.spec).map((route) => {
        const known = before.get(route.key);
        return { route: known !== undefined && isDeepEqual(known, route) ? known : route, spec: app.spec };
      });
      this.#byApp.set(id, entries);
      for (const entry of entries) {
        this.#entries.set(entry.route.key, entry);
        keys.add(entry.route.key);
      }
    }
    return keys;
  }
}

function buildRoutes(view: ServicesView, spec: AppSpec): readonly Route[] {
  const backends = backendsOf(view, spec.id);
  const versions = Array.from(new Set(backends.map((backend) => backend.spec)), (own) => ({
    own,
    members: backends.filter((backend) => backend.spec === own),
  }));
  return routesOf(spec).map(({ portIndex, ...route }) => {
    const endpoints = versions.flatMap(({ members, own }) => {
      const index = findRoutedPort({ ...route, portIndex }, spec, own);
      return members.flatMap((backend) => backendEndpointOf(backend, index) ?? []);
    });
    return { ...route, app: spec.id, role: spec.role, backends: endpoints.sort(compareEndpoints) };
  });
}

/**
 * Returns the index of the port that serves `route` in an instance with the definition `running`, or -1. `current` is
 * the definition that declares the route.
 */
export function findRoutedPort(route: AppRoute, current: AppSpec, running: AppSpec): number {
  // Use the running version's port for this route only if the route still has all the middlewares that protected that
  // port.
  const own = routesOf(running).find(
    ({ key, middlewares }) => key === route.key && middlewares.every((name) => route.middlewares.includes(name)),
  );
  return own?.portIndex ?? findSamePort(declaredPortsOf(running), declaredPortsOf(current), route.portIndex);
}

type Ports = readonly (PortDefinition | PortMapping)[];

/**
 * Finds the port of an earlier version for a route that this version did not have. Returns -1 if there is none, because
 * a guess could publish an internal port.
 */
function findSamePort(earlier: Ports, current: Ports, index: number): number {
  const identityOf = (port: Ports[number] | undefined, position: number) =>
    port?.name ?? ((port !== undefined && 'containerPort' in port && port.containerPort) || `#${position}`);
  const wanted = identityOf(current[index], index);
  return earlier.findIndex((port, i) => port.protocol !== 'udp' && identityOf(port, i) === wanted);
}

function compareEndpoints(a: TaskEndpoint, b: TaskEndpoint): number {
  if (a.host === b.host) return a.port - b.port;
  return a.host < b.host ? -1 : 1;
}
