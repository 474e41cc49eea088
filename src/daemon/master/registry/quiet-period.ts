/** How long a new or restored master waits for the members of an existing cluster to connect (src/raft/DESIGN.md). */
import { isLoopback } from '../../../net/ip.js';
import { DEFAULT_TRANSPORT_LIMITS } from '../../../raft/transport/peer-protocol.js';
import type { MasterConfig } from '../../config/master-config.js';

/** Time that a loopback connection and both Hello messages take, in ms. */
const LOCAL_ATTEMPT_MS = { busy: 500, usual: 200 };

type Addresses = Pick<MasterConfig, 'ip' | 'raftIp' | 'advertiseIp' | 'raftAdvertiseIp' | 'peers' | 'join'>;

/**
 * Returns the peers' maximum reconnect delay plus one attempt. Only a single master with an empty work directory that no
 * other machine can reach relies on the short loopback delay, which earlier releases do not have.
 */
export function quietPeriodMs(config: Addresses, isEmpty: boolean): number {
  const { connectTimeoutMs, loopbackReconnectMaxMs, reconnectMaxMs } = DEFAULT_TRANSPORT_LIMITS;
  if (!isLoopback(config.raftIp)) return reconnectMaxMs + connectTimeoutMs;
  const expectsPeers = (config.peers ?? config.join ?? config.raftAdvertiseIp ?? config.advertiseIp) !== undefined;
  return isEmpty && isLoopback(config.ip) && !expectsPeers
    ? loopbackReconnectMaxMs + LOCAL_ATTEMPT_MS.usual
    : reconnectMaxMs + LOCAL_ATTEMPT_MS.busy;
}
