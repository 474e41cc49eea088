/**
 * The built-in `bridge` network, which gives containers IP addresses and published ports without CNI plugins. See
 * DESIGN.md.
 *
 * Only the isolator persists allocations; `recover` restores them.
 */

import { readFile } from 'node:fs/promises';
import { getErrorMessage, MesoError } from '../../../base/error.js';
import {
  formatSubnet,
  gatewayOf,
  ipv4ToNumber,
  isAssignable,
  isIpv4,
  nextFreeAddress,
  numberToIpv4,
  parseSubnet,
  type Subnet,
} from '../../../base/subnet.js';
import { requireFreePorts } from '../free-ports.js';
import type {
  AttachedInterface,
  AttachRequest,
  InterfaceRequest,
  Network,
  NetworkLimits,
  PortMapping,
  RecoveredInterface,
} from '../network.js';
import { isToolError, runNetworkTool } from '../network-tool.js';
import { BridgeMonitor, type BridgeMonitorOptions, listPublishedPorts } from './bridge-monitor.js';
import { type BridgeAttachmentPlan, parseBridgeAttachmentPlan } from './bridge-plan.js';
import { connectContainerToBridge, disconnectContainer } from './connect.js';
import { diagnoseBridge } from './diagnose-bridge.js';
import { portKey } from './nat-rules.js';
import { hasBridge } from './open-bridge.js';
import { countDroppedPackets, countHandshakes, requirePrivateRuleSupport } from './private-rules.js';
import { withCeilings } from './shaping.js';

/** Allowed prefix lengths. Smaller subnets fit no container, and larger ones are not private. */
const PREFIX_LENGTHS = { min: 8, max: 29 } as const;

export interface BridgeNetworkOptions extends Omit<BridgeMonitorOptions, 'subnet'> {
  /** The subnet in CIDR notation, such as "10.1.2.0/22". If undefined, one is chosen and persisted. */
  readonly subnet?: string | undefined;
  /** The highest rates of each new container. */
  readonly ceilings?: NetworkLimits | undefined;
}

/**
 * Creates the bridge network. The host is not modified until a container needs it. Throws MesoError BAD_INPUT for an
 * invalid subnet.
 */
export function createBridgeNetwork({ subnet, ...options }: BridgeNetworkOptions): Network {
  return new BridgeNetwork({ ...options, subnet: subnet === undefined ? undefined : checkSubnet(subnet) });
}

function checkSubnet(text: string): Subnet {
  const subnet = parseSubnet(text);
  if (subnet !== undefined && subnet.prefixLength >= PREFIX_LENGTHS.min && subnet.prefixLength <= PREFIX_LENGTHS.max)
    return subnet;
  throw new MesoError('BAD_INPUT', `invalid container subnet "${text}": use an IPv4 CIDR range, such as 10.1.2.0/24`);
}

class BridgeNetwork implements Network {
  readonly name = 'bridge';
  readonly supportsPrivatePorts: boolean;
  readonly supportsLimits = true;
  readonly #plans = new Map<string, BridgeAttachmentPlan>();
  #lastAddress = 0;
  #supportCheck: Promise<void> | undefined;
  #opening: Promise<BridgeMonitor> | undefined;

  constructor(private readonly options: BridgeMonitorOptions & Pick<BridgeNetworkOptions, 'ceilings'>) {
    options.scopes?.onChange(async () => (await this.#opening)?.nat.refresh());
    const { privatePorts } = options;
    this.supportsPrivatePorts = privatePorts !== undefined;
    if (!privatePorts?.isEnforced) return;
    privatePorts.filter = {
      requireSupport: () => this.#requirePrivateRuleSupport(),
      apply: async () => (await (privatePorts.hasGuards ? this.#openIfAllowed() : this.#opening))?.nat.refresh(),
      countHandshakes: async () => countHandshakes((await this.#open()).bridge.name),
      countDroppedPackets: async () => countDroppedPackets((await this.#open()).bridge.name),
    };
  }

  /**
   * Rejects if the kernel does not support the rules of private ports. Installing them anyway would fail every write of
   * the NAT table, and so the launches of all other tasks.
   */
  #requirePrivateRuleSupport(): Promise<void> {
    this.#supportCheck ??= requirePrivateRuleSupport(this.options.privatePorts?.taskCgroup).catch((error: unknown) => {
      this.#supportCheck = undefined;
      throw error;
    });
    return this.#supportCheck;
  }

  async recover(previous: readonly RecoveredInterface[]): Promise<void> {
    for (const { containerId, plan } of previous) {
      const read = parseBridgeAttachmentPlan(plan);
      if (read !== undefined) this.#plans.set(containerId, read);
    }
    this.#lastAddress = Math.max(0, ...[...this.#plans.values()].map(({ address }) => ipv4ToNumber(address)));
    await this.#openIfAllowed();
  }

  async plan({
    containerId,
    info,
    limits,
    portMappings,
    privatePorts,
    role,
    scopes,
  }: AttachRequest): Promise<BridgeAttachmentPlan> {
    const wanted = wantedAddress(info);
    const { subnet } = (await this.#open()).bridge;
    if (privatePorts !== undefined && this.options.privatePorts?.isEnforced) await this.#requirePrivateRuleSupport();
    const address = this.#takeAddress(subnet, wanted);
    const plan: BridgeAttachmentPlan = {
      link: `veth${containerId.replaceAll('-', '').slice(0, 11)}`,
      address: numberToIpv4(address),
      subnet: formatSubnet(subnet),
      ports: portMappings,
      role,
      scopes,
      privatePorts,
      limits: withCeilings(limits, this.options.ceilings),
    };
    this.#plans.set(containerId, plan);
    return plan;
  }

  async attach(request: AttachRequest, plan: unknown): Promise<AttachedInterface> {
    const own = parseBridgeAttachmentPlan(plan);
    if (own === undefined)
      throw new MesoError('LAUNCH_FAILED', 'network bridge: the stored interface configuration is invalid');
    const monitor = await this.#open();
    try {
      const publishing = monitor.nat
        .publish(listPublishedPorts(own))
        .then(() => checkPortConflicts(monitor.bridge.name, own.ports));
      const connecting = connectContainerToBridge(monitor.bridge, own, request);
      await allOf([connecting, publishing, monitor.nat.refresh(), monitor.checkFirewalls()]);
      requireScopeRules(own, monitor.nat.scopeError);
    } catch (error) {
      // Restore the bridge if it was missing, so that the next launch succeeds.
      await monitor.repair().catch(() => undefined);
      throw error;
    }
    const subnet = parseSubnet(own.subnet);
    return {
      addresses: [{ version: 4, address: own.address }],
      hostAddress: subnet && numberToIpv4(gatewayOf(subnet)),
      dnsForwarder: await monitor.dnsForwarderIn(own.subnet),
    };
  }

  async detach({ containerId }: InterfaceRequest, plan: unknown): Promise<void> {
    const own = parseBridgeAttachmentPlan(plan);
    if (own === undefined) return;
    const nat = (await this.#openIfAllowed())?.nat;
    const ports = listPublishedPorts(own);
    await allOf([disconnectContainer(own), nat?.withdraw(ports)]);
    this.#plans.delete(containerId);
    // Republish ports that another container also has: after a restart, it is unknown which published last.
    const others = [...this.#plans.values()].flatMap(listPublishedPorts);
    const shared = others.filter((other) => ports.some((port) => portKey(port) === portKey(other)));
    await allOf([nat?.publish(shared), nat?.refresh()]);
  }

  async findProblem(): Promise<string | undefined> {
    const monitor = await this.#opening?.catch(() => undefined);
    const problem = monitor === undefined ? (await diagnoseBridge())[0] : (await monitor.checkFirewalls()).forwarding;
    return problem && `${problem.found}: ${problem.remedy}`;
  }

  #takeAddress(subnet: Subnet, wanted: string | undefined): number {
    const taken = new Set([...this.#plans.values()].map(({ address }) => ipv4ToNumber(address)));
    if (wanted !== undefined) {
      const address = ipv4ToNumber(wanted);
      if (isAssignable(subnet, address) && !taken.has(address)) return address;
      const reason = taken.has(address)
        ? 'is already in use'
        : `is not an assignable address in ${formatSubnet(subnet)}`;
      throw new MesoError('LAUNCH_FAILED', `network bridge: the address ${wanted} ${reason}`);
    }
    const address = nextFreeAddress(subnet, this.#lastAddress, taken);
    if (address === undefined)
      throw new MesoError('LAUNCH_FAILED', `network bridge: no free addresses in ${formatSubnet(subnet)}`);
    this.#lastAddress = address;
    return address;
  }

  /** Resolves to undefined in a cleanup run that has no bridge. Its containers may be on the bridge of another agent. */
  async #openIfAllowed(): Promise<BridgeMonitor | undefined> {
    const { isCleanup, stateDir } = this.options;
    return isCleanup && !(await hasBridge(stateDir)) ? undefined : this.#open();
  }

  #open(): Promise<BridgeMonitor> {
    this.#opening ??= BridgeMonitor.open(this.options, () => [...this.#plans.values()]).catch((error: unknown) => {
      this.#opening = undefined;
      throw new MesoError('LAUNCH_FAILED', `cannot create the network bridge: ${getErrorMessage(error)}`, {
        cause: error,
        suggestions: error instanceof MesoError ? error.suggestions : [],
      });
    });
    return this.#opening;
  }
}

/** Waits for all promises before throwing the first error, so that cleanup cannot race with setup. */
async function allOf(operations: readonly (Promise<unknown> | undefined)[]): Promise<void> {
  const failed = (await Promise.allSettled(operations.filter((one) => one !== undefined))).find(
    (result) => result.status === 'rejected',
  );
  if (failed !== undefined) throw failed.reason;
}

/** Returns the IP address that the task requests, if any. Throws LAUNCH_FAILED for unsupported network options. */
function wantedAddress({ groups = [], ip_addresses: addresses = [] }: AttachRequest['info']): string | undefined {
  const [first] = addresses;
  const unsupported = [
    groups.length > 0 && 'groups',
    addresses.length > 1 && 'multiple ip_addresses',
    (first?.protocol === 'IPv6' || first?.ip_address?.includes(':')) && 'IPv6 ip_addresses',
  ].find((what) => typeof what === 'string');
  if (unsupported !== undefined)
    throw new MesoError('LAUNCH_FAILED', `the network bridge does not support ${unsupported} in network_infos`);
  const address = first?.ip_address;
  if (address === undefined || isIpv4(address)) return address;
  throw new MesoError('LAUNCH_FAILED', `"${address}" in network_infos is not a valid IP address`);
}

/** Every task joins the default scope, and starts even without its VIPs. A second scope is one that the task has asked for. */
function requireScopeRules({ scopes = [] }: BridgeAttachmentPlan, error: string | undefined): void {
  if (error === undefined || scopes.length <= 1) return;
  const message = `network bridge: cannot install the rules of scopes, which need Linux 5.9 or later: ${error}`;
  throw new MesoError('LAUNCH_FAILED', message);
}

/**
 * Detects published ports that another process or agent on the host already uses. Throws LAUNCH_FAILED on a port
 * conflict. Call it after publishing, so that at least one of two racing agents sees the other.
 */
async function checkPortConflicts(bridge: string, ports: readonly PortMapping[]): Promise<void> {
  if (ports.length === 0) return;
  const devices = await readFile('/proc/net/dev', 'utf8');
  const others = (devices.match(/\bmesoctl\d+(?=:)/g) ?? []).filter((name) => name !== bridge);
  await requireFreePorts(ports, (port) => findPublisher(others, port));
}

async function findPublisher(bridges: readonly string[], port: PortMapping): Promise<string | undefined> {
  for (const bridge of bridges) {
    try {
      await runNetworkTool('nft', ['get', 'element', 'ip', bridge, 'ports', `{ ${portKey(port)} }`]);
      return `a container of another agent (bridge ${bridge})`;
    } catch (error) {
      if (!isToolError(error, 'ENOENT')) throw error;
    }
  }
  return undefined;
}
