/**
 * network/ports: detects containers that listen on unallocated host TCP ports, and kills them with
 * --enforce-container-ports. See docs/reference/protocol.md#isolators.
 */

import type { RangeList } from '../../offers/resources/resource-value.js';
import { formatRanges, toMesosRanges } from '../../offers/resources/value-text.js';
import { HostListeningPortScanner } from '../ports/listeners.js';
import { PortUsageMonitor } from '../ports/usage-monitor.js';
import type { IsolatorContext } from './definition.js';
import type { ContainerLimitation, Isolator } from './isolator.js';
import { pollingIsolator } from './polling-isolator.js';

interface NetworkPortsSettings extends IsolatorContext {
  readonly containerPortsWatchIntervalMs: number;
  readonly enforcesPorts: boolean;
  readonly checksAgentPortsOnly: boolean;
  /** The ports to check. Undefined means all. */
  readonly isolatedPorts?: RangeList | undefined;
}

export function networkPortsIsolator(settings: NetworkPortsSettings): Isolator {
  const { containerPortsWatchIntervalMs: watchIntervalMs, enforcesPorts: enforces, logger } = settings;
  const checkedPorts = settings.checksAgentPortsOnly ? settings.offeredPorts : settings.isolatedPorts;
  const monitor = new PortUsageMonitor(
    { watchIntervalMs, enforces, checkedPorts },
    new HostListeningPortScanner(),
    logger,
  );
  return pollingIsolator('network/ports', monitor, portLimitation);
}

function portLimitation(ports: RangeList, containerId: string): ContainerLimitation {
  return {
    reason: 'REASON_CONTAINER_LIMITATION',
    message: `Container ${containerId} is listening on unallocated port(s): ${formatRanges(ports)}`,
    resources: [{ name: 'ports', type: 'RANGES', ranges: toMesosRanges(ports) }],
  };
}
