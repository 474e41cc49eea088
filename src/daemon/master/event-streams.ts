/**
 * The open event streams of schedulers, operators and watchers (the extension's stream) by connection id: encodes events in
 * each stream's format, once per format for those that share an event, and tells when a stream ended for a reason that was not the core's.
 */
import { assert } from '../../base/assert.js';
import { BodyPart, bytesOf, joinSlowly } from '../../http/body-parts.js';
import {
  OPERATOR_STREAM_LIMITS,
  SCHEDULER_STREAM_LIMITS,
  type StreamCloseReason,
  type StreamLimits,
  type StreamObserver,
  type StreamWriter,
} from '../../http/stream-writer.js';
import type { Caller } from '../../security/caller.js';
import * as master from '../../wire/gen/master.js';
import * as extension from '../../wire/gen/mesoctl-api.js';
import * as scheduler from '../../wire/gen/scheduler.js';
import type { MessageFormat } from '../../wire/media-type.js';
import { CONTENT_TYPE_OF } from '../../wire/media-type.js';
import type { MessageType } from '../../wire/schema.js';
import { encodeEvent } from '../http/send-message.js';
import type { ConnectionId } from './core/protocol.js';
import { namesServicesLease } from './http/store-calls.js';
import type { PendingExchange } from './pending-exchanges.js';

export interface StreamEvents {
  onSchedulerBacklog(connectionId: ConnectionId, high: boolean): void;
  onSchedulerClosed(connectionId: ConnectionId, reason: StreamCloseReason): void;
  onOperatorClosed(connectionId: ConnectionId, reason: StreamCloseReason): void;
  onWatchBacklog(connectionId: ConnectionId, high: boolean): void;
  onWatchClosed(connectionId: ConnectionId, reason: StreamCloseReason): void;
}

/** Who hears of the fate of a stream. */
interface StreamReports {
  onBacklog?(connectionId: ConnectionId, high: boolean): void;
  onClosed(connectionId: ConnectionId, reason: StreamCloseReason): void;
}

class OpenStream implements StreamObserver {
  /** Undefined: the client was gone before it began. */
  writer: StreamWriter | undefined;
  /** What is to be sent after a snapshot that is being put together. */
  held: Buffer[] | undefined;

  constructor(
    readonly connectionId: ConnectionId,
    readonly format: MessageFormat,
    /** Who is told of the cluster; undefined: a scheduler, of its own framework. */
    readonly reader: Caller | undefined,
    private readonly open: Map<ConnectionId, OpenStream>,
    private readonly reports: StreamReports,
  ) {}

  onBacklog(high: boolean): void {
    this.reports.onBacklog?.(this.connectionId, high);
  }

  onClosed(reason: StreamCloseReason): void {
    if (this.open.delete(this.connectionId)) this.reports.onClosed(this.connectionId, reason);
  }
}

type StreamKind = Exclude<PendingExchange['purpose']['kind'], 'call'>;

/** Bounds other than the usual ones; for tests. */
export interface StreamLimitOverrides {
  readonly scheduler?: Partial<StreamLimits> | undefined;
  readonly operator?: Partial<StreamLimits> | undefined;
}

export class EventStreams {
  readonly #reports: Readonly<Record<StreamKind, StreamReports>>;
  readonly #schedulerLimits: StreamLimits;
  readonly #operatorLimits: StreamLimits;
  readonly #open = new Map<ConnectionId, OpenStream>();

  constructor(events: StreamEvents, limits: StreamLimitOverrides = {}) {
    this.#reports = {
      'scheduler-stream': {
        onBacklog: (id, high) => events.onSchedulerBacklog(id, high),
        onClosed: (id, reason) => events.onSchedulerClosed(id, reason),
      },
      'operator-stream': { onClosed: (id, reason) => events.onOperatorClosed(id, reason) },
      'watch-stream': {
        onBacklog: (id, high) => events.onWatchBacklog(id, high),
        onClosed: (id, reason) => events.onWatchClosed(id, reason),
      },
    };
    this.#schedulerLimits = { ...SCHEDULER_STREAM_LIMITS, ...limits.scheduler };
    this.#operatorLimits = { ...OPERATOR_STREAM_LIMITS, ...limits.operator };
  }

  get size(): number {
    return this.#open.size;
  }

  /** Turns a waiting exchange into a stream. When its client is gone, `events` hears of the closed stream instead. */
  open(connectionId: ConnectionId, { exchange, format, purpose }: PendingExchange): void {
    assert(purpose.kind !== 'call', 'only subscriptions become streams');
    const forScheduler = purpose.kind === 'scheduler-stream';
    const reader = forScheduler ? undefined : exchange.caller;
    const stream = new OpenStream(connectionId, format, reader, this.#open, this.#reports[purpose.kind]);
    this.#open.set(connectionId, stream);
    stream.writer = exchange.openStream({
      contentType: CONTENT_TYPE_OF[format],
      headers: forScheduler ? { 'Mesos-Stream-Id': purpose.streamId } : {},
      limits: forScheduler ? this.#schedulerLimits : this.#operatorLimits,
      observer: stream,
      // The services process needs no exemption, and would extend it to every client on the master's machine.
      keepsIdleConnections: purpose.kind !== 'watch-stream' && !namesServicesLease(exchange),
    });
    if (stream.writer === undefined) stream.onClosed('client-closed');
  }

  sendToScheduler(connectionId: ConnectionId, event: scheduler.Event): void {
    const stream = this.#open.get(connectionId);
    stream?.writer?.write(encodeEvent(stream.format, scheduler.Event, event));
  }

  sendToOperators(connectionIds: readonly ConnectionId[], event: master.Event): void {
    this.#sendToAll(connectionIds, master.Event, event, (writer, record, { held }) => {
      if (held === undefined) writer.write(record);
      else held.push(record);
    });
  }

  /** The first event of an operator. It is as large as the cluster is, and must not cut the very subscriber that asked for it. */
  sendSnapshot(connectionId: ConnectionId, write: (format: MessageFormat) => readonly BodyPart[]): void {
    const stream = this.#open.get(connectionId);
    if (stream === undefined) return;
    const parts = write(stream.format);
    const held: Buffer[] = [];
    stream.held = held;
    joinSlowly([BodyPart.of(`${bytesOf(parts)}\n`), ...parts], (record) => {
      stream.held = undefined;
      stream.writer?.writeSnapshot(record);
      for (const later of held) stream.writer?.write(later);
    });
  }

  sendToWatchers(connectionIds: readonly ConnectionId[], event: extension.Event): void {
    // Of an event of a snapshot there is one at a time, but its names and addresses may be as long as their owners like.
    const isSnapshot = event.type === 'SNAPSHOT';
    this.#sendToAll(connectionIds, extension.Event, event, (writer, record) => {
      if (isSnapshot) writer.writeSnapshot(record);
      else writer.write(record);
    });
  }

  /** The same bytes go to all streams of one format. */
  #sendToAll<Event extends object>(
    connectionIds: readonly ConnectionId[],
    type: MessageType<Event>,
    event: Event,
    write: (writer: StreamWriter, record: Buffer, stream: OpenStream) => void,
  ): void {
    const encoded = new Map<MessageFormat, Buffer>();
    for (const connectionId of connectionIds) {
      const stream = this.#open.get(connectionId);
      if (stream?.writer === undefined) continue;
      const record = encoded.get(stream.format) ?? encodeEvent(stream.format, type, event);
      encoded.set(stream.format, record);
      write(stream.writer, record, stream);
    }
  }

  /**
   * Cuts the streams of those who count no more. A scheduler keeps its own: its calls are refused, but with the stream its framework could be gone, and
   * all tasks with it. So do tickets, which are over before a stream is and are shown by root and by the master itself.
   */
  cutOthers(counts: (reader: Caller) => boolean): void {
    for (const { reader, writer } of [...this.#open.values()])
      if (reader !== undefined && reader.proof !== 'ticket' && !counts(reader)) writer?.destroy();
  }

  /** Ends a stream after what is queued. The core asked for it: it hears nothing more of this connection. */
  end(connectionId: ConnectionId): void {
    const stream = this.#open.get(connectionId);
    this.#open.delete(connectionId);
    stream?.writer?.end();
  }

  /**
   * Closes every stream without its last chunk, as the exit of a Mesos master does, and reports nothing to the core. Some clients take a complete
   * response for the end of their framework and never subscribe again (docs/protocol.md#how-streams-end).
   */
  interruptAll(): void {
    const streams = [...this.#open.values()];
    this.#open.clear();
    for (const { writer } of streams) writer?.interrupt();
  }
}
