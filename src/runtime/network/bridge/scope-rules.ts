/**
 * Generates the nft chains that translate the virtual addresses of scopes (DESIGN.md#scopes). Packets are dispatched by
 * their source, so a scope affects only its members:
 *
 *     scopes --source--> scope_KEY --destination--> scope_KEY_ADDRESS --port--> a backend, or reject
 */
import { createHash } from 'node:crypto';
import { networkInterfaces } from 'node:os';
import { isDeepStrictEqual } from 'node:util';
import {
  formatSubnet,
  gatewayOf,
  ipv4ToNumber,
  numberToIpv4,
  type Subnet,
  subnetContains,
} from '../../../base/subnet.js';
import type { Logger } from '../../../base/system/logger.js';
import { isLoopback } from '../../../net/ip.js';
import type { Port, Service } from '../../../wire/gen/mesoctl-scopes.js';
import type { DirectAddresses } from '../agent-address.js';
import type { ScopeStore } from '../scope-store.js';
import type { BridgeAttachmentPlan } from './bridge-plan.js';
import type { NftChain } from './nat-rules.js';

/** A reset is immediate, whereas the kernel rate-limits ICMP errors. */
const REJECT = { tcp: 'reject with tcp reset', other: 'reject' } as const;
/** Fewer backends get one rule each, because the kernel's time to load a table grows with the square of its maps. */
const MIN_BACKENDS_FOR_MAP = 32;

interface Host {
  /** The host's address on the bridge. It replaces the address of an agent that listens on loopback. */
  readonly gateway: string;
  readonly subnet: Subnet;
  readonly addresses: ReadonlySet<string>;
  readonly direct: DirectAddresses;
}

export class ScopeRules {
  #cache = new WeakMap<readonly Service[], readonly NftChain[]>();
  #direct: DirectAddresses = new Map();
  #hasReportedOverlap = false;

  constructor(
    private readonly store: Pick<ScopeStore, 'servicesOf'>,
    private readonly logger: Pick<Logger, 'error'>,
  ) {}

  /** Returns no chains unless a container is in a scope that has services. */
  chainsFor(
    bridge: string,
    subnet: Subnet,
    plans: readonly BridgeAttachmentPlan[],
    direct = this.#direct,
  ): readonly NftChain[] {
    if (!isDeepStrictEqual(direct, this.#direct)) this.#cache = new WeakMap();
    this.#direct = direct;
    const members = this.#membersOf(plans);
    if (members.size === 0) return [];
    const chains = [...members.keys()].flatMap((key) => this.#chainsOfScope(key, subnet));
    const names = new Set(chains.map(({ name }) => name));
    const dispatch = (prefix: string) =>
      [...members]
        .filter(([key]) => names.has(`${prefix}_${key}`))
        .map(([key, addresses]) => `ip saddr { ${addresses.join(', ')} } jump ${prefix}_${key}`);
    const base = (name: string, type: string, priority: number, rules: readonly string[]): NftChain => ({
      name,
      hook: `type ${type} hook prerouting priority ${priority}`,
      rules: [`iifname != "${bridge}" return`, ...rules],
    });
    return [
      ...chains,
      base('scope_zones', 'filter', -299, [
        ...dispatch('tcp_zones'),
        'meta l4proto != udp return',
        ...dispatch('zones'),
      ]),
      base('scopes', 'nat', -102, dispatch('scope')),
      // If no other NAT rule has claimed a rewritten packet, it is for a process on the host network.
      base('scope_host', 'nat', 99, ['fib daddr type local meta l4proto { tcp, udp } dnat to ip daddr : th dport']),
    ];
  }

  #membersOf(plans: readonly BridgeAttachmentPlan[]): ReadonlyMap<string, readonly string[]> {
    const members = new Map<string, string[]>();
    for (const { address, scopes = [] } of plans)
      for (const key of scopes) {
        if (!members.has(key) && this.store.servicesOf(key).length > 0) members.set(key, []);
        members.get(key)?.push(address);
      }
    return members;
  }

  #chainsOfScope(key: string, subnet: Subnet): readonly NftChain[] {
    const services = this.store.servicesOf(key);
    const cached = this.#cache.get(services);
    if (cached !== undefined) return cached;
    this.#reportOverlap(services, subnet);
    const gateway = numberToIpv4(gatewayOf(subnet));
    const chains = buildScopeChains(key, services, {
      gateway,
      subnet,
      addresses: hostAddresses(),
      direct: this.#direct,
    });
    this.#cache.set(services, chains);
    return chains;
  }

  /**
   * A container looks for an address of its own subnet on the link, so its packets miss the gateway's rules. Only the
   * agent knows its bridge subnet, and it learns single addresses instead of --scope-subnet.
   */
  #reportOverlap(services: readonly Service[], subnet: Subnet): void {
    const service = services.find(({ address }) => subnetContains(subnet, ipv4ToNumber(address)));
    if (service === undefined || this.#hasReportedOverlap) return;
    this.#hasReportedOverlap = true;
    this.logger.error(
      { address: service.address, names: service.names, subnet: formatSubnet(subnet) },
      "a service's address overlaps the bridge subnet, so connections to it may fail or reach the wrong container; restart this agent with a --network-bridge-subnet outside the masters' --scope-subnet and all VIPs, then restart its tasks",
    );
  }
}

export function hostAddresses(): Host['addresses'] {
  return new Set(Object.values(networkInterfaces()).flatMap((list = []) => list.map(({ address }) => address)));
}

function buildScopeChains(key: string, services: readonly Service[], host: Host): readonly NftChain[] {
  const chainOf = ({ address }: Service) => `scope_${key}_${address}`;
  const resetting = services.filter(({ resets_connections }) => resets_connections);
  const zones = [
    { name: `zones_${key}`, rules: services.flatMap((service) => zoneRules(service, 'udp')) },
    { name: `tcp_zones_${key}`, rules: resetting.flatMap((service) => zoneRules(service, 'tcp')) },
  ];
  return [
    ...services.map((service) => ({ name: chainOf(service), rules: serviceRules(service, host) })),
    {
      name: `scope_${key}`,
      rules: [
        `ip daddr != { ${services.map(({ address }) => address).join(', ')} } return`,
        ...services.map((service) => `ip daddr ${service.address} jump ${chainOf(service)}`),
      ],
    },
    ...zones.filter(({ rules }) => rules.length > 0),
  ];
}

function serviceRules({ names = [], ports = [], resets_connections }: Service, host: Host): readonly string[] {
  // A nat chain sees only the first packet in a zone. Without SYN, it belongs to a connection to a former backend.
  const reset = resets_connections ? [`tcp flags & syn == 0 ${REJECT.tcp}`] : [];
  const otherPorts = names.length === 0 ? [] : [`meta l4proto tcp ${REJECT.tcp}`, REJECT.other];
  return [...reset, ...ports.flatMap((port) => portRules(port, host)), ...otherPorts];
}

/**
 * Picks each backend with equal probability. The kernel applies only one DNAT to a connection, so the packet for a
 * backend on this host is merely rewritten. The NAT rule of that published port then sends it to the current container.
 */
function portRules({ backends = [], number, protocol }: Port, host: Host): readonly string[] {
  const match = `${protocol} dport ${number}`;
  // Exclude backends that have a container's address, because traffic to them would bypass the private port rules.
  const isAllowed = (ip: string) => ip === host.gateway || !subnetContains(host.subnet, ipv4ToNumber(ip));
  const all = backends
    .map(({ ip, port }) => ({ ip: host.direct.get(`${ip}:${port}`) ?? ip, port }))
    .filter(({ ip }) => isAllowed(ip))
    .map(({ ip, port }) => ({ ip: isLoopback(ip) ? host.gateway : ip, port }));
  if (all.length === 0) return [`${match} ${protocol === 'tcp' ? REJECT.tcp : REJECT.other}`];
  const isLocal = ({ ip }: { readonly ip: string }) => ip === host.gateway || host.addresses.has(ip);
  const remote = all.filter((backend) => !isLocal(backend));
  const usesMap = remote.length >= MIN_BACKENDS_FOR_MAP;
  const rules = [
    ...all.filter(isLocal).map(({ ip, port }) => `ip daddr set ${ip} ${protocol} dport set ${port} accept`),
    ...(usesMap ? [] : remote.map(({ ip, port }) => `dnat to ${ip}:${port}`)),
  ].map((action, i) => `${match} numgen random mod ${all.length - i} 0 ${action}`);
  if (!usesMap) return rules;
  const elements = remote.map(({ ip, port }, i) => `${i} : ${ip} . ${port}`).join(', ');
  return [...rules, `${match} dnat ip addr . port to numgen random mod ${remote.length} map { ${elements} }`];
}

/** Conntrack would keep a flow on a backend that is gone. A zone for each set of backends starts a new flow. */
function zoneRules({ address, ports = [] }: Service, protocol: 'tcp' | 'udp'): readonly string[] {
  return ports
    .filter((port) => port.protocol === protocol)
    .map(({ backends = [], number }) => {
      const identity = backends.map(({ ip, port, task_id }) => `${ip}:${port} ${task_id}`).sort();
      const zone = createHash('sha256').update(identity.join()).digest().readUInt16BE() || 1;
      return `ip daddr ${address} ${protocol} dport ${number} ct original zone set ${zone}`;
    });
}
