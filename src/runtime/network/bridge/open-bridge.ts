/**
 * Finds or creates the agent's bridge and configures its addresses, rules and sysctls. Like containers, the bridge
 * outlives the agent. Each agent on a host recognizes its own bridge by a MAC address derived from its state directory.
 */
import { createHash } from 'node:crypto';
import { mkdir, realpath } from 'node:fs/promises';
import { MesoError } from '../../../base/error.js';
import { formatSubnet, gatewayOf, numberToIpv4, parseSubnet, type Subnet } from '../../../base/subnet.js';
import type { Logger } from '../../../base/system/logger.js';
import { enableIpForwarding } from '../forwarding.js';
import { isToolError, runIpJson, runNetworkTool } from '../network-tool.js';
import type { BridgeAttachmentPlan } from './bridge-plan.js';
import { findSubnet, listGatewayDevices, type Route } from './find-subnet.js';

const DEFAULT_MTU = 1500;
const BRIDGE_NAME = /^mesoctl(\d+)$/;

export interface BridgeOptions {
  /** The configured subnet. If undefined, an unused private one is chosen and persisted. */
  readonly subnet?: Subnet | undefined;
  /** The directory for state that must survive a reboot. Created if missing. */
  readonly stateDir: string;
  /** True for an agent that only stops its containers. It creates no bridge. */
  readonly isCleanup?: boolean | undefined;
  readonly logger: Logger;
}

export interface Bridge {
  readonly name: string;
  readonly subnet: Subnet;
  /** The current subnet, and earlier ones that containers still use. */
  readonly subnets: readonly string[];
  readonly mtu: number;
}

interface Link {
  readonly ifname: string;
  readonly address: string;
  readonly mtu: number;
  /** Name of the bridge to which the interface is attached. */
  readonly master: string;
}

/**
 * Creates the bridge or repairs the existing one. `previous` lists allocations that may still be in use. Throws
 * LAUNCH_FAILED.
 */
export async function createOrRepairBridge(
  options: BridgeOptions,
  previous: readonly BridgeAttachmentPlan[],
): Promise<Bridge> {
  const { stateDir, logger } = options;
  const [links, routes] = await Promise.all([
    runIpJson<Link>(['link', 'show']),
    runIpJson<Route>(['-4', 'route', 'show', 'table', 'all']),
  ]);
  const { address, found } = await identifyBridge(stateDir, links);
  if (found === undefined && options.isCleanup)
    throw new MesoError('LAUNCH_FAILED', 'cannot create the bridge: the agent was started with --recover cleanup');
  const name = found ?? (await addBridge(address, links));
  const number = Number(BRIDGE_NAME.exec(name)?.[1]);
  const subnet = await findSubnet({ subnet: options.subnet, stateDir, bridge: { name, number }, routes });
  const outside = routes.find(({ dst }) => dst === 'default')?.dev;
  const mtu = links.find(({ ifname }) => ifname === outside)?.mtu ?? DEFAULT_MTU;
  // Skip containers that are gone, as after a reboot: their subnets may now be used elsewhere.
  // Also skip those whose gateway is on another device, such as the bridge of a renamed work directory.
  const alive = previous.filter((plan) => {
    const devices = listGatewayDevices(parseSubnet(plan.subnet), routes);
    return links.some(({ ifname }) => ifname === plan.link) && (devices.length === 0 || devices.includes(name));
  });
  const lost = links.filter(({ ifname, master }) => master !== name && alive.some(({ link }) => link === ifname));
  const subnets = [...new Set([formatSubnet(subnet), ...alive.map((plan) => plan.subnet)])];
  const before = routes.flatMap(({ dst = '', dev }) => (dev === name && dst.includes('/') ? [dst] : []));
  const lines = [
    ...before.filter((range) => !subnets.includes(range)).map((range) => `address flush dev ${name} to ${range}`),
    ...subnets.map((range) => `address replace ${gatewayIn(range)} brd + dev ${name}`),
    `link set ${name} mtu ${mtu} up`,
    ...lost.map(({ ifname }) => `link set ${ifname} master ${name}`),
  ];
  await runNetworkTool('ip', ['-batch', '-'], `${lines.join('\n')}\n`);
  await enableIpForwarding(name, stateDir, logger);
  logger.info({ bridge: name, subnet: formatSubnet(subnet), found: found !== undefined }, 'container bridge is ready');
  return { name, subnet, subnets, mtu };
}

/** Whether the host has the bridge of this state directory. After a rename of the directory, it does not. */
export async function hasBridge(stateDir: string): Promise<boolean> {
  return (await identifyBridge(stateDir, await runIpJson<Link>(['link', 'show']))).found !== undefined;
}

/** Returns the MAC address of the agent's bridge, and the name of the bridge if it exists. */
async function identifyBridge(stateDir: string, links: readonly Partial<Link>[]) {
  await mkdir(stateDir, { recursive: true, mode: 0o700 });
  const address = hardwareAddressOf(await realpath(stateDir));
  const found = links.find((link) => link.address === address && BRIDGE_NAME.test(link.ifname ?? ''))?.ifname;
  return { address, found };
}

/** Derives a locally administered MAC address, which cannot collide with a physical card. */
function hardwareAddressOf(stateDir: string): string {
  const hash = createHash('sha256').update(stateDir).digest();
  return ['02', ...[...hash.subarray(0, 5)].map((byte) => byte.toString(16).padStart(2, '0'))].join(':');
}

async function addBridge(address: string, links: readonly Partial<Link>[]): Promise<string> {
  const taken = new Set(links.map(({ ifname }) => ifname));
  for (let number = 0; ; number += 1) {
    const name = `mesoctl${number}`;
    if (taken.has(name)) continue;
    try {
      await runNetworkTool('ip', ['link', 'add', name, 'address', address, 'type', 'bridge']);
      return name;
    } catch (error) {
      // Another agent took this name first.
      if (!isToolError(error, 'EEXIST')) throw error;
    }
  }
}

function gatewayIn(range: string): string {
  const subnet = parseSubnet(range);
  return subnet === undefined ? range : `${numberToIpv4(gatewayOf(subnet))}/${subnet.prefixLength}`;
}
