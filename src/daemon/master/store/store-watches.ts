/**
 * The store's watch streams in one term: each sends a snapshot and then every change. Watches restart with a new
 * leader, so no state is retained for disconnected clients. The snapshot pauses for a slow reader, and a reader with 16
 * MiB unread is disconnected.
 */

import { type Deferred, deferred } from '../../../base/system/deferred.js';
import type { Exchange } from '../../../http/exchange.js';
import { OPERATOR_STREAM_LIMITS, type StreamWriter } from '../../../http/stream-writer.js';
import type { Caller } from '../../../security/caller.js';
import * as store from '../../../wire/gen/mesoctl-store.js';
import { CONTENT_TYPE_OF, type MessageFormat } from '../../../wire/media-type.js';
import { encodeRecordIoEvent } from '../../http/send-message.js';
import { MAX_WATCHES } from './limits.js';
import { SnapshotMerger } from './snapshot-merger.js';

export interface WatchRequest {
  readonly exchange: Exchange;
  readonly format: MessageFormat;
  readonly watch: store.Watch;
  /** Reads the next page of the snapshot. */
  read(after: string | undefined): Promise<store.Entries>;
}

/** Heartbeat interval, short enough for a client to detect a lost master quickly. */
const HEARTBEAT_MS = 1_000;

export class StoreWatches {
  readonly #open = new Set<Watch>();
  #heartbeat: NodeJS.Timeout | undefined;

  open(request: WatchRequest): void {
    if (this.#open.size >= MAX_WATCHES) this.#open.values().next().value?.end();
    const watch = new Watch(request, () => this.#forget(watch));
    this.#open.add(watch);
    this.#heartbeat ??= setInterval(() => this.#beat(), HEARTBEAT_MS);
    watch.begin();
  }

  /** Publishes the entries that one write changed. */
  publish(namespace: string, entries: readonly store.Entry[]): void {
    for (const watch of [...this.#open]) watch.publish(namespace, entries);
  }

  /** Closes the watches of callers that are no longer valid, with the same exemption for tickets as `EventStreams`. */
  closeRevoked(isValid: (reader: Caller) => boolean): void {
    for (const watch of [...this.#open]) if (watch.caller.proof !== 'ticket' && !isValid(watch.caller)) watch.cut();
  }

  /** Closes all watches. Clients reconnect and get a fresh snapshot. */
  endAll(): void {
    for (const watch of [...this.#open]) watch.end();
  }

  #beat(): void {
    for (const watch of [...this.#open]) watch.beat();
  }

  #forget(watch: Watch): void {
    this.#open.delete(watch);
    if (this.#open.size > 0) return;
    clearInterval(this.#heartbeat);
    this.#heartbeat = undefined;
  }
}

class Watch {
  readonly #request: WatchRequest;
  readonly #onClosed: () => void;
  readonly #merger = new SnapshotMerger();
  #writer: StreamWriter | undefined;
  #isClosed = false;
  #isQuiet = true;
  #isSlow = false;
  #drained: Deferred<void> | undefined;

  constructor(request: WatchRequest, onClosed: () => void) {
    this.#request = request;
    this.#onClosed = onClosed;
  }

  get caller(): Caller {
    return this.#request.exchange.caller;
  }

  begin(): void {
    const { exchange, format } = this.#request;
    this.#writer = exchange.openStream({
      contentType: CONTENT_TYPE_OF[format],
      limits: OPERATOR_STREAM_LIMITS,
      observer: {
        onBacklog: (isHigh) => {
          this.#isSlow = isHigh;
          if (!isHigh) this.#drained?.resolve();
        },
        onClosed: () => this.#close(),
      },
    });
    if (this.#writer === undefined) this.#close();
    else
      this.#sendSnapshot().catch(() => {
        // Leadership was lost or the master is stopping. The client will reconnect.
        this.cut();
      });
  }

  publish(namespace: string, entries: readonly store.Entry[]): void {
    const { namespace: watched, prefix = '' } = this.#request.watch;
    if (namespace !== watched) return;
    const updates = this.#merger.pass(entries.filter(({ key }) => key.startsWith(prefix)));
    if (updates.length > 0) this.#writer?.write(this.#encode({ type: 'CHANGED', entries: [...updates] }));
  }

  beat(): void {
    if (this.#isQuiet) this.#writer?.write(this.#encode({ type: 'HEARTBEAT' }));
    this.#isQuiet = true;
  }

  end(): void {
    this.#writer?.end();
    this.#close();
  }

  cut(): void {
    this.#writer?.destroy();
    this.#close();
  }

  async #sendSnapshot(): Promise<void> {
    let after: string | undefined;
    for (let hasMore = true; hasMore;) {
      this.#merger.beginPage();
      const page = await this.#request.read(after);
      if (this.#isClosed) return;
      const { entries = [], more = false } = page;
      if (entries.length > 0) this.#writer?.writeSnapshot(this.#encode({ type: 'ENTRIES', entries }));
      const later = this.#merger.addPage(page);
      if (later.length > 0) this.#writer?.write(this.#encode({ type: 'CHANGED', entries: [...later] }));
      after = entries.at(-1)?.key;
      hasMore = more;
      if (hasMore) await this.#caughtUp();
    }
    this.#writer?.write(this.#encode({ type: 'SNAPSHOT_END' }));
  }

  /** Waits until the reader's backlog has drained. The stream's stall limit provides the deadline. */
  #caughtUp(): Promise<void> {
    if (!this.#isSlow || this.#isClosed) return Promise.resolve();
    this.#drained = deferred();
    return this.#drained.promise;
  }

  #encode(event: store.Event): Buffer {
    this.#isQuiet = false;
    return encodeRecordIoEvent(this.#request.format, store.Event, event);
  }

  #close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#drained?.resolve();
    this.#onClosed();
  }
}
