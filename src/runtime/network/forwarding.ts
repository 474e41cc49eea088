/**
 * Turns on IP forwarding for containers without turning the machine into a router. If forwarding was off, a table of its own drops forwarded
 * packets that neither come from a container nor go to one. The table is installed before forwarding is turned on.
 *
 * Once forwarding is on, the kernel no longer shows that it was off. The agent therefore records that fact for the current boot, and restores the
 * table after a firewall reload has removed it.
 */
import { mkdir, readFile, readlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { getErrorMessage, MesoError } from '../../base/error.js';
import { writeDurably } from '../../base/system/durable-file.js';
import type { Logger } from '../../base/system/logger.js';
import { Semaphore } from '../../base/system/semaphore.js';
import { runIpJson, runNetworkTool } from './network-tool.js';

/** Name of the nft filter table, shared by all agents on the host. */
const TABLE = 'mesoctl_forwarding';
const IP_FORWARD = 'net/ipv4/ip_forward';
/** The host ends of veth pairs that this agent, Docker, CNI plugins and Calico create. */
const CONTAINER_VETH = /^(veth|cali)[0-9a-f]{7,11}$/;
/** Matches container bridges by name, because the ports of an LXC bridge have no recognizable names. */
const CONTAINER_BRIDGE = /^(mesoctl|lxcbr)\d+$/;

/** The bridges and veth interfaces that connected the machine to its networks while forwarding was off. All others lead to containers. */
interface GuardRecord {
  /** Identifies the boot and the network namespace in which forwarding was off. */
  readonly boot: string;
  readonly hostBridges: readonly string[];
  readonly hostVeths: readonly string[];
}

interface Link {
  readonly ifname: string;
  readonly master: string;
  readonly linkinfo: { readonly info_kind?: string };
}

/** Serializes the launches that enable forwarding, which write the same record. */
const enabling = new Semaphore(1);

/** Enables IP forwarding for the built-in bridge. Throws MesoError LAUNCH_FAILED. */
export async function enableIpForwarding(bridge: string, stateDir: string, logger: Logger): Promise<void> {
  // Published ports are then reachable at 127.0.0.1 too. The NAT table drops any other use of this setting.
  await turnOn(`net/ipv4/conf/${bridge}/route_localnet`);
  await enableContainerForwarding(stateDir, logger);
}

/** Enables IP forwarding, installing the filter table first if forwarding was off. Throws MesoError LAUNCH_FAILED. */
export function enableContainerForwarding(stateDir: string, logger: Logger): Promise<void> {
  return enabling.run(() => filterAndEnable(stateDir, logger));
}

async function filterAndEnable(stateDir: string, logger: Logger): Promise<void> {
  if (await isOn(IP_FORWARD)) return restoreForwardingFilterTable(stateDir, logger);
  // If forwarding was turned off again, as by `sysctl --system`, the first record and the operator's rules stay valid.
  const record = (await readRecord(stateDir)) ?? (await findHostInterfaces());
  await mkdir(stateDir, { recursive: true, mode: 0o700 });
  await writeDurably(recordPath(stateDir), JSON.stringify(record));
  if (!(await isGuardInstalled())) await installGuard(record);
  await turnOn(IP_FORWARD);
  logger.warn(
    { table: TABLE },
    'turned on net.ipv4.ip_forward for containers; an nft table drops all other forwarded traffic. To use this host as a router, enable forwarding before the agent starts',
  );
}

/** Installs the table again if this agent turned forwarding on and the table is gone. Rules that an operator added to it are left alone. */
export async function restoreForwardingFilterTable(stateDir: string, logger: Logger): Promise<void> {
  const record = await readRecord(stateDir);
  if (record === undefined || (await isGuardInstalled())) return;
  logger.warn({ table: TABLE }, 'the nft table that limits forwarding to containers was removed; restoring it');
  await installGuard(record);
}

export function isForwardingOn(): Promise<boolean> {
  return isOn(IP_FORWARD);
}

/**
 * Finds the host's own bridges and veth interfaces. A bridge belongs to the host if it has a non-container port. An
 * idle Docker bridge has no ports.
 */
async function findHostInterfaces(): Promise<GuardRecord> {
  const links = await runIpJson<Link>(['-details', 'link', 'show']);
  const others = links.filter(({ ifname = '' }) => !CONTAINER_VETH.test(ifname));
  const namesOf = (kind: string) =>
    others.flatMap(({ ifname = '', linkinfo, master }) =>
      linkinfo?.info_kind === kind && master === undefined && !ifname.includes('"') ? [ifname] : [],
    );
  const hostBridges = namesOf('bridge').filter(
    (name) => !CONTAINER_BRIDGE.test(name) && others.some(({ master }) => master === name),
  );
  return { boot: await readBoot(), hostBridges, hostVeths: namesOf('veth') };
}

function isGuardInstalled(): Promise<boolean> {
  return runNetworkTool('nft', ['list', 'table', 'ip', TABLE]).then(
    () => true,
    () => false,
  );
}

/**
 * Installs the forwarding filter table. It allows veth traffic because CNI plugins such as ptp use no bridge. With
 * br_netfilter, traffic within a host bridge also passes this hook.
 */
async function installGuard({ hostBridges, hostVeths }: GuardRecord): Promise<void> {
  const accept = (kind: string, hostNames: readonly string[]) =>
    ['iif', 'oif'].map((side) => {
      const except = hostNames.length === 0 ? '' : `${side}name != { "${hostNames.join('", "')}" }`;
      return `meta ${side}kind "${kind}" ${except} accept`;
    });
  const rules = [
    ...accept('bridge', hostBridges),
    ...accept('veth', hostVeths),
    ...hostBridges.map((name) => `iifname "${name}" oifname "${name}" accept`),
  ];
  const table = `add table ip ${TABLE}
delete table ip ${TABLE}
table ip ${TABLE} {
  chain forward {
    type filter hook forward priority 0; policy accept;
    ${rules.join('\n    ')}
    drop
  }
}
`;
  await runNetworkTool('nft', ['-f', '-'], table);
}

/** Reads the forwarding record. Returns undefined unless this agent has enabled forwarding since the last boot. */
async function readRecord(stateDir: string): Promise<GuardRecord | undefined> {
  const record = await readFile(recordPath(stateDir), 'utf8')
    .then((text) => JSON.parse(text) as GuardRecord)
    .catch(() => undefined);
  return record !== undefined && record.boot === (await readBoot()) ? record : undefined;
}

function recordPath(stateDir: string): string {
  return join(stateDir, 'forwarding.json');
}

async function readBoot(): Promise<string> {
  const bootId = await readFile('/proc/sys/kernel/random/boot_id', 'utf8');
  return `${bootId.trim()} ${await readlink('/proc/self/ns/net')}`;
}

async function isOn(setting: string): Promise<boolean> {
  return (await readFile(`/proc/sys/${setting}`, 'utf8')).trim() !== '0';
}

async function turnOn(setting: string): Promise<void> {
  try {
    if (!(await isOn(setting))) await writeFile(`/proc/sys/${setting}`, '1');
  } catch (error) {
    const name = setting.replaceAll('/', '.');
    throw new MesoError('LAUNCH_FAILED', `cannot turn on ${name}: ${getErrorMessage(error)}`, {
      cause: error,
      suggestions: [`sysctl -w ${name}=1`],
    });
  }
}
