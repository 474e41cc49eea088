/**
 * Obtains a master's keys at startup in a secured cluster: from its work directory, from a new or supplied CA, or by
 * joining other masters. Invalid configurations are rejected before anything is opened.
 */

import type { Clock } from '../../../base/clock.js';
import { MesoError } from '../../../base/error.js';
import { isRejection } from '../../../base/rejection.js';
import type { Logger } from '../../../base/system/logger.js';
import { adminCliCommandPrefix } from '../../../base/system/work-dir.js';
import { formatAddress, hostAndPort, parseAddress } from '../../../net/address.js';
import { isWildcard } from '../../../net/ip.js';
import { sourceAddressFor } from '../../../net/route.js';
import { joinCluster, requestedCertificateNames } from '../../auth/nodes/join-cluster.js';
import { type ConfiguredJoinToken, loadJoinToken } from '../../auth/nodes/join-token.js';
import { hasKeys, type NodeKeys } from '../../auth/nodes/key-files.js';
import { MasterKeys } from '../../auth/nodes/master-keys.js';
import { chooseSecurityMode } from '../../auth/nodes/security-mode.js';
import { RAFT_PORT_OFFSET } from '../../config/load-config.js';
import type { MasterConfig } from '../../config/master-config.js';
import type { SecurityMode } from '../../config/security-modes.js';

export interface MasterSecurity {
  readonly mode: Exclude<SecurityMode, 'off'>;
  readonly keys: MasterKeys;
}

interface MasterSecurityDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly signal?: AbortSignal | undefined;
}

/** Determines the security mode from the flags and the work directory. Throws BAD_INPUT or ADDRESS_NOT_ALLOWED. */
export function chooseMasterSecurityMode(config: MasterConfig): SecurityMode {
  const { insecure, ip, join, peers = [], raftIp, securityFile, security, token, tokenFile, workDir } = config;
  const joinFlag = token !== undefined || tokenFile !== undefined ? '--token' : securityFile && '--security-file';
  const mode = chooseSecurityMode({
    daemon: 'master',
    requested: security,
    insecure,
    ips: [ip, raftIp],
    workDir,
    hasKeys: hasKeys(workDir),
    joinFlag,
  });
  if (mode === 'off' || hasKeys(workDir) || securityFile !== undefined) return mode;
  if (peers.length > 1)
    throw new MesoError('BAD_INPUT', 'masters that bootstrap a cluster together need a shared CA', {
      suggestions: [
        'mesoctl security init --out cluster.pem   (once)',
        '--security-file cluster.pem   (on each master)',
      ],
    });
  if (join !== undefined && joinFlag === undefined)
    throw new MesoError('BAD_INPUT', 'joining a secured cluster requires a join token', {
      suggestions: ['on a master: mesoctl token create --join master', '--token mcj_...'],
    });
  return mode;
}

/**
 * Loads or creates the master's keys. Resolves to undefined if security is off. Rejects if `MasterKeys.open` or the
 * join fails.
 */
export async function openMasterSecurity(
  config: MasterConfig,
  { clock, logger, signal }: MasterSecurityDeps,
): Promise<MasterSecurity | undefined> {
  const mode = chooseMasterSecurityMode(config);
  if (mode === 'off') return undefined;
  const token = config.securityFile === undefined && config.join !== undefined ? loadJoinToken(config) : undefined;
  const join = token && (() => joinMasters(config, token, signal));
  const keys = await MasterKeys.open({ config, clock, join });
  const mesoctl = adminCliCommandPrefix(config.workDir, process.geteuid?.() === 0);
  if (keys.isNew && join !== undefined)
    logger.info({}, 'this master has joined the cluster; the join token is no longer needed');
  else if (keys.isNew && mode === 'optional') {
    logger.info({}, 'security is optional: this cluster accepts both authenticated and anonymous clients. Next steps:');
    logger.info(
      {},
      `  restart the other masters the same way, then join the agents: ${mesoctl} token create --join agent`,
    );
    logger.info({}, `  ${mesoctl} security show   lists clients that still connect without TLS or credentials`);
  } else if (keys.isNew) {
    logger.info({}, 'this cluster is secured: clients must authenticate. Next steps, on this machine:');
    logger.info({}, `  ${mesoctl} token create --join agent          for machines that run tasks`);
    logger.info({}, `  ${mesoctl} user create NAME --level operate   for people and frameworks`);
  }
  return { mode, keys };
}

/** Obtains node keys from the existing masters, which add this master as a Raft member as soon as it responds. */
async function joinMasters(config: MasterConfig, token: ConfiguredJoinToken, signal?: AbortSignal): Promise<NodeKeys> {
  const member = parseAddress(config.join ?? '');
  if (isRejection(member)) throw new MesoError('BAD_INPUT', `--join: ${member.message}`);
  const http = config.joinHttp ?? formatAddress({ host: member.host, port: member.port - RAFT_PORT_OFFSET });
  const ip = config.raftAdvertiseIp ?? config.advertiseIp ?? config.raftIp;
  const raftHost = isWildcard(ip) ? await sourceAddressFor(member) : ip;
  return joinCluster({
    masters: [http],
    token,
    request: {
      kind: 'MASTER',
      names: requestedCertificateNames(config.hostname),
      member_name: config.name,
      raft_address: config.raftPort === 0 ? undefined : hostAndPort(raftHost, config.raftPort),
    },
    signal,
  });
}
