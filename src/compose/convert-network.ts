/** Converts a service's ports, names and Traefik labels to ports, aliases and routes. Pure. */

import { isLoopback } from '../net/ip.js';
import type { AppDocument } from '../services/formats/native/document-schema.js';
import { mapPortPrivacy } from '../services/formats/native/ports.js';
import type { RouteSpec } from '../services/spec/app-spec.js';
import { isServiceName } from '../services/spec/network/scope.js';
import { withoutEmpty } from '../services/spec/warnings.js';
import { EXTENSION_KEY, type Json } from './compose-schema.js';
import type { Diagnostics } from './diagnostics.js';
import type { Service, ServiceContext } from './project.js';

interface LocatedRoute {
  readonly route: RouteSpec;
  readonly report: Diagnostics;
}

const ALL_INTERFACES = ['', '0.0.0.0', '::', '[::]'];

export function isInScope({ keys }: Service): boolean {
  return keys.network_mode !== 'host';
}

/** Returns an app's network settings. Ports that only the image declares are added later by the scheduler. */
export function convertNetwork(context: ServiceContext): Json {
  const { origins, report, service } = context;
  const { expose = [], ports = [] } = service.keys;
  report.spend([...ports, ...expose].reduce((sum, { published, target }) => sum + published.length + target.length, 0));
  const declared = [...ports, ...expose].flatMap(({ protocol, target }) => target.map((port) => `${port}/${protocol}`));
  const labelled = traefikRoutes(context);
  if (!isInScope(service)) {
    if (ports.length > 0) report.at('ports').note("ignored: the service listens directly on its agent's ports");
    for (const one of labelled) one.report.fail('a route needs the bridge network: remove network_mode');
    return {};
  }
  const { scope } = service.keys[EXTENSION_KEY] ?? {};
  const isInProjectScope = (other: Service) => isInScope(other) && other.keys[EXTENSION_KEY]?.scope === undefined;
  if (typeof scope === 'string' && scope !== context.project.name && context.project.services.some(isInProjectScope))
    report
      .at(EXTENSION_KEY, 'scope')
      .note(
        `the service leaves the project's scope. To keep it and reach ${scope}, write "reaches: [${scope}]" instead`,
      );
  if (service.keys[EXTENSION_KEY]?.routes && labelled.some(({ route }) => route.middlewares))
    report
      .at(EXTENSION_KEY, 'routes')
      .fail(
        'these routes would replace Traefik labels with middlewares, which may authenticate clients: move the middlewares here, and remove the labels',
      );
  const routed = labelled.flatMap(({ route }) => (route.port === undefined ? [] : `${route.port}/tcp`));
  // The same port may be published for IPv4 and IPv6.
  const routes = [
    ...new Map([...publishedRoutes(context), ...labelled].map((one) => [JSON.stringify(one.route), one])).values(),
  ];
  for (const [i, one] of service.keys[EXTENSION_KEY]?.routes === undefined ? routes.entries() : []) {
    const address = one.route.url ?? `port ${one.route.listen}`;
    const owner = context.routes.get(address) ?? service.name;
    if (owner !== service.name)
      one.report.fail(`service ${owner} already has the route ${address}: use another port or host`);
    context.routes.set(address, owner);
    origins.set(`routes.${i}`, one.report.path);
  }
  const entries = [...routed, ...declared].map((entry) => {
    const [port, protocol] = entry.split('/');
    return [`${protocol}-${port}`, protocol === 'tcp' ? Number(port) : { container: Number(port), protocol }];
  });
  return withoutEmpty({
    ports: service.keys[EXTENSION_KEY]?.ports ? undefined : Object.fromEntries(entries),
    aliases: aliasesOf(context),
    routes: routes.map(({ route }) => withoutEmpty(route)),
  });
}

/**
 * Marks the ports that the Compose file publishes on a non-loopback address as public. Project ports default to
 * private.
 */
export function withPublishedPorts(converted: Json, { project, service }: ServiceContext): Json {
  if (converted.ports === undefined || project.options.hasEarlierRules) return converted;
  const published = (service.keys.ports ?? []).filter(({ host_ip }) => !isLoopbackHost(host_ip));
  const ports = mapPortPrivacy(
    converted.ports as AppDocument['ports'],
    ({ container, private: own, protocol = 'tcp' }) => {
      const isPublished = published.some(
        (one) => one.target.includes(Number(container)) && String(protocol).includes(one.protocol),
      );
      return own ?? (isPublished ? false : undefined);
    },
  );
  return { ...converted, ports };
}

function isLoopbackHost(host: string): boolean {
  return host === 'localhost' || isLoopback(host.replace(/^\[|\]$/g, ''));
}

function* publishedRoutes(context: ServiceContext): Iterable<LocatedRoute> {
  for (const [i, { host_ip, protocol, published, target }] of (context.service.keys.ports ?? []).entries()) {
    const report = context.report.at('ports', i);
    if (published.length === 0) continue;
    if (target.length > 1 && target.length !== published.length)
      report.fail('the two port ranges differ in length: make them equal');
    else if (!ALL_INTERFACES.includes(host_ip))
      report.note(
        `a port on ${host_ip} gets no route. ${isLoopbackHost(host_ip) && context.project.overrides.private_ports !== false ? 'It is private: reach it with "mesoctl app forward"' : 'It is open at a random port of its agent'}`,
      );
    else if (protocol === 'udp') report.note('routes carry no UDP, so clients must use the random port on the agent');
    else {
      if (published.includes(443))
        report.note('this route needs an ingress with --listen 443 and another --https-port');
      for (const [j, port] of target.entries())
        yield { route: published[j] === 80 ? { url: 'http://*', port } : { listen: published[j], port }, report };
    }
  }
}

function aliasesOf({ project, report, service }: ServiceContext): readonly string[] {
  const links = project.allServices.flatMap(({ keys }) => keys.links ?? []).map((link) => link.split(':'));
  report.spend(links.length);
  const namesOf = ({ key, keys, name }: Service) =>
    [
      ...[key, name, keys.container_name, keys.hostname],
      ...Object.values(keys.networks ?? {}).flatMap((network) => network?.aliases),
      ...links.map(([target, alias]) => (target === name ? alias : undefined)),
    ].flatMap((one) => (one ? one.toLowerCase() : []));
  for (const [network, settings] of Object.entries(service.keys.networks ?? {}))
    for (const key of Object.keys(settings ?? {}).filter((one) => one !== 'aliases'))
      report.at('networks', network, key).warn('ignored: other services must connect by name');
  const others = project.services.filter((other) => other !== service && other.kind === 'app' && isInScope(other));
  const taken = new Set(['localhost', ...others.flatMap(namesOf)]);
  const [, ...names] = new Set(namesOf(service));
  const isUsable = (name: string) => isServiceName(name) && (name === service.name.toLowerCase() || !taken.has(name));
  for (const name of names.filter((one) => !isUsable(one)))
    report.warn(`"${name}" does not resolve to this service, because it is not a unique host name`);
  return names.filter(isUsable).sort();
}

export function isTraefikLabel(name: string): boolean {
  return /^traefik\./i.test(name);
}

const ROUTER_LABEL =
  /^(traefik\.http\.routers\.[^.]+)\.(rule|tls|tls\.certresolver|tls\.domains\[\d+\]\.(?:main|sans)|entrypoints|service|middlewares)$/;
const PORT_LABEL = /^traefik\.http\.services\.([^.]+)\.loadbalancer\.server\.port$/;
const HARMLESS_LABEL = /^traefik\.(enable|constraint-label[\w-]*|(docker|swarm)\.network)$/;

interface Label {
  readonly value: string;
  readonly report: Diagnostics;
}

function traefikRoutes({ report, service: { keys } }: ServiceContext): readonly LocatedRoute[] {
  const entriesOf = (given: typeof keys.labels, parent: Diagnostics) =>
    Object.entries(given ?? {}).map(
      ([name, value]) => [name.toLowerCase(), { value: value ?? '', report: parent.at(name) }] as const,
    );
  const labels = new Map<string, Label>([
    ...entriesOf(keys.labels, report.at('labels')),
    ...entriesOf(keys.deploy?.labels, report.at('deploy', 'labels')),
  ]);
  if (/^(false|f|0)$/i.test(labels.get('traefik.enable')?.value ?? '')) return [];
  const routers = new Set<string>();
  const ports = new Map<string, number>();
  for (const [name, label] of labels) {
    const [router, backend] = [ROUTER_LABEL.exec(name)?.[1], PORT_LABEL.exec(name)?.[1]];
    if (router !== undefined && labels.has(`${router}.rule`)) routers.add(router);
    else if (router !== undefined) label.report.fail(`the router has no rule: add ${router}.rule`);
    else if (backend !== undefined && /^[1-9]\d*$/.test(label.value)) ports.set(backend, Number(label.value));
    else if (backend !== undefined) label.report.fail('must be a port number');
    else if (/^traefik\.(tcp|udp)\./.test(name))
      label.report.fail('not supported: remove it, and publish the port in "ports". The ingress adds no TLS to it');
    else if (isTraefikLabel(name) && !HARMLESS_LABEL.test(name))
      label.report.fail(
        'not supported: remove it. Define middlewares in the --extra-config of "mesoctl ingress start"',
      );
  }
  return [...routers].sort().flatMap((router) => routesOfRouter((key) => labels.get(`${router}.${key}`), ports) ?? []);
}

function routesOfRouter(
  label: (key: string) => Label | undefined,
  ports: ReadonlyMap<string, number>,
): readonly LocatedRoute[] | undefined {
  const { report, value: rule } = label('rule') as Label;
  const list = (key: string) =>
    label(key)
      ?.value.match(/[^\s,]+/g)
      ?.map((name) => name.replace(/@(file|docker|swarm)$/, ''));
  const [backend] = list('service') ?? [];
  const port = backend === undefined ? [...ports.values()][0] : ports.get(backend.toLowerCase());
  if (backend === undefined ? ports.size > 1 : port === undefined)
    return (label('service')?.report ?? report).fail(
      'the port is unknown: set the "service" of the router to one with a loadbalancer.server.port label',
    );
  const entryPoints = list('entrypoints') ?? ['web'];
  // An entry point of another name may be private, and a route is public.
  if (!entryPoints.every((name) => /^(https?|web(-?secure)?)$/.test(name)))
    return label('entrypoints')?.report.fail('an ingress has only public entry points: write web or websecure');
  const domains = label('tls.domains[0].main');
  domains?.report.note("ignored: the ingress uses a certificate for each of the rule's hosts");
  const hasTls =
    (label('tls.certresolver') ?? domains) !== undefined || !/^(false|f|0)$/i.test(label('tls')?.value ?? 'false');
  const schemes = new Set(entryPoints.map((name) => (hasTls || /^https|secure$/.test(name) ? 'https' : 'http')));
  const middlewareCount = list('middlewares')?.length ?? 0;
  const addresses = parseRule(rule, (count) => report.spend(count * schemes.size * (1 + middlewareCount)));
  if (addresses === undefined)
    return report.fail(
      'the rule is not supported: write Host(`NAME`) && PathPrefix(`/PATH`), with || between alternatives',
    );
  if (list('middlewares') && addresses.some((address) => !address.endsWith('/')))
    report.warn(
      'unlike PathPrefix, a route matches whole path segments, so the middlewares of /admin do not protect /admin.php: list each such path',
    );
  return [...schemes].flatMap((scheme) =>
    addresses.map((address) => ({
      route: { url: `${scheme}://${address}`, port, middlewares: list('middlewares') },
      report,
    })),
  );
}

/** Returns each HOST/PATH that a rule matches, or undefined if the rule needs more than that. `spend` gets their number first. */
function parseRule(rule: string, spend: Diagnostics['spend']): readonly string[] | undefined {
  const addresses: string[] = [];
  for (const alternative of rule.split('||')) {
    const matchers = new Map<string, readonly string[]>();
    for (const term of alternative
      .trim()
      .replace(/^\((.*)\)$/s, '$1')
      .split('&&')) {
      const [, name, values = ''] = /^(Host|PathPrefix)\(((?:\s*[`"][^`"]+[`"],?)+)\s*\)$/.exec(term.trim()) ?? [];
      if (name === undefined || matchers.has(name)) return undefined;
      matchers.set(
        name,
        values.split(/[`"]/).filter((_, i) => i % 2 === 1),
      );
    }
    const paths = matchers.get('PathPrefix') ?? ['/'];
    if (!paths.every((path) => path.startsWith('/'))) return undefined;
    const hosts = matchers.get('Host') ?? ['*'];
    spend(hosts.length * paths.length);
    for (const host of hosts) addresses.push(...paths.map((path) => `${host}${path}`));
  }
  return addresses;
}
