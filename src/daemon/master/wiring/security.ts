/** Opens the components that a master has only in a secured cluster. */
import { join } from 'node:path';
import { systemClock } from '../../../base/system/clock.js';
import { ADMIN_SOCKET_RELATIVE_PATH } from '../../../base/system/work-dir.js';
import { type Endpoint, hostAndPort } from '../../../net/address.js';
import { isWildcard, loopbackForWildcard } from '../../../net/ip.js';
import { allowedHostHeaderNames } from '../../lifecycle/own-address.js';
import { openAdminSocket } from '../auth/admin-socket.js';
import { createTokenVerifiers } from '../auth/token-readers.js';
import { MasterSecurityComponents } from '../ca/secured-master.js';
import type { RaftRegistry } from '../registry/raft-registry.js';
import type { MasterComponents } from './components.js';

/** Sets up keys, accounts and token authentication. Resolves to undefined in an open cluster. */
export async function setUpMasterSecurity(
  master: MasterComponents,
  registry: RaftRegistry,
): Promise<MasterSecurityComponents | undefined> {
  const { config, lifecycle, logger, options, masterAuthenticator } = master.context;
  const secured = await MasterSecurityComponents.open({
    config,
    clock: systemClock,
    logger,
    registry,
    signal: options.signal,
    isLeading: () => master.isLeading,
  });
  if (secured === undefined) return undefined;
  lifecycle.defer('security', () => secured.close());
  const { accounts, keys } = secured;
  const leaderElsewhere = () => master.leaderElsewhere();
  const tokens = createTokenVerifiers({ accounts, keys: keys.ring });
  masterAuthenticator.attachCluster({ accounts, keys: keys.ring, leaderElsewhere }, tokens);
  return secured;
}

/** Opens the socket that `sudo mesoctl` uses on this machine. */
export async function serveAdminSocket(
  master: MasterComponents,
  { keys }: MasterSecurityComponents,
  { ip, port }: Endpoint,
  announced: string,
): Promise<void> {
  const { config, lifecycle, logger } = master.context;
  const close = await openAdminSocket({
    path: join(config.workDir, ADMIN_SOCKET_RELATIVE_PATH),
    clock: systemClock,
    logger,
    keys: keys.ring,
    master: hostAndPort(isWildcard(ip) ? loopbackForWildcard(ip) : ip, port),
    names: [announced, ...allowedHostHeaderNames(config).map((name) => hostAndPort(name, port))],
  });
  lifecycle.defer('admin socket', close);
}
