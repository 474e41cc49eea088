import { gatewayOf, numberToIpv4, parseSubnet } from '../../../base/subnet.js';
import type { AttachRequest } from '../network.js';
import { isToolError, runNetworkTool } from '../network-tool.js';
import { type BridgeAttachmentPlan, hardwareAddressFor } from './bridge-plan.js';
import type { Bridge } from './open-bridge.js';
import { ifbOf, shapeLink } from './shaping.js';

/**
 * Runs `ip` on the host and then in the container's namespace. One shell does both, because forking the agent is
 * expensive.
 */
const SCRIPT = `printf %s "$1" | ip -batch - && printf %s "$2" | nsenter --net="$3" ip -batch -`;

/** Connects a container's network namespace to the bridge, and installs its limits. Throws MesoError LAUNCH_FAILED. */
export async function connectContainerToBridge(
  bridge: Bridge,
  plan: BridgeAttachmentPlan,
  request: AttachRequest,
): Promise<void> {
  const { interfaceName, namespacePath } = request;
  const subnet = parseSubnet(plan.subnet) ?? bridge.subnet;
  // With bridge-nf-call-iptables, a container needs hairpin mode to reach its own published port.
  const outside = [
    `link add ${plan.link} mtu ${bridge.mtu} master ${bridge.name} up type veth peer name ${interfaceName} mtu ${bridge.mtu} address ${hardwareAddressFor(plan.address)} netns ${namespacePath}`,
    `link set ${plan.link} type bridge_slave hairpin on`,
  ];
  // With several networks, the first one has the preferred default route.
  const metric = Number(/\d+$/.exec(interfaceName)?.[0] ?? 0);
  const inside = [
    `link set ${interfaceName} up`,
    `addr add ${plan.address}/${subnet.prefixLength} brd + dev ${interfaceName}`,
    `route add default via ${numberToIpv4(gatewayOf(subnet))} dev ${interfaceName} metric ${metric}`,
  ];
  const texts = [outside, inside].map((lines) => `${lines.join('\n')}\n`);
  await runNetworkTool('sh', ['-c', SCRIPT, 'sh', ...texts, namespacePath]);
  await shapeLink(plan);
}

/** Deletes the veth pair and the `ifb` device. Succeeds if a reboot or the removal of the namespace already did. */
export async function disconnectContainer(plan: BridgeAttachmentPlan): Promise<void> {
  await deleteLink(plan.link);
  const ifb = ifbOf(plan);
  if (ifb !== undefined) await deleteLink(ifb);
}

async function deleteLink(link: string): Promise<void> {
  try {
    await runNetworkTool('ip', ['link', 'delete', link]);
  } catch (error) {
    if (!isToolError(error, 'ENODEV')) throw error;
  }
}
