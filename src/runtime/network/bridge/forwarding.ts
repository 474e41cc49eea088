/**
 * Turns on IP forwarding for containers without turning the machine into a router. If forwarding was off, a table of its own drops forwarded
 * packets that neither enter nor leave a container bridge. The table is installed before forwarding is turned on.
 *
 * Once forwarding is on, the kernel no longer shows that it was off. The agent therefore records that fact for the current boot, and restores the
 * table after a firewall reload has removed it.
 */
import { readFile, readlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { MesoError, messageOf } from '../../../base/error.js';
import { writeDurably } from '../../../base/system/durable-file.js';
import type { Logger } from '../../../base/system/logger.js';
import { listByIp, runNetworkTool } from './network-tool.js';

/** All agents of a machine share this table. */
const TABLE = 'mesoctl_forwarding';
const IP_FORWARD = 'net/ipv4/ip_forward';

interface GuardRecord {
  /** The boot and the network namespace in which forwarding was off. */
  readonly boot: string;
  /** Bridges that had an address while forwarding was off. They connect the machine to its networks, and do not count as container bridges. */
  readonly hostBridges: readonly string[];
}

/** Throws MesoError LAUNCH_FAILED. */
export async function allowForwarding(bridge: string, stateDir: string, logger: Logger): Promise<void> {
  // Published ports are then reachable at 127.0.0.1 too. The NAT table drops any other use of this setting.
  await turnOn(`net/ipv4/conf/${bridge}/route_localnet`);
  if (await isOn(IP_FORWARD)) return restoreForwardingGuard(stateDir, logger);
  const bridges = await listByIp<{ readonly ifname: string }>(['-4', 'address', 'show', 'type', 'bridge']);
  // A CNI plugin turns forwarding on right after it has given its bridge an address.
  if (await isOn(IP_FORWARD)) return;
  const hostBridges = bridges.flatMap(({ ifname }) => ifname ?? []).filter((name) => !/^mesoctl\d+$|"/.test(name));
  const record: GuardRecord = { boot: await readBoot(), hostBridges };
  await writeDurably(recordPath(stateDir), JSON.stringify(record));
  await installGuard(record);
  await turnOn(IP_FORWARD);
  logger.warn(
    { bridge, table: TABLE },
    'turned on net.ipv4.ip_forward for containers; an nft table drops all other forwarded traffic. If this machine is to route, turn forwarding on before the agent starts',
  );
}

/** Installs the table again if this agent turned forwarding on and the table is gone. Rules that an operator added to it are left alone. */
export async function restoreForwardingGuard(stateDir: string, logger: Logger): Promise<void> {
  const record = await readFile(recordPath(stateDir), 'utf8')
    .then((text) => JSON.parse(text) as GuardRecord)
    .catch(() => undefined);
  if (record === undefined || record.boot !== (await readBoot())) return;
  const isInstalled = await runNetworkTool('nft', ['list', 'table', 'ip', TABLE]).then(
    () => true,
    () => false,
  );
  if (isInstalled) return;
  logger.warn({ table: TABLE }, 'the nft table that limits forwarding to containers was removed; restoring it');
  await installGuard(record);
}

export function isForwardingOn(): Promise<boolean> {
  return isOn(IP_FORWARD);
}

/** A bridge that appears later belongs to an agent, Docker or a CNI plugin. With br_netfilter, traffic within a host bridge passes this hook too. */
async function installGuard({ hostBridges }: GuardRecord): Promise<void> {
  const names = hostBridges.map((name) => `"${name}"`);
  const except = (key: string) => (names.length === 0 ? '' : `${key} != { ${names.join(', ')} }`);
  const table = `add table ip ${TABLE}
delete table ip ${TABLE}
table ip ${TABLE} {
  chain forward {
    type filter hook forward priority 0; policy accept;
    meta iifkind "bridge" ${except('iifname')} accept
    meta oifkind "bridge" ${except('oifname')} accept
    ${names.map((name) => `iifname ${name} oifname ${name} accept`).join('\n    ')}
    drop
  }
}
`;
  await runNetworkTool('nft', ['-f', '-'], table);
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
    throw new MesoError('LAUNCH_FAILED', `cannot turn on ${name}: ${messageOf(error)}`, {
      cause: error,
      suggestions: [`sysctl -w ${name}=1`],
    });
  }
}
