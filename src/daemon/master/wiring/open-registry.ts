/** Opens the replicated log and attaches the registry to it. */
import { existsSync } from 'node:fs';
import { MesoError } from '../../../base/error.js';
import type { MemberIdAndAddress } from '../../../raft/node/raft-member.js';
import type { MasterSecurityComponents } from '../ca/secured-master.js';
import { openRaft } from '../registry/open-raft.js';
import { quietPeriodMs } from '../registry/quiet-period.js';
import type { RaftRegistry } from '../registry/raft-registry.js';
import { registryFile } from '../registry/registry-location.js';
import { formatMasterApiAddress } from '../term/identity.js';
import type { MasterShell } from '../term/master-shell.js';
import type { MasterComponents } from './components.js';

/**
 * How long startup waits for a leader, in ms. A single master leads within milliseconds, and a new one after peer
 * discovery, but a member without its peers may never lead.
 */
const ALONE_TIMEOUT_MS = 8_000;

export async function openRegistry(
  master: MasterComponents,
  registry: RaftRegistry,
  shell: MasterShell,
  secured: MasterSecurityComponents | undefined,
): Promise<MemberIdAndAddress> {
  const { config, logger, options } = master.context;
  const isEmpty = !existsSync(registryFile(config.workDir));
  const member = openRaft({
    config,
    apiAddress: formatMasterApiAddress(shell.masterInfo),
    logger,
    quietMs: options.isNew === true ? 0 : quietPeriodMs(config, isEmpty),
    security: secured?.raft,
    onLeadershipView: (view) => registry.onLeadershipView(view),
    onShared: (data) => registry.records.onShared(data),
    onEnded: (error) => master.onFatal(error ?? new MesoError('INTERNAL', 'the registry stopped unexpectedly')),
  });
  secured?.keys.ring.onChange((identity) => {
    member.renewKeys(identity);
    const { links } = shell.term;
    links.closeRevoked((nodeId) => identity.revoked?.has(nodeId) !== true);
    links.announceKeys();
  });
  registry.attach(member, shell);
  const opened = member.opened();
  if (config.peers !== undefined || config.join !== undefined) return opened;
  const led = opened.then(() => awaitLeader(master, shell));
  if (isEmpty) master.bootstrapping = led.catch(() => undefined);
  await led;
  master.bootstrapping = undefined;
  return opened;
}

/**
 * Waits for a leader, with a timeout. A master without configured peers is usually alone and leads at once, but may
 * belong to a larger cluster.
 */
async function awaitLeader(master: MasterComponents, shell: MasterShell): Promise<void> {
  const timer = setTimeout(() => master.led.resolve(), ALONE_TIMEOUT_MS);
  await Promise.race([master.led.promise, master.ended.promise]);
  clearTimeout(timer);
  // Wait one tick for the core's first step.
  if (shell.handlerContext.leader().kind === 'recovering') await new Promise((resolve) => setImmediate(resolve));
}
