/** The text of the nft table of a bridge. Pure. */
import type { PortMapping } from '../network.js';
import { addressOf, formatAddress, gatewayOf, parseSubnet } from './subnet.js';

export const DNS_PORT = 53;
/** The forwarder cannot use port 53, which a resolver on the machine may have bound on all addresses. Only root can bind a port below 1024. */
export const DNS_FORWARDER_PORT = 653;

export interface PublishedPort extends PortMapping {
  readonly address: string;
}

export interface NatRules {
  /** The bridge's name, which is the table's as well. */
  readonly bridge: string;
  /** "10.1.2.0/22" */
  readonly subnets: readonly string[];
  readonly ports: readonly PublishedPort[];
}

/** What a port of the machine is called in the map of the table. */
export function keyOf({ protocol, hostPort }: Pick<PortMapping, 'protocol' | 'hostPort'>): string {
  return `${protocol} . ${hostPort}`;
}

/** What a published port has in the maps of the table. */
export function elementsOf(port: PublishedPort): readonly (readonly [map: 'ports' | 'zones', element: string])[] {
  const target = ['ports', `${keyOf(port)} : ${port.address} . ${port.containerPort}`] as const;
  return port.protocol === 'tcp' ? [target] : [target, ['zones', `${port.hostPort} : ${zoneOf(port.address)}`]];
}

/** Another one for each address of the range, and never that of all other packets. */
function zoneOf(address: string): number {
  return addressOf(address) % 0xffff || 0xffff;
}

/**
 * The whole table, in place of the one that is there: at no time there is none, or half of one.
 *
 * - zones: the kernel goes on sending datagrams of one sender where the first one went, also when nobody is there any more. Connections are told
 *   apart by zone, and each container has its own, so they begin anew when a port goes to another one.
 * - raw: what a container sends to 127.0.0.1 of the machine by way of the bridge is not for it (`route_localnet` would let it in).
 * - published: from outside, from the machine itself and from containers, each to an address of this machine. DNS queries to the gateway go to
 *   the forwarder, even if a container has published port 53.
 * - leaving: nobody outside knows the way to a container, so its packets leave in the machine's name. So do those to a published port from
 *   the same bridge or from 127.0.0.1: the answer must come by the machine, or nobody would recognise it.
 * - forward: from outside only published ports are reached.
 */
export function natTable({ bridge, subnets, ports }: NatRules): string {
  const ranges = subnets.join(', ');
  const elements = ports.flatMap(elementsOf);
  const listElements = (map: string) => {
    const own = elements.filter(([name]) => name === map).map(([, element]) => element);
    return own.length === 0 ? '' : `elements = { ${own.join(', ')} }`;
  };
  const dnsRules = subnets
    .flatMap((range) => parseSubnet(range) ?? [])
    .map((subnet) => formatAddress(gatewayOf(subnet)))
    .map((gateway) => {
      const match = `iifname "${bridge}" ip daddr ${gateway} meta l4proto { tcp, udp } th dport ${DNS_PORT}`;
      return `${match} dnat to ${gateway}:${DNS_FORWARDER_PORT}`;
    });
  return `add table ip ${bridge}
delete table ip ${bridge}
table ip ${bridge} {
  map ports {
    type inet_proto . inet_service : ipv4_addr . inet_service
    ${listElements('ports')}
  }
  map zones {
    typeof udp dport : ct zone
    ${listElements('zones')}
  }
  chain raw {
    type filter hook prerouting priority -300; policy accept;
    iifname "${bridge}" ip daddr 127.0.0.0/8 drop
    fib daddr type local ct original zone set udp dport map @zones
  }
  chain raw_here {
    type filter hook output priority -300; policy accept;
    fib daddr type local ct original zone set udp dport map @zones
  }
  chain published {
    type nat hook prerouting priority -100; policy accept;
    ${dnsRules.join('\n    ')}
    fib daddr type local dnat ip to meta l4proto . th dport map @ports
  }
  chain published_here {
    type nat hook output priority -100; policy accept;
    fib daddr type local dnat ip to meta l4proto . th dport map @ports
  }
  chain leaving {
    type nat hook postrouting priority 100; policy accept;
    ip saddr { ${ranges} } oifname != "${bridge}" masquerade
    ip saddr { 127.0.0.0/8, ${ranges} } oifname "${bridge}" ct status dnat masquerade
  }
  chain forward {
    type filter hook forward priority 0; policy accept;
    iifname != "${bridge}" oifname "${bridge}" ct state new,invalid ct status ! dnat drop
  }
}
`;
}
