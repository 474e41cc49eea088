/**
 * Converts marathon-lb's virtual host labels into routes. The labels stay, so marathon-lb keeps working. Whatever cannot be converted becomes a
 * warning, and never an error. Pure.
 */

import { describeChange } from '../../../services/api/messages/describe-change.js';
import type { AppReport } from '../../../services/api/reports.js';
import type { AppSpec, RouteSpec } from '../../../services/spec/app-spec.js';
import { restrictsAccess } from '../../../services/spec/network/marathon-lb-access.js';
import { RouteOwners } from '../../../services/spec/network/route-owners.js';
import { formatRoute, normalizeRoute, validateRoutes } from '../../../services/spec/network/routes.js';
import type { ImportItem } from './import-plan.js';

/** The labels of one port, without their prefix `HAPROXY_n_`. */
type PortLabels = Readonly<Record<string, string | undefined>>;

const CONVERTED_LABELS = ['ENABLED', 'GROUP', 'MODE', 'PATH', 'REDIRECT_TO_HTTPS', 'SSL_CERT', 'VHOST'];
const STRIP_LABEL = 'HTTP_BACKEND_PROXYPASS_PATH';

/** Adds routes to the apps that have none. An existing app gets them only with `force`, so that repeating an import reports no conflict. */
export function withMarathonLbRoutes(
  items: readonly ImportItem[],
  existing: readonly AppReport[],
  force: boolean,
): readonly ImportItem[] {
  // marathon-lb allows duplicates, which the scheduler would refuse.
  const owners = new RouteOwners();
  for (const { spec } of [...existing, ...items]) if (spec !== undefined) owners.set(spec.id, spec);
  const reports = new Map(existing.map((report) => [report.id, report]));
  const addRoutes = (item: ImportItem): ImportItem => {
    if (item.spec === undefined || item.spec.routes !== undefined || (item.fate !== 'new' && !force)) return item;
    const { routes, warnings } = convertLabels(item.spec, owners);
    const notes = [...item.notes, ...warnings.map((warning) => `warning: ${warning}`)];
    if (routes.length === 0) return { ...item, notes };
    const spec = { ...item.spec, routes };
    owners.set(spec.id, spec);
    const routed = { ...item, spec, json: { ...item.json, routes } };
    return item.fate === 'new'
      ? { ...routed, notes: [`routes: ${routes.map(formatRoute).join(', ')}`, ...notes] }
      : { ...routed, notes, fate: 'differs', text: describeChange(reports.get(item.id), spec).text };
  };
  // marathon-lb skips an app without tasks, so a stopped app must not take the host of a running one.
  const running = items.map((item) =>
    (item.heldInstances ?? item.spec?.instances) === 0 ? undefined : addRoutes(item),
  );
  return items.map((item, i) => running[i] ?? addRoutes(item));
}

function convertLabels(spec: AppSpec, owners: RouteOwners) {
  const routes: RouteSpec[] = [];
  const warnings: string[] = [];
  for (const [index, labels] of labelsByPort(spec)) {
    const prefix = `HAPROXY_${index}_`;
    const reason = whyNotConverted(labels);
    if (reason !== undefined) {
      warnings.push(`the labels ${prefix}* give no route: ${reason}`);
      continue;
    }
    const wanted = routesOfPort(labels, index);
    for (const route of wanted) {
      const candidate = { ...spec, routes: [...routes, route] };
      const [error] = validateRoutes(candidate);
      const why = error
        ? `${route.url} is not imported: ${error.why}`
        : owners.findConflict([{ id: spec.id, spec: candidate }]);
      if (why === undefined) routes.push(route);
      else warnings.push(`${prefix}VHOST: ${why}`);
    }
    const converted = [...CONVERTED_LABELS, wanted.some(({ stripPath }) => stripPath) && STRIP_LABEL];
    const others = Object.keys(labels).filter((name) => !converted.includes(name));
    if (others.length > 0) warnings.push(`routes ignore ${others.map((name) => prefix + name).join(', ')}`);
    if (!labels.GROUP && routes.some(({ portIndex }) => portIndex === index))
      warnings.push(
        `${prefix}VHOST has no HAPROXY_GROUP, so marathon-lb serves it only with --group '*'. If it is private, remove its routes`,
      );
    if (labels.SSL_CERT) warnings.push(`${prefix}SSL_CERT: copy the certificate to the --cert-dir of the ingress`);
  }
  return { routes, warnings };
}

function labelsByPort({ labels }: AppSpec): ReadonlyMap<number, PortLabels> {
  const ports = new Map<number, PortLabels>();
  for (const [key, value] of Object.entries(labels)) {
    const [, index, name] = /^HAPROXY_(\d{1,4})_(.+)$/.exec(key) ?? [];
    if (name !== undefined)
      ports.set(Number(index), { GROUP: labels.HAPROXY_GROUP, ...ports.get(Number(index)), [name]: value });
  }
  return ports;
}

/** Every ingress serves every route, so a port whose access marathon-lb restricts must not get one. */
function whyNotConverted(labels: PortLabels): string | undefined {
  const { ENABLED = 'true', GROUP = '', MODE, VHOST = '' } = labels;
  if (!isTrue(ENABLED)) return 'the port is disabled';
  if (VHOST.trim() === '' || MODE?.toLowerCase() === 'tcp')
    return 'the port has no HTTP virtual host. Add a "listen" route for TCP';
  const restriction = Object.keys(labels).find((name) => restrictsAccess(name, labels[name]));
  if (restriction !== undefined) return `${restriction} may restrict access. Add a route with a middleware`;
  if (GROUP.split(',').every((group) => /internal|private/i.test(group)))
    return `the group is ${GROUP}, and every ingress would serve the route. To allow that, use app set --route`;
  return undefined;
}

function routesOfPort(labels: PortLabels, portIndex: number): readonly RouteSpec[] {
  const { PATH = '', REDIRECT_TO_HTTPS = '', SSL_CERT, VHOST = '' } = labels;
  const schemes = isTrue(REDIRECT_TO_HTTPS) ? ['https'] : ['http', ...(SSL_CERT ? ['https'] : [])];
  const hosts = new Set(VHOST.split(/[\s,]+/).filter(Boolean));
  // PATH holds the arguments of HAProxy's `path_beg`: flags such as -i, and then the prefixes.
  const paths = PATH.split(/\s+/).filter((word) => word !== '' && !word.startsWith('-'));
  const trim = (path = '') => path.replace(/^\/|\/$/g, '');
  return [...hosts].flatMap((host) =>
    (paths.length === 0 ? [''] : paths.map((path) => trim(path))).flatMap((path) =>
      schemes.map((scheme) =>
        normalizeRoute({
          url: `${scheme}://${host}/${path}`,
          portIndex,
          stripPath: path !== '' && path === trim(labels[STRIP_LABEL]),
        }),
      ),
    ),
  );
}

function isTrue(value: string): boolean {
  return /^(true|t|yes|y)$/i.test(value);
}
