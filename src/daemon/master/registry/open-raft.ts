/**
 * Starts a master's Raft member from its flags: the Raft thread, and the log worker with the registry as its state
 * machine.
 */
import type { MesoError } from '../../../base/error.js';
import type { Logger } from '../../../base/system/logger.js';
import { readProductVersion } from '../../../base/system/product-version.js';
import { openWorker } from '../../../base/system/worker.js';
import { DEFAULT_LIMITS, DEFAULT_TIMING } from '../../../raft/core/options.js';
import type { LeadershipView } from '../../../raft/node/protocol.js';
import { RaftMember } from '../../../raft/node/raft-member.js';
import type { RaftTlsSettings } from '../../../raft/node/settings.js';
import type { MasterConfig } from '../../config/master-config.js';
import type { LogWorkerData } from './log-worker.js';
import { REGISTRY_FEATURE_LEVEL } from './registry-codec.js';

export interface OpenRaftOptions {
  readonly config: Pick<
    MasterConfig,
    'workDir' | 'name' | 'raftIp' | 'raftPort' | 'raftAdvertiseIp' | 'advertiseIp' | 'peers' | 'join' | 'raftReads'
  >;
  /** Advertised HOST:PORT of this master's API. */
  readonly apiAddress?: string | undefined;
  readonly logger: Logger;
  /** See `RaftSettings.quietMs`. */
  readonly quietMs: number;
  readonly security?: RaftTlsSettings | undefined;
  onLeadershipView(view: LeadershipView): void;
  /** Receives updates of the registry's records; see `ReplicatedRecords.onShared`. */
  onShared(data: Uint8Array): void;
  onEnded(error: MesoError | undefined): void;
}

export function openRaft({
  config,
  apiAddress,
  logger,
  quietMs,
  security,
  onLeadershipView,
  onShared,
  onEnded,
}: OpenRaftOptions): RaftMember {
  return new RaftMember({
    settings: {
      name: config.name,
      ip: config.raftIp,
      port: config.raftPort,
      advertisedHost: config.raftAdvertiseIp ?? config.advertiseIp,
      peers: config.peers,
      join: config.join,
      quietMs,
      features: REGISTRY_FEATURE_LEVEL,
      apiAddress,
      version: readProductVersion(),
      credential: undefined,
      security,
      timing: DEFAULT_TIMING,
      limits: DEFAULT_LIMITS,
      reads: config.raftReads,
    },
    openLogWorker: (port) => {
      const workerData: LogWorkerData = { port, workDir: config.workDir };
      return openWorker(import.meta.url, 'log-worker', { name: 'log', workerData, transferList: [port] });
    },
    observer: {
      onLeadership: onLeadershipView,
      onShared,
      onLog: ({ level, fields, message }) => logger[level](fields, message),
      onEnded,
    },
  });
}
