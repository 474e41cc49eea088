/**
 * Detects published ports that another process or agent on the host already uses. One of the two would silently receive
 * no traffic.
 */
import { readFile } from 'node:fs/promises';
import { MesoError } from '../../../base/error.js';
import { isPortInUse } from '../../../net/port-use.js';
import type { PortMapping } from '../network.js';
import { portKey } from './nat-rules.js';
import { isToolError, runNetworkTool } from './network-tool.js';

/**
 * Throws LAUNCH_FAILED on a port conflict. Call it after publishing, so that at least one of two racing agents sees the
 * other.
 */
export async function checkPortConflicts(bridge: string, ports: readonly PortMapping[]): Promise<void> {
  if (ports.length === 0) return;
  const devices = await readFile('/proc/net/dev', 'utf8');
  const others = (devices.match(/\bmesoctl\d+(?=:)/g) ?? []).filter((name) => name !== bridge);
  await requireFreePorts(ports, others);
}

/** Throws LAUNCH_FAILED if a process has bound one of the host ports, or one of `bridges` publishes it. */
export async function requireFreePorts(ports: readonly PortMapping[], bridges: readonly string[] = []): Promise<void> {
  await Promise.all(
    ports.map(async (port) => {
      const owner = (await isPortInUse(port.protocol, port.hostPort))
        ? 'another process'
        : await findPublisher(bridges, port);
      if (owner !== undefined)
        throw new MesoError(
          'LAUNCH_FAILED',
          `host port ${port.hostPort}/${port.protocol} is already in use by ${owner}`,
        );
    }),
  );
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
