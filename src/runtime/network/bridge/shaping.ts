/** Limits a container's network rates at the host's end of its veth pair, which the container cannot reach. */
import { getErrorMessage, MesoError } from '../../../base/error.js';
import { lowerRate } from '../../../wire/rate-limits.js';
import type { NetworkLimits } from '../network.js';
import { runNetworkTool } from '../network-tool.js';
import type { BridgeAttachmentPlan } from './bridge-plan.js';

const QUEUE_MS = 50;
const BURST_MS = 40;
/** The size of one segmentation offload packet. */
const MIN_BURST_BYTES = 64 * 1024;
/** One shell runs both programs, because forking the agent is expensive. */
const SCRIPT = 'printf %s "$1" | ip -batch - && printf %s "$2" | tc -batch -';

type ShapedLink = Pick<BridgeAttachmentPlan, 'limits' | 'link'>;

/** Returns the lower value for each direction, or undefined if neither is limited. */
export function withCeilings(own: NetworkLimits = {}, ceilings: NetworkLimits = {}): NetworkLimits | undefined {
  const limits = { net_out: lowerRate(own.net_out, ceilings.net_out), net_in: lowerRate(own.net_in, ceilings.net_in) };
  return (limits.net_out ?? limits.net_in) === undefined ? undefined : limits;
}

/** Returns the name of the container's `ifb` device, if it has one. The device outlives the veth pair unless it is deleted. */
export function ifbOf({ limits, link }: ShapedLink): string | undefined {
  return limits?.net_out === undefined ? undefined : link.replace(/^veth/, 'ifb');
}

/** Installs the limits of a connected container. Runs no program if it has none. Throws LAUNCH_FAILED. */
export async function shapeLink(plan: ShapedLink): Promise<void> {
  if (plan.limits === undefined) return;
  await runNetworkTool('sh', shellArguments(plan, [])).catch((cause: unknown) => {
    const fix = 'They need tc, and a kernel with ifb, tbf, u32 and mirred';
    throw new MesoError('LAUNCH_FAILED', `cannot install the network limits: ${getErrorMessage(cause)}. ${fix}`, {
      cause,
    });
  });
}

/** Shapes a link in a temporary network namespace. Returns the reason if the host cannot do that. */
export function findShapingProblem(): Promise<string | undefined> {
  const plan = { link: 'veth0', limits: { net_in: 1e6, net_out: 1e6 } };
  const args = shellArguments(plan, ['link add veth0 type veth peer name veth1']);
  return runNetworkTool('unshare', ['--net', 'sh', ...args]).then(() => undefined, getErrorMessage);
}

function shellArguments(plan: ShapedLink, setup: readonly string[]): readonly string[] {
  const { limits: { net_in, net_out } = {}, link } = plan;
  const ifb = ifbOf(plan);
  const [ip, tc] = [[...setup], net_in === undefined ? [] : [tokenBucket(link, net_in)]];
  // The container's packets arrive on the veth, and only a device that sends packets can queue them.
  if (ifb !== undefined && net_out !== undefined) {
    ip.push(`link add ${ifb} up type ifb`);
    tc.push(
      tokenBucket(ifb, net_out),
      `qdisc add dev ${link} handle ffff: ingress`,
      `filter add dev ${link} parent ffff: protocol all u32 match u32 0 0 action mirred egress redirect dev ${ifb}`,
    );
  }
  return ['-c', SCRIPT, 'sh', ...[ip, tc].map((lines) => `${lines.join('\n')}\n`)];
}

/** In `tc`, "bps" means bytes per second. */
function tokenBucket(device: string, bytesPerSecond: number): string {
  const burst = Math.max(MIN_BURST_BYTES, Math.round((bytesPerSecond * BURST_MS) / 1000));
  return `qdisc add dev ${device} root tbf rate ${bytesPerSecond}bps burst ${burst} latency ${QUEUE_MS}ms`;
}
