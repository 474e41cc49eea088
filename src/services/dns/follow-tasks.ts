/**
 * Tasks in the zone, as whoever schedules tells them: this process, or another one over its port.
 *
 * Invariant: a task leaves the zone when it is told to, or when a whole picture lacks it; never because a scheduler is lost.
 */
import { addAbortSignal } from 'node:stream';
import { MesoError, messageOf } from '../../base/error.js';
import type { Logger } from '../../base/system/logger.js';
import { type Access, accessTo } from '../../client/access.js';
import { pause } from '../../client/back-off.js';
import { sendRequest } from '../../client/http-request.js';
import type { Address } from '../../net/address.js';
import { errorOfServices } from '../client/services-error.js';
import type { Services } from '../shell/services.js';
import type { Hosts } from './hosts.js';
import { feedTasks, type TaskNews } from './task-feed.js';
import type { Zone } from './zone.js';

export interface TasksSource {
  /** Of this process, when it schedules. */
  services(): Services | undefined;
  /** Whoever schedules in its place. */
  holder(): Address | undefined;
  /** Of the API of this process. */
  readonly address: Address;
  readonly access: Access | undefined;
  readonly hosts: Pick<Hosts, 'ipsOf'>;
  readonly logger: Logger;
  readonly signal: AbortSignal;
}

const RETRY_MS = 500;
/** It says something each second. */
const SILENCE_MS = 5_000;
const MAX_LINE_CHARS = 2 ** 24;
/** Half a minute: a takeover is over long before. */
const FAILURES_OF_A_WARNING = 60;

/** Until the signal. Never rejects. */
export async function followTasks(zone: Zone, source: TasksSource): Promise<void> {
  const { address, hosts, logger, signal } = source;
  let failures = 0;
  while (!signal.aborted) {
    const services = source.services();
    const scheduler = services === undefined ? source.holder() : address;
    // A picture of what is half read would empty the zone.
    if (scheduler !== undefined && services?.view.isLoaded !== false)
      try {
        const ips = await hosts.ipsOf(scheduler.host);
        const isWanted = () => !signal.aborted && source.services() === services;
        const feed = services === undefined ? readFeed(scheduler, source) : feedTasks(services, isWanted);
        await takeNews(zone, feed, () => {
          zone.scheduler = { ips, port: scheduler.port };
          failures = 0;
        });
      } catch (error) {
        const level = ++failures === FAILURES_OF_A_WARNING ? 'warn' : 'debug';
        logger[level]({ reason: messageOf(error) }, 'DNS is not told where tasks are: it says what it knew last');
      }
    await pause(RETRY_MS, signal);
  }
}

async function takeNews(zone: Zone, feed: AsyncIterable<TaskNews>, onWhole: () => void): Promise<void> {
  const missing = new Set(zone.tasks.keys());
  for await (const { changes, isWhole } of feed) {
    for (const change of changes) {
      missing.delete(change.key);
      zone.tasks.change(change);
    }
    if (isWhole !== true) continue;
    for (const key of missing) zone.tasks.change({ key });
    missing.clear();
    zone.hasTasks = true;
    onWhole();
  }
}

async function* readFeed(address: Address, { access, signal }: TasksSource): AsyncGenerator<TaskNews, void> {
  const response = await sendRequest({
    address,
    path: '/mesoctl/v1/names',
    headers: {},
    connectTimeoutMs: SILENCE_MS,
    responseTimeoutMs: SILENCE_MS,
    access: accessTo('master', access),
    signal,
  });
  if (response.status !== 200) throw await errorOfServices(response, 'the names of tasks');
  const body = addAbortSignal(signal, response.body.setEncoding('utf8'));
  const silence = setTimeout(() => body.destroy(new MesoError('TIMEOUT', 'who schedules says nothing')), SILENCE_MS);
  let rest = '';
  try {
    for await (const text of body as AsyncIterable<string>) {
      silence.refresh();
      const lines = `${rest}${text}`.split('\n');
      rest = lines.pop() ?? '';
      if (rest.length > MAX_LINE_CHARS) throw new MesoError('PROTOCOL', 'who schedules sends a line without an end');
      for (const line of lines) yield JSON.parse(line) as TaskNews;
    }
  } finally {
    clearTimeout(silence);
    body.destroy();
  }
}
