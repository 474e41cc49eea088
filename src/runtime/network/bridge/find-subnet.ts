/** Determines the bridge's subnet: the configured one, or an unused private one that is then persisted. */
import { join } from 'node:path';
import { MesoError } from '../../../base/error.js';
import {
  formatSubnet,
  gatewayOf,
  numberToIpv4,
  parseSubnet,
  type Subnet,
  subnetContains,
  subnetsOverlap,
} from '../../../base/subnet.js';
import { writeDurably } from '../../../base/system/durable-file.js';
import { readOrEmpty } from '../../../base/system/optional-files.js';
import { chooseSubnet } from './choose-subnet.js';

/** Routes with a shorter prefix are treated as default routes, which the bridge may overlap. */
const WIDE_PREFIX_LENGTH = 4;
const RESOLVER_FILES = ['/etc/resolv.conf', '/run/systemd/resolve/resolv.conf'];
const ESTABLISHED = '01';

/** A route from `ip -j route`. `dst` has forms such as "default", "10.1.0.0/16" and "10.1.2.3". */
export interface Route {
  readonly dst: string;
  readonly dev: string;
}

export interface SubnetRequest {
  /** The configured subnet, if any. */
  readonly subnet?: Subnet | undefined;
  readonly stateDir: string;
  readonly bridge: { readonly name: string; readonly number: number };
  readonly routes: readonly Partial<Route>[];
}

/** Selects the bridge's subnet. Throws MesoError LAUNCH_FAILED. */
export async function findSubnet({ subnet, stateDir, bridge, routes }: SubnetRequest): Promise<Subnet> {
  const elsewhere = routes
    .filter(({ dev }) => dev !== bridge.name)
    .flatMap(({ dst = '', dev }) => ({ range: parseSubnet(dst), dev }));
  if (subnet !== undefined) {
    // The operator may choose a subnet inside a wider existing route.
    const taken = elsewhere.find(({ range }) => range !== undefined && includes(subnet, range));
    if (taken?.range === undefined) return subnet;
    const route = `the route to ${formatSubnet(taken.range)} via ${taken.dev}`;
    throw new MesoError(
      'LAUNCH_FAILED',
      `--network-bridge-subnet ${formatSubnet(subnet)} conflicts with ${route} on this host`,
    );
  }
  const routed = elsewhere
    .flatMap(({ range }) => range ?? [])
    .filter((range) => range.prefixLength >= WIDE_PREFIX_LENGTH);
  const file = join(stateDir, 'subnet');
  const remembered = parseSubnet((await readOrEmpty(file)).trim());
  const isInUse = listGatewayDevices(remembered, routes).includes(bridge.name);
  if (remembered !== undefined && (isInUse || !routed.some((range) => subnetsOverlap(remembered, range))))
    return remembered;
  const chosen = chooseSubnet(bridge.number, [...routed, ...(await readPeers())]);
  if (chosen === undefined)
    throw new MesoError(
      'LAUNCH_FAILED',
      'cannot choose a bridge subnet: all private address ranges are in use on this host',
      {
        suggestions: ['mesoctl agent join --network-bridge-subnet RANGE'],
      },
    );
  await writeDurably(file, `${formatSubnet(chosen)}\n`);
  return chosen;
}

/** Returns the devices that have the subnet's gateway address. Each has a local route to it, even while it is down. */
export function listGatewayDevices(subnet: Subnet | undefined, routes: readonly Partial<Route>[]): readonly string[] {
  const gateway = subnet && numberToIpv4(gatewayOf(subnet));
  return routes.flatMap(({ dev = '', dst = '' }) => (dst === gateway ? dev : []));
}

function includes(outer: Subnet, inner: Subnet): boolean {
  return inner.prefixLength >= outer.prefixLength && subnetContains(outer, inner.first);
}

/**
 * Returns the host's TCP peers and name servers. An overlapping subnet would make them unreachable, including the
 * masters.
 */
async function readPeers(): Promise<readonly Subnet[]> {
  const [connections = '', ...resolvers] = await Promise.all(['/proc/net/tcp', ...RESOLVER_FILES].map(readOrEmpty));
  return [...parseTcpPeers(connections), ...resolvers.flatMap(nameserversOf)];
}

/**
 * Extracts the established peers from /proc/net/tcp. Lines look like "0: 0100007F:1F90 0200000A:C350 01 ...", in host
 * byte order.
 */
export function parseTcpPeers(connections: string): readonly Subnet[] {
  return connections.split('\n').flatMap((line) => {
    const [, , remote = '', state] = line.trim().split(/\s+/);
    const bytes = remote.slice(0, 8).match(/../g) ?? [];
    const address = bytes.reverse().map((byte) => Number.parseInt(byte, 16));
    return state === ESTABLISHED ? (parseSubnet(address.join('.')) ?? []) : [];
  });
}

function nameserversOf(resolver: string): readonly Subnet[] {
  return [...resolver.matchAll(/^\s*nameserver\s+(\S+)/gm)].flatMap(([, address = '']) => parseSubnet(address) ?? []);
}
