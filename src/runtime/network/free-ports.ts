/** Detects host ports that are already in use. Either the task or the port's owner would silently receive no traffic. */
import { MesoError } from '../../base/error.js';
import { isPortInUse } from '../../net/port-use.js';
import type { PortMapping } from './network.js';

/**
 * Throws LAUNCH_FAILED if a process has bound one of the host ports. `findOwner` names an owner without a socket,
 * such as a NAT rule.
 */
export async function requireFreePorts(
  ports: readonly PortMapping[],
  findOwner?: (port: PortMapping) => Promise<string | undefined>,
): Promise<void> {
  await Promise.all(
    ports.map(async (port) => {
      const owner = (await isPortInUse(port.protocol, port.hostPort)) ? 'another process' : await findOwner?.(port);
      if (owner !== undefined)
        throw new MesoError(
          'LAUNCH_FAILED',
          `host port ${port.hostPort}/${port.protocol} is already in use by ${owner}`,
        );
    }),
  );
}
