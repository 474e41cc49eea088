/** Detects published ports that another process or agent on the host already uses. */
import { readFile } from 'node:fs/promises';
import { requireFreePorts } from '../free-ports.js';
import type { PortMapping } from '../network.js';
import { isToolError, runNetworkTool } from '../network-tool.js';
import { portKey } from './nat-rules.js';

/**
 * Throws LAUNCH_FAILED on a port conflict. Call it after publishing, so that at least one of two racing agents sees the
 * other.
 */
export async function checkPortConflicts(bridge: string, ports: readonly PortMapping[]): Promise<void> {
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
