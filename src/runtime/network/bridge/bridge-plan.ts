/** A container's allocation on the bridge, which is persisted before anything is created. */

import { ipv4ToNumber, isIpv4, parseSubnet, subnetContains } from '../../../base/subnet.js';
import type { NetworkLimits, PortMapping, TaskPrivatePorts } from '../network.js';

export interface BridgeAttachmentPlan {
  /** Name of the host end of the veth pair. */
  readonly link: string;
  readonly address: string;
  /** The subnet of `address`. The bridge's subnet may have changed since. */
  readonly subnet: string;
  readonly ports: readonly PortMapping[];
  /** The container's role. Undefined if version 0.2.0 started the container. */
  readonly role?: string | undefined;
  /** The keys of the container's scopes. Its own named scope comes first, and the default scope last. */
  readonly scopes?: readonly string[] | undefined;
  readonly privatePorts?: TaskPrivatePorts | undefined;
  /** The task's limits, lowered to the agent's ceilings. Undefined if neither direction is limited. */
  readonly limits?: NetworkLimits | undefined;
}

/**
 * Derives a container's MAC address from its IP address, so that ARP caches stay valid when the IP address is reused.
 */
export function hardwareAddressFor(address: string): string {
  return `02:00:${ipv4ToNumber(address).toString(16).padStart(8, '0').match(/../g)?.join(':')}`;
}

/** Parses a stored plan. Returns undefined if it is not a valid bridge plan. */
export function parseBridgeAttachmentPlan(plan: unknown): BridgeAttachmentPlan | undefined {
  const { link, address, subnet, ports, role, scopes, privatePorts, limits } = (plan ??
    {}) as Partial<BridgeAttachmentPlan>;
  if (typeof link !== 'string' || typeof address !== 'string' || typeof subnet !== 'string') return undefined;
  const range = parseSubnet(subnet);
  if (range === undefined || !isIpv4(address) || !subnetContains(range, ipv4ToNumber(address))) return undefined;
  return Array.isArray(ports) ? { link, address, subnet, ports, role, scopes, privatePorts, limits } : undefined;
}
