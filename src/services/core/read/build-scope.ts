/**
 * Builds the scope that is sent in SET_SCOPE. The result depends only on the state, so a takeover does not change it.
 */

import { isIpv4 } from '../../../base/subnet.js';
import type { Admission, Port, Scope, ScopeID, Service } from '../../../wire/gen/mesoctl-scopes.js';
import { DEFAULT_SCOPE, SCOPE_WIRE_LIMITS, scopeKey } from '../../../wire/scopes.js';
import { countScopeEntries } from '../../../wire/validation/scope-call.js';
import { taskIdOf } from '../../records/instances.js';
import { isReleaseActive } from '../../records/projects.js';
import { declaredPortsOf, isPrivatePort } from '../../spec/app-traits.js';
import { routesOf } from '../../spec/network/routes.js';
import { isServiceName } from '../../spec/network/scope.js';
import { projectNameOf } from '../../spec/project-spec.js';
import { type Backend, backendEndpointOf, backendsOf, toPlacedBackend } from '../decisions/backends.js';
import { findService } from '../model/releases.js';
import { type BackendSelector, namedScopeClaimOf, type ScopeClaim, scopeClaimsOf } from '../model/scope-claims.js';
import type { ServicesView } from '../model/view.js';
import { memberIndexOf } from '../state/member-indexes.js';
import { findRoutedPort } from './route-table.js';

/** How many trailing characters of a task id identify a backend. They include its UUID and incarnation. */
const TASK_ID_SUFFIX = 120;
/** Maximum number of private ports in a scope's admissions. Each may appear twice, and the master limits the total. */
const MAX_ADMITTED_PORTS = 4_000;

interface ServiceBuilder {
  readonly names: string[];
  readonly ports: Map<string, Port>;
  resets_connections?: true;
}

/**
 * Builds a scope's services and backends. `isTruncated` means that backends or services were left out, because the
 * master would refuse the whole scope.
 */
export function buildScope(view: ServicesView, id: ScopeID): { readonly scope: Scope; readonly isTruncated: boolean } {
  const byAddress = new Map<string, ServiceBuilder>();
  const owners = new Map<string, ServiceBuilder>();
  for (const appId of view.scopes.appsIn(id).toSorted()) {
    const own = new Map<string, ServiceBuilder>();
    const selected = new Map<ServiceBuilder, BackendSelector>();
    const current = currentNamesOf(view, appId);
    for (const claim of view.scopes.claimsOf(appId).filter(({ scope }) => scopeKey(scope) === scopeKey(id))) {
      const builder: ServiceBuilder = byAddress.get(claim.address) ?? { names: [], ports: new Map() };
      byAddress.set(claim.address, builder);
      if (claim.selector === undefined) own.set(claim.service, builder);
      else selected.set(builder, claim.selector);
      if (claim.selector?.kind === 'leader') builder.resets_connections = true;
      for (const { number, protocol } of claim.ports)
        if (!builder.ports.has(`${protocol} ${number}`))
          builder.ports.set(`${protocol} ${number}`, { number, protocol, backends: [] });
      for (const name of claim.names.filter(isServiceName))
        if (!owners.has(name) || current.has(claim.names)) owners.set(name, builder);
    }
    addBackends(view, id, appId, own);
    for (const [builder, selector] of selected) {
      const backend = selectBackend(view, appId, selector);
      const claim = backend && namedScopeClaimOf(backend.spec);
      if (backend && claim && scopeKey(claim.scope) === scopeKey(id)) addBackend(builder, backend, claim);
    }
  }
  for (const [name, { names }] of owners) names.push(name);
  const all = Array.from(byAddress, ([address, builder]) => ({
    address,
    ...builder,
    ports: [...builder.ports.values()],
  }));
  const services = withinLimits(all);
  return { scope: { id, services }, isTruncated: services !== all };
}

/**
 * Returns the scope names in the app's current definition. Earlier definitions are ignored, so a name can move to
 * another app while this app's old instances still run.
 */
function currentNamesOf(view: ServicesView, appId: string): ReadonlySet<ScopeClaim['names']> {
  const app = view.apps.get(appId);
  return new Set(app?.isDeleting === false ? scopeClaimsOf(app.spec).map(({ names }) => names) : []);
}

/**
 * Adds the app's instances to `services` as backends, each with the ports of the definition that it runs. If no
 * instance is ready, a named scope gets the running ones, because their checks may need the name to resolve.
 */
function addBackends(
  view: ServicesView,
  id: ScopeID,
  appId: string,
  services: ReadonlyMap<string, ServiceBuilder>,
): void {
  let added = 0;
  const isNamed = id.name !== DEFAULT_SCOPE;
  const running = backendsOf(view, appId, isNamed);
  const backends = isNamed && running.length === 0 ? lastBackendOf(view, appId) : running;
  for (const backend of backends.toSorted((a, b) => (a.instance.id < b.instance.id ? -1 : 1))) {
    // Stop at the limit: the scope will be truncated anyway, and instances times VIPs can reach many millions.
    if (added > SCOPE_WIRE_LIMITS.entries) return;
    for (const claim of scopeClaimsOf(backend.spec)) added += addBackend(services.get(claim.service), backend, claim);
  }
}

/** Returns an app's only instance while it stops for a replacement, because nothing else could take its connections. */
function lastBackendOf(view: ServicesView, appId: string): readonly Backend[] {
  const app = view.apps.get(appId);
  if (app?.isDeleting !== false || app.spec.instances !== 1) return [];
  return [...view.instancesOf(appId).values()].flatMap((one) =>
    one.phase === 'stopping' && one.hasBeenReady === true ? (toPlacedBackend(view, one) ?? []) : [],
  );
}

/** Returns the one backend of a name. A member has its name from its placement until its task exits, ready or not. */
function selectBackend(view: ServicesView, appId: string, selector: BackendSelector): Backend | undefined {
  const instance = [...view.instancesOf(appId).values()].find(
    ({ id, isLeader, place }) =>
      place !== undefined && (selector.kind === 'leader' ? isLeader : memberIndexOf(view, id) === selector.index),
  );
  return instance && toPlacedBackend(view, instance);
}

/** Adds the backend to the service's ports that its own definition claims, and returns their number. */
function addBackend(service: ServiceBuilder | undefined, backend: Backend, { ports }: ScopeClaim): number {
  let added = 0;
  for (const { number, portIndex, protocol } of ports) {
    const port = service?.ports.get(`${protocol} ${number}`);
    const endpoint = port && backendEndpointOf(backend, portIndex);
    if (endpoint === undefined || !isIpv4(endpoint.host)) continue;
    const task_id = taskIdOf(backend.instance).slice(-TASK_ID_SUFFIX);
    port?.backends?.push({ ip: endpoint.host, port: endpoint.port, task_id });
    added++;
  }
  return added;
}

/**
 * Truncates the services to the master's limits; the ports with the most backends lose them first. A scope can outgrow
 * the limits, because validation does not limit the backends of VIPs and of `instances: all`.
 */
function withinLimits(all: Service[]): Service[] {
  const { entries, services: maxServices } = SCOPE_WIRE_LIMITS;
  let services = all.length > maxServices ? all.slice(0, maxServices) : all;
  for (let max: number = entries; max >= 1 && countScopeEntries(services) > entries; max = Math.floor(max / 2)) {
    const shorten = (port: Port) => ({ ...port, backends: port.backends?.slice(0, max) });
    services = services.map((service) => ({ ...service, ports: service.ports?.map(shorten) }));
  }
  while (countScopeEntries(services) > entries) services = services.slice(0, -1);
  return services;
}

/**
 * Builds the access rules for a scope's private ports: schedulers may reach the apps that they check, and ingresses may
 * reach routed ports.
 */
export function buildAdmissions(
  view: ServicesView,
  id: ScopeID,
  clients: Readonly<Record<'ingresses' | 'schedulers', readonly string[]>>,
): Admission[] {
  const all = view.scopes
    .appsIn(id)
    .toSorted()
    .flatMap((appId) => [...privatePortsOf(view, appId, id)])
    .slice(0, MAX_ADMITTED_PORTS);
  return (['ingresses', 'schedulers'] as const).flatMap((kind) => {
    const ports = all.filter(({ admits }) => admits[kind]).map(({ port, task_id }) => ({ task_id, port }));
    return ports.length === 0 || clients[kind].length === 0 ? [] : { addresses: [...clients[kind]], ports };
  });
}

/** Yields the private ports of the app's instances in the scope, including starting and draining instances. */
function* privatePortsOf(view: ServicesView, appId: string, id: ScopeID) {
  const current = view.apps.get(appId)?.spec;
  // A route that a release moves must reach both services, because ingresses and agents learn of the move separately.
  const [release] = view.projects.get(projectNameOf(appId) ?? '') ?? [];
  const plan = release && isReleaseActive(release) ? release.plan : undefined;
  const released = [plan && findService(plan.spec, appId), plan?.before?.[appId]].flatMap((one) =>
    one?.kind === 'app' ? one.spec : [],
  );
  for (const instance of view.instancesOf(appId).values()) {
    const spec = view
      .versionsOf(appId)
      .find(({ lastConfigChangeAt }) => lastConfigChangeAt === instance.configId)?.spec;
    if (current === undefined || spec?.scope !== id.name) continue;
    const routed = [current, ...released].flatMap((one) =>
      routesOf(one).map((route) => findRoutedPort(route, one, spec)),
    );
    const schedulers =
      current.leader !== undefined ||
      spec.readinessChecks.length > 0 ||
      spec.healthChecks.some(({ protocol }) => ['HTTP', 'HTTPS', 'TCP'].includes(protocol));
    for (const [i, declared] of declaredPortsOf(spec).entries()) {
      const port = instance.place?.ports[i];
      if (port && isPrivatePort(declared))
        yield { task_id: taskIdOf(instance), port, admits: { schedulers, ingresses: routed.includes(i) } };
    }
  }
}
