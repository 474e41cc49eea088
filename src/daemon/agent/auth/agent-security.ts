/** Starts an agent in a secured cluster, with the keys in its work directory or with a join token that obtains them. */
import { getErrorMessage } from '../../../base/error.js';
import { retryWithBackoff } from '../../../base/system/retry.js';
import { DEFAULT_MASTER_PORT, splitAddress } from '../../../net/address.js';
import { sourceAddressFor } from '../../../net/route.js';
import type { TlsTrustConfig } from '../../../net/trust.js';
import { AgentKeys, type AgentKeysOptions } from '../../auth/nodes/agent-keys.js';
import { hasKeys } from '../../auth/nodes/key-files.js';
import { chooseSecurityMode } from '../../auth/nodes/security-mode.js';
import type { AgentConfig } from '../../config/agent-config.js';
import type { SecurityMode } from '../../config/security-modes.js';

const NO_ROUTE = 'no route to the masters';

export interface AgentSecurity {
  readonly mode: Exclude<SecurityMode, 'off'>;
  readonly keys: AgentKeys;
  /** The address to listen on. */
  readonly ip: string;
  /** How the agent verifies its masters. */
  readonly masters: TlsTrustConfig;
}

/** Chooses the agent's security mode from its flags and existing keys. Throws BAD_INPUT or ADDRESS_NOT_ALLOWED. */
export function chooseAgentSecurityMode(config: AgentConfig): SecurityMode {
  const { insecure, ip, security, token, tokenFile, workDir } = config;
  return chooseSecurityMode({
    daemon: 'agent',
    requested: security,
    insecure,
    ips: [ip],
    workDir,
    hasKeys: hasKeys(workDir),
    joinFlag: token !== undefined || tokenFile !== undefined ? '--token' : undefined,
  });
}

/**
 * Loads or obtains the agent's keys, or returns undefined in an unsecured cluster. Waits indefinitely for masters and
 * rejects like `AgentKeys.open`. With `hasTasks`, it does not wait for a network route to them.
 */
export async function openAgentSecurity(
  config: AgentConfig,
  hasTasks: boolean,
  deps: Omit<AgentKeysOptions, 'config'>,
): Promise<AgentSecurity | undefined> {
  const mode = chooseAgentSecurityMode(config);
  if (mode === 'off') return undefined;
  const keys = await AgentKeys.open({ ...deps, config });
  // The learned masters come second, because they may be in another network than the configured ones.
  const findIp = () =>
    addressTowardsAny(config.masters)
      .catch(() => addressTowardsAny(deps.masters?.() ?? config.masters))
      .catch((error: unknown) => {
        if (!hasTasks) throw error;
        deps.logger.warn(
          { error: getErrorMessage(error) },
          `${NO_ROUTE}; listening on all addresses so that running tasks can reach the agent`,
        );
        return '0.0.0.0';
      });
  const ip = config.hasExplicitIp === false ? await retryWithBackoff(deps, NO_ROUTE, findIp) : config.ip;
  const { ring } = keys;
  return { mode, keys, ip, masters: { role: 'master', keys: ring } };
}

/** Returns this machine's source address toward the first master that has a route. */
async function addressTowardsAny(masters: readonly string[]): Promise<string> {
  const addresses = masters.map((master) => splitAddress(master) ?? { host: master, port: DEFAULT_MASTER_PORT });
  return Promise.any(addresses.map(sourceAddressFor)).catch((error: AggregateError) => {
    throw error.errors[0];
  });
}
