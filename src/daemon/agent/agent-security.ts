/** How an agent begins in a secured cluster: with the keys of its directory, or with a join token that gets it some. */
import { messageOf } from '../../base/error.js';
import { DEFAULT_MASTER_PORT, splitAddress } from '../../net/address.js';
import { addressTowards } from '../../net/route.js';
import type { Trust } from '../../net/trust.js';
import type { AgentConfig } from '../config/agent-config.js';
import { AgentKeys, type AgentKeysOptions } from '../security/agent-keys.js';
import { hasKeys } from '../security/key-files.js';
import type { OwnTls } from '../security/own-tls.js';
import { persist } from '../security/persist.js';
import { chooseSecurity, type SecurityMode } from '../security/security-mode.js';

const NO_WAY = 'there is no way to the masters';

export interface AgentSecurity {
  readonly mode: Exclude<SecurityMode, 'off'>;
  readonly keys: AgentKeys;
  /** Where the agent is to listen. */
  readonly ip: string;
  /** Who its masters have to be. */
  readonly masters: Trust;
}

/** Throws BAD_INPUT or ADDRESS_NOT_ALLOWED. */
export function securityOfAgent(config: AgentConfig): SecurityMode {
  const { insecure, ip, security, token, tokenFile, workDir } = config;
  return chooseSecurity({
    daemon: 'agent',
    asked: security,
    insecure,
    ips: [ip],
    workDir,
    hasKeys: hasKeys(workDir),
    enters: token !== undefined || tokenFile !== undefined ? '--token' : undefined,
  });
}

/** undefined: the cluster is open. Waits for masters as long as it takes; rejects as `AgentKeys.open` does. `hasTasks`: it does not wait for a route to them. */
export async function openAgentSecurity(
  config: AgentConfig,
  hasTasks: boolean,
  surroundings: Omit<AgentKeysOptions, 'config'>,
): Promise<AgentSecurity | undefined> {
  const mode = securityOfAgent(config);
  if (mode === 'off') return undefined;
  const keys = await AgentKeys.open({ ...surroundings, config });
  // The learned masters come second, because they may be in another network than the configured ones.
  const findIp = () =>
    addressTowardsAny(config.masters)
      .catch(() => addressTowardsAny(surroundings.masters?.() ?? config.masters))
      .catch((error: unknown) => {
        if (!hasTasks) throw error;
        surroundings.logger.warn({ error: messageOf(error) }, `${NO_WAY}: listening at all addresses, for its tasks`);
        return '0.0.0.0';
      });
  const ip = config.hasOwnIp === false ? await persist(surroundings, NO_WAY, findIp) : config.ip;
  const { ring } = keys;
  return { mode, keys, ip, masters: { role: 'master', keys: ring } };
}

/** In an open cluster with certificates of the operator's own: whoever has one for the name that was dialled. */
export function mastersBehind({ authorities, shown, takesPlain }: OwnTls): Trust | undefined {
  return shown && { authorities, plainToo: takesPlain };
}

/** By which address the first master sees this machine that there is a way to. */
async function addressTowardsAny(masters: readonly string[]): Promise<string> {
  const addresses = masters.map((master) => splitAddress(master) ?? { host: master, port: DEFAULT_MASTER_PORT });
  return Promise.any(addresses.map(addressTowards)).catch((error: AggregateError) => {
    throw error.errors[0];
  });
}
