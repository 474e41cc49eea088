/**
 * Sets up the relay (daemon/link/relay), which keeps agent connections open across leader changes, and exports its
 * Prometheus metrics.
 */
import { MesoError } from '../../../base/error.js';
import { systemClock } from '../../../base/system/clock.js';
import type { Logger } from '../../../base/system/logger.js';
import type { KeyRing } from '../../../net/key-ring.js';
import type { OperatorTls } from '../../auth/nodes/operator-tls.js';
import type { MasterConfig } from '../../config/master-config.js';
import type { SecurityMode } from '../../config/security-modes.js';
import { DEFAULT_LINK_LIMITS } from '../../link/link-protocol.js';
import { LinkRelay, type RelayConnectionCounts } from '../../link/relay/link-relay.js';
import { computeRelayTimingConfig } from '../../link/relay/relay-times.js';
import type { Exposition } from '../../metrics/exposition.js';
import type { MasterStartOptions } from '../master-handle.js';
import { formatMasterApiAddress } from './identity.js';
import type { MasterShell } from './master-shell.js';

/**
 * Returns whether this master relays agent links. Relaying is off under `--security optional`, because `security show`
 * inspects the leader's connections. Throws BAD_INPUT if relaying is requested but standbys cannot be authenticated: a
 * fake standby could then bypass agent authentication.
 */
export function shouldRelayAgentLinks(
  { authenticatesAgents, relayAgents }: Pick<MasterConfig, 'authenticatesAgents' | 'relayAgents'>,
  security: SecurityMode,
): boolean {
  if (security === 'off' && relayAgents === true && authenticatesAgents === true)
    throw new MesoError('BAD_INPUT', '--relay-agents with --authenticate-agents requires a secured cluster', {
      suggestions: ['remove --relay-agents', 'remove --insecure'],
    });
  return security !== 'optional' && (relayAgents ?? security === 'required');
}

interface RelayDeps {
  readonly config: MasterConfig;
  readonly logger: Logger;
  readonly options: MasterStartOptions;
  readonly tls: OperatorTls;
}

/**
 * Creates the relay. `keys` is set in a secured cluster. In an open cluster with operator-provided certificates, the
 * leader's certificate must match its name, as it must for agents.
 */
export function createRelay(shell: MasterShell, deps: RelayDeps, keys: KeyRing | undefined): LinkRelay {
  const { config, logger, options, tls } = deps;
  const byName = tls.shown && { authorities: tls.authorities, plainToo: tls.allowsPlaintext };
  return new LinkRelay({
    clock: systemClock,
    logger,
    limits: { ...DEFAULT_LINK_LIMITS, ...options.linkLimits },
    times: computeRelayTimingConfig(config.agentPingTimeoutMs * config.maxAgentPingTimeouts),
    address: formatMasterApiAddress(shell.masterInfo),
    keys,
    trust: keys === undefined ? byName : { role: 'master', keys },
    acceptor: () => shell.term.links,
  });
}

export function addRelayMetrics(into: Exposition, { byStandby, held }: RelayConnectionCounts): void {
  into.add(
    'mesoctl_master_held_links',
    'Agent connections that this master keeps open across leader changes, by state.',
    Object.entries(held).map(([state, count]) => [{ state }, count]),
  );
  into.add(
    'mesoctl_master_carried_links',
    'Agent links relayed to this leader, by standby address.',
    [...byStandby].map(([standby, count]) => [{ standby }, count]),
  );
}
