/**
 * The bridge of this agent on the machine: found, or made, with addresses, rules and the settings of the kernel that it needs. It stays when the
 * agent ends, as its containers do. Agents beside each other have one each, told apart by its hardware address, which comes from where
 * the agent keeps its state.
 */
import { createHash } from 'node:crypto';
import { mkdir, realpath } from 'node:fs/promises';
import { messageOf } from '../../../base/error.js';
import type { Logger } from '../../../base/system/logger.js';
import type { BridgePlan } from './bridge-plan.js';
import { findSubnet, type Route } from './find-subnet.js';
import { allowForwarding } from './forwarding.js';
import { listByIp, runNetworkTool } from './network-tool.js';
import { formatAddress, formatSubnet, gatewayOf, parseSubnet, type Subnet } from './subnet.js';

const DEFAULT_MTU = 1500;
const BRIDGE_NAME = /^mesoctl(\d+)$/;

export interface BridgeOptions {
  /** undefined: private addresses that this machine does not use, and the same ones from then on. */
  readonly subnet?: Subnet | undefined;
  /** A directory for what is to be the same after a reboot. Made if missing. */
  readonly stateDir: string;
  readonly logger: Logger;
}

export interface Bridge {
  readonly name: string;
  readonly subnet: Subnet;
  /** That one, and those that containers still have from before it was changed. */
  readonly subnets: readonly string[];
  readonly mtu: number;
}

interface Link {
  readonly ifname: string;
  readonly address: string;
  readonly mtu: number;
  /** The bridge that it belongs to. */
  readonly master: string;
}

/** Again for one that is there puts right what others changed. `earlier`: what containers may have of it. Throws MesoError LAUNCH_FAILED. */
export async function openBridge(options: BridgeOptions, earlier: readonly BridgePlan[]): Promise<Bridge> {
  const { stateDir, logger } = options;
  await mkdir(stateDir, { recursive: true, mode: 0o700 });
  const [links, routes] = await Promise.all([
    listByIp<Link>(['link', 'show']),
    listByIp<Route>(['-4', 'route', 'show', 'table', 'all']),
  ]);
  const address = hardwareAddressOf(await realpath(stateDir));
  const found = links.find((link) => link.address === address && BRIDGE_NAME.test(link.ifname ?? ''))?.ifname;
  const name = found ?? (await addBridge(address, links));
  const number = Number(BRIDGE_NAME.exec(name)?.[1]);
  const subnet = await findSubnet({ subnet: options.subnet, stateDir, bridge: { name, number }, routes });
  const outside = routes.find(({ dst }) => dst === 'default')?.dev;
  const mtu = links.find(({ ifname }) => ifname === outside)?.mtu ?? DEFAULT_MTU;
  // Containers that are gone, as after a reboot, need none, and their addresses may be somebody else's now.
  const alive = earlier.filter(({ link }) => links.some(({ ifname }) => ifname === link));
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
  await allowForwarding(name, stateDir, logger);
  logger.info({ bridge: name, subnet: formatSubnet(subnet), found: found !== undefined }, 'bridge for containers');
  return { name, subnet, subnets, mtu };
}

/** Locally administered, so no card has it. */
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
      // Another agent was quicker.
      if (!messageOf(error).includes('File exists')) throw error;
    }
  }
}

function gatewayIn(range: string): string {
  const subnet = parseSubnet(range);
  return subnet === undefined ? range : `${formatAddress(gatewayOf(subnet))}/${subnet.prefixLength}`;
}
