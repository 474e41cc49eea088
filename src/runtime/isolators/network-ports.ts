/**
 * network/ports: detects containers that listen on unallocated host TCP ports, and kills them with
 * --enforce-container-ports. See docs/protocol.md#isolators.
 */
import type { RangeList } from '../../offers/resources/resource-value.js';
import { encodeRanges, formatRanges } from '../../offers/resources/value-text.js';
import type { PortUsageMonitor } from '../ports/usage-monitor.js';
import { type Isolator, isolator, type Limitation } from './isolator.js';
import { pollingIsolator } from './polling-isolator.js';

export function networkPorts(watch: PortUsageMonitor | undefined): Isolator {
  return watch === undefined
    ? isolator('network/ports', {})
    : pollingIsolator('network/ports', watch.containers, portLimitation);
}

function portLimitation(ports: RangeList, containerId: string): Limitation {
  return {
    reason: 'REASON_CONTAINER_LIMITATION',
    message: `Container ${containerId} is listening on unallocated port(s): ${formatRanges(ports)}`,
    resources: [{ name: 'ports', type: 'RANGES', ranges: encodeRanges(ports) }],
  };
}
