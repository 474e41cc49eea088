/**
 * Keeps the zone's task records in sync with the active scheduler, in this process or over HTTP.
 *
 * Invariant: a task is removed only by an update or a complete snapshot, never because the scheduler is unavailable.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { getErrorMessage } from '../../base/error.js';
import type { Logger } from '../../base/system/logger.js';
import { pause } from '../../base/system/pause.js';
import type { Access } from '../../client/access.js';
import type { Address } from '../../net/address.js';
import { readFeed } from '../api/connection/read-feed.js';
import type { ActiveScheduler } from '../shell/services.js';
import type { HostResolver } from './host-resolver.js';
import { type DnsFeedBatch, streamDnsTaskChanges } from './task-feed.js';
import type { Zone } from './zone.js';

export interface FollowTasksDeps {
  /** Returns this process's scheduler, or undefined on a standby. */
  services(): ActiveScheduler | undefined;
  /** Returns the active scheduler's address if this process is a standby. */
  holder(): Address | undefined;
  /** This process's API address. */
  readonly address: Address;
  readonly access: Access | undefined;
  readonly hosts: Pick<HostResolver, 'ipsOf'>;
  readonly logger: Logger;
  readonly signal: AbortSignal;
}

const RETRY_MS = 500;
const KEYS_PER_TURN = 10_000;
/** Idle timeout of the feed, which sends a heartbeat every second. */
const SILENCE_MS = 5_000;
/** Consecutive failures before a warning is logged: half a minute, much longer than a takeover. */
const FAILURES_BEFORE_WARNING = 60;

/** Keeps task records up to date until `signal` aborts. Never rejects. */
export async function followTasks(zone: Zone, source: FollowTasksDeps): Promise<void> {
  const { address, hosts, logger, signal } = source;
  let failures = 0;
  while (!signal.aborted) {
    const services = source.services();
    const scheduler = services === undefined ? source.holder() : address;
    // A snapshot of partly loaded state would empty the zone.
    if (scheduler !== undefined && services?.view.isLoaded !== false)
      try {
        const ips = await hosts.ipsOf(scheduler.host);
        const isWanted = () => !signal.aborted && source.services() === services;
        const feed =
          services === undefined ? readRemoteFeed(scheduler, source) : streamDnsTaskChanges(services, isWanted);
        await applyFeed(zone, feed, () => {
          zone.scheduler = { ips, port: scheduler.port };
          failures = 0;
        });
      } catch (error) {
        const level = ++failures === FAILURES_BEFORE_WARNING ? 'warn' : 'debug';
        logger[level](
          { reason: getErrorMessage(error) },
          'DNS server cannot get task updates from the scheduler; serving the last known records',
        );
      }
    await pause(RETRY_MS, signal);
  }
}

async function applyFeed(zone: Zone, feed: AsyncIterable<DnsFeedBatch>, onSnapshotEnd: () => void): Promise<void> {
  const missing = new Set<string>();
  for (const key of zone.tasks.keys()) if (missing.add(key).size % KEYS_PER_TURN === 0) await nextTurn();
  for await (const { changes, isWhole } of feed) {
    for (const change of changes) {
      missing.delete(change.key);
      zone.tasks.change(change);
    }
    if (isWhole !== true) continue;
    for (const key of missing) zone.tasks.change({ key });
    missing.clear();
    zone.hasTasks = true;
    onSnapshotEnd();
  }
}

function readRemoteFeed(address: Address, { access, signal }: FollowTasksDeps): AsyncIterable<DnsFeedBatch> {
  return readFeed({ name: 'DNS task feed', address, path: '/mesoctl/v1/names', access, silenceMs: SILENCE_MS, signal });
}
