/** Warns where VIPs and DC/OS host names do less than in DC/OS, whose VIPs every process of the cluster reaches. Pure. */
import { VIP_DOMAIN } from '../../../wire/scopes.js';
import type { AppSpec, PortDefinition, PortMapping } from '../app-spec.js';
import { declaredPortsOf, isBridge } from '../app-traits.js';
import type { FieldPath } from '../spec-errors.js';
import type { SpecWarning } from '../warnings.js';
import { parseVip, VIP_LABEL } from './vips.js';

type Port = PortDefinition | PortMapping;

const DCOS_NAME = /\.(thisdcos|dcos)\.directory\b/;
const USE_DNS = 'use the DNS name of the app (see "mesoctl help operate/dns")';

export function* vipWarnings(
  spec: AppSpec,
  ports: readonly Pick<PortDefinition, 'labels'>[] | undefined,
  at: FieldPath,
): Iterable<SpecWarning> {
  if (ports === undefined) return;
  const portByLabel = labelledPortsOf(spec);
  for (const [i, { labels = {} }] of ports.entries())
    for (const [name, value] of Object.entries(labels))
      if (VIP_LABEL.test(name))
        yield {
          at: [...at, i, 'labels', name],
          why: describeVipLimit(spec, value, portByLabel.get(`${name}=${value}`)),
        };
}

/** Maps each port label, as `NAME=VALUE`, to the first port that has it. */
function labelledPortsOf(spec: AppSpec): ReadonlyMap<string, Port> {
  const entries = declaredPortsOf(spec).flatMap((port) =>
    Object.entries(port.labels ?? {}).map(([name, value]) => [`${name}=${value}`, port] as const),
  );
  return new Map(entries.reverse());
}

function describeVipLimit(spec: AppSpec, value: string, port: Port | undefined): string {
  if (parseVip(value) === undefined)
    return 'this VIP label is malformed and is ignored: write /NAME:PORT, or ADDRESS:PORT with a unicast IPv4 address';
  if (port === undefined) return 'this VIP label has no effect, because its port is ignored on this network';
  if ('containerPort' in port && port.hostPort === undefined && spec.networks.every(isBridge))
    return 'this VIP has no backends, because its port is not published: set "hostPort" to 0';
  return `only tasks of role ${spec.role} on the bridge network reach this VIP. Clients on other networks, in Docker Engine or on rootless agents must ${USE_DNS}`;
}

/** Checks a command or variable for host names that the tasks of `spec` cannot resolve. */
export function* dcosNameWarnings(spec: AppSpec, value: unknown, at: FieldPath): Iterable<SpecWarning> {
  if (typeof value !== 'string' || !DCOS_NAME.test(value)) return;
  if (DCOS_NAME.test(value.replaceAll(VIP_DOMAIN, '')))
    yield { at, why: `DC/OS host names other than NAME${VIP_DOMAIN} do not resolve here: ${USE_DNS}` };
  else if (!spec.networks.some(isBridge))
    yield {
      at,
      why: `VIP names resolve only on the bridge network: set "networks" to container/bridge, or ${USE_DNS}`,
    };
  else if (spec.container?.type === 'DOCKER')
    yield {
      at,
      why: 'VIP names do not resolve on agents that run this app in Docker Engine: set "container.type" to MESOS',
    };
}
