/**
 * Server-sent event streams. There is no replay: a subscriber gets only events from after it connected.
 *
 * Invariants: a subscriber gets only the events of apps and jobs that it may see. A stalled subscriber is disconnected
 * after `MAX_WAITING` events or `MAX_WAITING_BYTES`, and never delays the others.
 */

import { getOrInsert } from '../../../base/get-or-insert.js';
import { systemClock } from '../../../base/system/clock.js';
import type { StreamWriter } from '../../../http/stream-writer.js';
import type { Permissions } from '../../auth/permissions.js';
import type { StreamRevocation } from '../../auth/stream-revocation.js';
import type { PublishedEvent } from '../../core/protocol/protocol.js';
import type { ActiveScheduler } from '../../shell/services.js';
import type { ApiRequest } from '../api-request.js';
import { formatIsoTimestamp } from '../times.js';

/** Maximum number of queued events per subscriber, like Marathon's `event_stream_max_outstanding_messages`. */
const MAX_WAITING = 1_024;
/** How long a subscriber may take to read a burst that exceeds `MAX_WAITING`. */
const BURST_MS = 2_000;
const MAX_WAITING_BYTES = 16 * 1024 * 1024;
/** Interval of the check for slow subscribers and for loss of leadership. */
const CHECK_INTERVAL_MS = 1_000;
const KEEP_ALIVE_MS = 5_000;
const STALL_MS = 75_000;
/** Event types that Marathon clients must request by name, because python3-marathon fails on unknown types. */
const BY_NAME_ONLY = /^scheduler_/;
const KEEP_ALIVE = Buffer.from('\n');

interface Reader {
  readonly permissions: Permissions;
  readonly remoteIp: string;
  readonly types: ReadonlySet<string>;
  readonly isLight: boolean;
  /** True if the subscriber also gets mesoctl's own events. */
  readonly includesExtensions: boolean;
  readonly writer: StreamWriter;
  /** Number of events written since the queue was last empty, which was at `behindSinceMs`. */
  waiting: number;
  behindSinceMs: number;
}

export class EventStreams {
  readonly #readers = new Set<Reader>();
  #stop: (() => void) | undefined;
  #timer: NodeJS.Timeout | undefined;
  #services: ActiveScheduler | undefined;
  #quietSinceMs = 0;
  readonly #current: () => ActiveScheduler | undefined;
  readonly #revocation: StreamRevocation;

  /** `current` returns the scheduler, or undefined on a standby. */
  constructor(current: () => ActiveScheduler | undefined, revocation: StreamRevocation) {
    this.#current = current;
    this.#revocation = revocation;
  }

  /** Opens an event stream. `includesExtensions` includes mesoctl's own events, which strict Marathon clients reject. */
  open(
    { exchange, permissions, services }: ApiRequest,
    {
      includesExtensions,
      headers,
    }: { readonly includesExtensions: boolean; readonly headers: Readonly<Record<string, string>> },
  ): void {
    this.#follow(services);
    const { query, remoteIp } = exchange;
    let reader: Reader | undefined;
    const writer = exchange.openStream({
      contentType: 'text/event-stream',
      headers,
      limits: {
        backlogBytes: MAX_WAITING_BYTES,
        maxQueuedBytes: MAX_WAITING_BYTES,
        stallMs: STALL_MS,
        endDeadlineMs: 1_000,
      },
      observer: { onClosed: () => reader && this.#removeReader(reader) },
    });
    if (writer === undefined) return;
    const types = new Set(query.getAll('event_type').flatMap((value) => value.split(',')));
    this.#revocation.watch(exchange, writer);
    reader = {
      permissions,
      remoteIp,
      types,
      isLight: query.get('plan-format') === 'light',
      includesExtensions,
      writer,
      waiting: 0,
      behindSinceMs: 0,
    };
    this.#readers.add(reader);
    this.#timer ??= setInterval(() => this.#checkReaders(), CHECK_INTERVAL_MS).unref();
    this.#broadcast(eventOf('event_stream_attached', { remoteAddress: remoteIp }), reader);
  }

  /** Publishes an event that originates in the HTTP layer. */
  publish(type: string, body: PublishedEvent['body'], subjects?: PublishedEvent['subjects']): void {
    this.#broadcast({ ...eventOf(type, body), subjects });
  }

  /** Closes all streams on shutdown or loss of leadership. Subscribers reconnect to the new scheduler. */
  close(): void {
    this.#stop?.();
    this.#stop = undefined;
    this.#services = undefined;
    for (const { writer } of [...this.#readers]) writer.end();
  }

  #follow(services: ActiveScheduler): void {
    if (services === this.#services) return;
    this.close();
    this.#services = services;
    this.#stop = services.onPublished((event) => this.#broadcast(event));
  }

  /**
   * Sends an event to the readers that want it and may see it. `origin`, the reader that the event is about, may always
   * see it.
   */
  #broadcast(event: PublishedEvent, origin?: Reader): void {
    const forms = new Map<boolean, Buffer>();
    for (const reader of this.#readers) {
      if (!isWanted(event, reader) || (reader !== origin && !isVisible(event, reader.permissions))) continue;
      const bytes = getOrInsert(forms, reader.isLight, () => writeEvent(event, reader.isLight));
      this.#write(reader, bytes);
    }
  }

  #write(reader: Reader, bytes: Buffer): void {
    const { writer } = reader;
    if (writer.queuedBytes === 0) {
      reader.waiting = 0;
      reader.behindSinceMs = performance.now();
    }
    reader.waiting += 1;
    writer.write(bytes);
    cutIfBehind(reader);
  }

  #checkReaders(): void {
    // The term has ended, so subscribers must reconnect to the new scheduler.
    if (this.#current() !== this.#services) {
      this.close();
      return;
    }
    for (const reader of this.#readers) cutIfBehind(reader);
    const nowMs = performance.now();
    if (nowMs - this.#quietSinceMs < KEEP_ALIVE_MS) return;
    this.#quietSinceMs = nowMs;
    for (const { writer } of this.#readers) if (writer.queuedBytes === 0) writer.write(KEEP_ALIVE);
  }

  #removeReader(reader: Reader): void {
    if (!this.#readers.delete(reader)) return;
    if (this.#readers.size === 0) {
      clearInterval(this.#timer);
      this.#timer = undefined;
    }
    this.publish('event_stream_detached', { remoteAddress: reader.remoteIp });
  }
}

function eventOf(type: string, body: PublishedEvent['body']): PublishedEvent {
  return { isExtension: false, type, at: systemClock.now().unixMs, body };
}

/**
 * Whether a reader may see the event. Events about the master connection are visible to all. Other events without
 * subjects are hidden from restricted readers.
 */
function isVisible({ subjects = [], type }: PublishedEvent, permissions: Permissions): boolean {
  if (permissions.seesAll || BY_NAME_ONLY.test(type)) return true;
  return subjects.length > 0 && subjects.every((subject) => permissions.maySee(subject));
}

function isWanted({ isExtension, type }: PublishedEvent, { includesExtensions, types }: Reader): boolean {
  if (isExtension && !includesExtensions) return false;
  return types.size > 0 ? types.has(type) : includesExtensions || !BY_NAME_ONLY.test(type);
}

function cutIfBehind({ behindSinceMs, waiting, writer }: Reader): void {
  if (writer.queuedBytes > 0 && waiting > MAX_WAITING && performance.now() - behindSinceMs > BURST_MS) writer.destroy();
}

/** Encodes a server-sent event. The JSON has no line breaks, so it is one `data:` line. */
function writeEvent({ at, body, type }: PublishedEvent, isLight: boolean): Buffer {
  const { plan } = body;
  const light = isLight && typeof plan === 'object' ? { ...body, plan: withoutGroups(plan) } : body;
  const data = JSON.stringify({ ...light, eventType: type, timestamp: formatIsoTimestamp(at) });
  return Buffer.from(`event: ${type}\ndata: ${data}\n\n`);
}

/** Removes a plan's `original` and `target`. They are always empty and exist only for strict clients. */
function withoutGroups(plan: object | null): object {
  return Object.fromEntries(Object.entries(plan ?? {}).filter(([key]) => key !== 'original' && key !== 'target'));
}
