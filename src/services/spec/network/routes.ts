/**
 * Parses, normalizes and validates the `routes` of an app. Hosts, paths and middleware names end up in the configuration of a proxy, so each is
 * checked against a list of allowed characters. Pure.
 */
import { isRejection, type Rejection, reject } from '../../../base/rejection.js';
import type { AppSpec, PortDefinition, PortMapping, RouteSpec } from '../app-spec.js';
import { declaredPortsOf } from '../app-traits.js';
import type { FieldError } from '../spec-errors.js';

export interface HttpAddress {
  readonly scheme: 'http' | 'https';
  /** A host name in lower-case ASCII, an IPv4 address, `*.DOMAIN` or `*`. */
  readonly host: string;
  /** A path without a trailing slash, so the root is "". */
  readonly path: string;
}

export type RouteAddress = HttpAddress | { readonly scheme: 'tcp'; readonly listen: number };

export type AppRoute = RouteAddress & {
  readonly key: string;
  /** The position of the backend port in `declaredPortsOf`. */
  readonly portIndex: number;
  readonly stripPath: boolean;
  readonly middlewares: readonly string[];
};

type DeclaredPort = PortDefinition | PortMapping;

const MAX_ROUTES_PER_APP = 20;
const MAX_MIDDLEWARES = 20;
const MAX_URL_LENGTH = 1024;
const MAX_HOST_LENGTH = 253;
const HOST_LABEL = /^[a-z0-9_](?:[a-z0-9_-]{0,61}[a-z0-9_])?$/;
const MIDDLEWARE_NAME = /^[A-Za-z0-9][\w-]{0,62}$/;

/** Definitions are immutable, and the route table reads them again whenever an instance changes. */
const resolvedRoutes = new WeakMap<AppSpec, readonly AppRoute[]>();

/** Returns the routes of an app with their ports resolved. A route whose port the app lacks is omitted. */
export function routesOf(spec: AppSpec): readonly AppRoute[] {
  const known = resolvedRoutes.get(spec);
  if (known !== undefined) return known;
  const routes = (spec.routes ?? []).flatMap((route) => {
    const resolved = resolveRoute(route, declaredPortsOf(spec));
    return isRejection(resolved) ? [] : resolved;
  });
  resolvedRoutes.set(spec, routes);
  return routes;
}

/** Returns the text that identifies a route in the cluster, such as `https://shop.example.com/api` or `tcp://:9000`. */
export function routeKey(address: RouteAddress): string {
  return address.scheme === 'tcp' ? `tcp://:${address.listen}` : `${address.scheme}://${address.host}${address.path}`;
}

/** Formats a stored route with its options, such as `http://example.com/admin (port admin, strip path)`. */
export function formatRoute({ listen = 0, middlewares, port, portIndex, stripPath, url }: RouteSpec): string {
  const options = [
    port !== undefined && `port ${port}`,
    portIndex !== undefined && `port index ${portIndex}`,
    stripPath === true && 'strip path',
    middlewares !== undefined && `middlewares ${middlewares.join(', ')}`,
  ].filter(Boolean);
  return `${url ?? routeKey({ scheme: 'tcp', listen })}${options.length === 0 ? '' : ` (${options.join(', ')})`}`;
}

export function parseRouteUrl(text: string): HttpAddress | Rejection {
  if (text.length > MAX_URL_LENGTH) return invalid(`a route must have at most ${MAX_URL_LENGTH} characters`);
  const [, scheme, authority = '', path = ''] = /^(https?):\/\/([^/]*)(.*)$/is.exec(text) ?? [];
  if (scheme === undefined)
    return invalid('a route must start with http:// or https://, as in https://shop.example.com');
  if (/[?#]/.test(text)) return invalid('a route matches only a host and a path: remove the query or fragment');
  if (authority.includes('@')) return invalid('a route cannot contain a user or password: use a middleware');
  if (/:\d*$/.test(authority))
    return invalid('a route cannot contain a port: remove it, and set --http-port or --https-port on the ingress');
  const host = parseHost(authority);
  if (host === undefined)
    return invalid('the host of a route must be a name such as shop.example.com, *.example.com or *');
  if (!/^[\w.~@:+,=/-]*$/.test(path))
    return invalid('the path of a route is a prefix that may contain only A-Z, a-z, 0-9 and / - _ . ~ @ : + , =');
  if (/\/\/|\/\.\.?(\/|$)/.test(path))
    return invalid('the path of a route cannot have an empty, "." or ".." segment: remove it');
  return { scheme: scheme.toLowerCase() as HttpAddress['scheme'], host, path: path.replace(/\/$/, '') };
}

function parseHost(text: string): string | undefined {
  if (text === '*') return text;
  const wildcard = text.startsWith('*.') ? '*.' : '';
  const name = text.slice(wildcard.length);
  // The URL parser converts to punycode as browsers do, but it would also drop tabs and decode escapes.
  if (!/^[\p{L}\p{M}\p{N}._-]+$/u.test(name) || !URL.canParse(`http://${name}`)) return undefined;
  const host = new URL(`http://${name}`).hostname.replace(/\.$/, '');
  // It also reads a number such as 8080 as an IPv4 address.
  if (/^[\d.]+$/.test(host) && host !== text) return undefined;
  const isValid = host.length <= MAX_HOST_LENGTH && host.split('.').every((label) => HOST_LABEL.test(label));
  return isValid ? `${wildcard}${host}` : undefined;
}

/** Returns the form in which a route is stored, so that equivalent spellings compare equal. An invalid URL is left for `validateRoutes`. */
export function normalizeRoute(route: RouteSpec & { readonly strip_path?: boolean | undefined }): RouteSpec {
  const { middlewares = [], strip_path, stripPath, url, ...others } = route;
  const address = url === undefined ? undefined : parseRouteUrl(url);
  return {
    ...(address && { url: isRejection(address) ? url : routeKey(address) }),
    ...others,
    ...((strip_path ?? stripPath) && { stripPath: true }),
    ...(middlewares.length > 0 && { middlewares }),
  };
}

export function* validateRoutes(spec: AppSpec): Iterable<FieldError> {
  const { routes = [] } = spec;
  if (routes.length > MAX_ROUTES_PER_APP) {
    yield {
      at: ['routes'],
      why: `an app can have at most ${MAX_ROUTES_PER_APP} routes: publish fewer ports, or combine hosts with a wildcard such as *.example.com`,
    };
    return;
  }
  const keys = new Set<string>();
  for (const [i, route] of routes.entries()) {
    const at = ['routes', i];
    const resolved = validateOptions(route) ?? resolveRoute(route, declaredPortsOf(spec));
    if (isRejection(resolved)) yield { at, why: resolved.message };
    else if (keys.has(resolved.key)) yield { at, why: `the route ${resolved.key} is listed twice: remove one` };
    else keys.add(resolved.key);
  }
}

function validateOptions(route: RouteSpec): Rejection | undefined {
  const { listen, middlewares = [], port, portIndex, stripPath, url } = route;
  if ((url === undefined) === (listen === undefined)) return invalid('a route needs exactly one of "url" and "listen"');
  if (port !== undefined && portIndex !== undefined) return invalid('"port" cannot be combined with "portIndex"');
  if (listen !== undefined && (stripPath === true || middlewares.length > 0))
    return invalid('a "listen" route carries plain TCP: remove "strip_path" and "middlewares", or use "url"');
  if (middlewares.length > MAX_MIDDLEWARES)
    return invalid(`a route can have at most ${MAX_MIDDLEWARES} middlewares: combine them in a chain middleware`);
  if (!middlewares.every((name) => MIDDLEWARE_NAME.test(name)))
    return invalid('a middleware name must consist of up to 63 letters, digits, "-" and "_", without "@provider"');
  // Nested retry middlewares multiply their attempts, so one route could overload the ingress of all roles.
  if (middlewares.some((name) => name.startsWith('mesoctl-')))
    return invalid('middleware names that start with "mesoctl-" are reserved for the ingress: choose another name');
  if (new Set(middlewares).size < middlewares.length) return invalid('a route can list each middleware only once');
  return undefined;
}

function resolveRoute(route: RouteSpec, ports: readonly DeclaredPort[]): AppRoute | Rejection {
  const { listen = 0, middlewares = [], stripPath = false, url } = route;
  const address = url === undefined ? { scheme: 'tcp' as const, listen } : parseRouteUrl(url);
  if (isRejection(address)) return address;
  const key = routeKey(address);
  const isSelected = (port: DeclaredPort, i: number) =>
    route.port === undefined ? i === (route.portIndex ?? i) : [port.name, numberOf(port)].includes(route.port);
  const portIndex = ports.findIndex((port, i) => isSelected(port, i) && port.protocol !== 'udp');
  if (portIndex >= 0) return { ...address, key, portIndex, stripPath, middlewares };
  if (ports.length === 0)
    return invalid(`the route ${key} needs a port, but the app has none: add "ports" (--port or --publish)`);
  if (ports.some(isSelected)) return invalid(`the route ${key} cannot carry UDP: choose a TCP port`);
  const names = ports.map((port, i) => port.name ?? (numberOf(port) || `portIndex ${i}`));
  return invalid(`the app lacks the port of the route ${formatRoute(route)}: use ${names.join(' or ')}`);
}

function numberOf(port: DeclaredPort): number {
  return 'containerPort' in port ? port.containerPort : port.port;
}

function invalid(message: string): Rejection {
  return reject('invalid', message);
}
