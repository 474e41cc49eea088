/** The agent's support for network limits, and its ceilings for them. */
import { MesoError } from '../../../base/error.js';
import type { Logger } from '../../../base/system/logger.js';
import { findShapingProblem, withCeilings } from '../../../runtime/network/bridge/shaping.js';
import type { NetworkLimits } from '../../../runtime/network/network.js';
import { formatRateLimits } from '../../../wire/rate-limits.js';
import type { AgentConfig } from '../../config/agent-config.js';

type Settings = Pick<AgentConfig, 'egressRateLimit' | 'ingressRateLimit'>;

/** As in Mesos, a rate of 0 means no ceiling. */
export function networkCeilingsOf({ egressRateLimit, ingressRateLimit }: Settings): NetworkLimits | undefined {
  return withCeilings({ net_out: egressRateLimit || undefined, net_in: ingressRateLimit || undefined });
}

/** Returns whether the agent can enforce network limits. Throws BAD_INPUT if it cannot, but has a ceiling. */
export async function probeNetworkLimits(settings: Settings, hasBridge: boolean, logger: Logger): Promise<boolean> {
  const problem = hasBridge
    ? await findShapingProblem()
    : 'the agent is not root, or a CNI network replaces its bridge';
  const ceilings = networkCeilingsOf(settings);
  if (ceilings === undefined) {
    if (hasBridge && problem !== undefined)
      logger.info({ reason: problem }, 'network limits are unavailable; this agent gets no task that has one');
    return problem === undefined;
  }
  if (problem !== undefined) {
    const flag = `--${ceilings.net_out === undefined ? 'ingress' : 'egress'}-rate-limit-per-container`;
    throw new MesoError('BAD_INPUT', `cannot enforce ${flag}: ${problem}`, {
      suggestions: ['run the agent as root, with tc and a kernel with ifb, tbf, u32 and mirred', `remove ${flag}`],
    });
  }
  logger.info(
    formatRateLimits(ceilings),
    'network rate ceilings cover only containers on the built-in bridge, not the host network, CNI networks or Docker Engine',
  );
  return true;
}
