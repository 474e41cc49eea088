/**
 * Tracks the open scheduler, operator and extension event streams by connection id. Encodes each shared event once per
 * format, and reports the streams that close without the core's request.
 */
import { assert } from '../../../base/assert.js';
import { BodyPart, byteLengthOfParts, joinPartsIncrementally } from '../../../http/body-parts.js';
import {
  OPERATOR_STREAM_LIMITS,
  SCHEDULER_STREAM_LIMITS,
  type StreamCloseReason,
  type StreamLimits,
  type StreamObserver,
  type StreamWriter,
} from '../../../http/stream-writer.js';
import type { Caller } from '../../../security/caller.js';
import * as master from '../../../wire/gen/master.js';
import * as extension from '../../../wire/gen/mesoctl-api.js';
import * as scheduler from '../../../wire/gen/scheduler.js';
import type { MessageFormat } from '../../../wire/media-type.js';
import { CONTENT_TYPE_OF } from '../../../wire/media-type.js';
import type { MessageType } from '../../../wire/schema.js';
import { encodeRecordIoEvent } from '../../http/send-message.js';
import type { ConnectionId } from '../core/protocol.js';
import { carriesServicesLease } from '../http/extension/store-calls.js';
import type { PendingExchange } from './pending-exchanges.js';

export interface EventStreamCallbacks {
  onSchedulerBacklog(connectionId: ConnectionId, high: boolean): void;
  onSchedulerClosed(connectionId: ConnectionId, reason: StreamCloseReason): void;
  onOperatorClosed(connectionId: ConnectionId, reason: StreamCloseReason): void;
  onWatchBacklog(connectionId: ConnectionId, high: boolean): void;
  onWatchClosed(connectionId: ConnectionId, reason: StreamCloseReason): void;
}

/** Callbacks for a stream's back-pressure and closure. */
interface StreamReports {
  onBacklog?(connectionId: ConnectionId, high: boolean): void;
  onClosed(connectionId: ConnectionId, reason: StreamCloseReason): void;
}

class OpenStream implements StreamObserver {
  /** Undefined if the client disconnected before the stream opened. */
  writer: StreamWriter | undefined;
  /** Events buffered while the initial snapshot is being assembled. */
  held: Buffer[] | undefined;

  constructor(
    readonly connectionId: ConnectionId,
    readonly format: MessageFormat,
    readonly caller: Caller,
    readonly forScheduler: boolean,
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

/** Overrides of the default stream limits, for tests. */
export interface StreamLimitOverrides {
  readonly scheduler?: Partial<StreamLimits> | undefined;
  readonly operator?: Partial<StreamLimits> | undefined;
}

export class EventStreams {
  readonly #reports: Readonly<Record<StreamKind, StreamReports>>;
  readonly #schedulerLimits: StreamLimits;
  readonly #operatorLimits: StreamLimits;
  readonly #open = new Map<ConnectionId, OpenStream>();

  constructor(events: EventStreamCallbacks, limits: StreamLimitOverrides = {}) {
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

  /** Turns a pending request into a stream. If the client has disconnected, reports the stream as closed instead. */
  open(connectionId: ConnectionId, { exchange, format, purpose }: PendingExchange): void {
    assert(purpose.kind !== 'call', 'only a subscription can open an event stream');
    const forScheduler = purpose.kind === 'scheduler-stream';
    const reports = this.#reports[purpose.kind];
    const stream = new OpenStream(connectionId, format, exchange.caller, forScheduler, this.#open, reports);
    this.#open.set(connectionId, stream);
    stream.writer = exchange.openStream({
      contentType: CONTENT_TYPE_OF[format],
      headers: forScheduler ? purpose.headers : {},
      limits: forScheduler ? this.#schedulerLimits : this.#operatorLimits,
      observer: stream,
      // The services process needs no idle-connection exemption, and one would cover every client on the master's host.
      keepsIdleConnections: purpose.kind !== 'watch-stream' && !carriesServicesLease(exchange),
    });
    if (stream.writer === undefined) stream.onClosed('client-closed');
  }

  sendToScheduler(connectionId: ConnectionId, event: scheduler.Event): void {
    const stream = this.#open.get(connectionId);
    stream?.writer?.write(encodeRecordIoEvent(stream.format, scheduler.Event, event));
  }

  sendToOperators(connectionIds: readonly ConnectionId[], event: master.Event): void {
    this.#sendToAll(connectionIds, master.Event, event, (writer, record, { held }) => {
      if (held === undefined) writer.write(record);
      else held.push(record);
    });
  }

  /** Sends an operator's first event. It grows with the cluster, so it must not trip the stream's overflow limit. */
  sendSnapshot(connectionId: ConnectionId, write: (format: MessageFormat) => readonly BodyPart[]): void {
    const stream = this.#open.get(connectionId);
    if (stream === undefined) return;
    const parts = write(stream.format);
    const held: Buffer[] = [];
    stream.held = held;
    joinPartsIncrementally([BodyPart.of(`${byteLengthOfParts(parts)}\n`), ...parts], (record) => {
      stream.held = undefined;
      stream.writer?.writeSnapshot(record);
      for (const later of held) stream.writer?.write(later);
    });
  }

  sendToWatchers(connectionIds: readonly ConnectionId[], event: extension.Event): void {
    // Exempt snapshot events from the overflow limit. Only one is queued at a time, but user-supplied names can make it
    // very large.
    const isSnapshot = event.type === 'SNAPSHOT';
    this.#sendToAll(connectionIds, extension.Event, event, (writer, record) => {
      if (isSnapshot) writer.writeSnapshot(record);
      else writer.write(record);
    });
  }

  /** Sends an event to the given streams, encoding it once per format. */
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
      const record = encoded.get(stream.format) ?? encodeRecordIoEvent(stream.format, type, event);
      encoded.set(stream.format, record);
      write(stream.writer, record, stream);
    }
  }

  /**
   * Closes the streams of callers that are no longer valid. Scheduler streams are exempt: their calls are rejected, but
   * closing the stream could remove the framework and its tasks. Streams opened with a ticket (by root or the master)
   * are exempt because they outlive the ticket.
   */
  closeRevoked(isValid: (reader: Caller) => boolean): void {
    for (const { caller, forScheduler, writer } of [...this.#open.values()])
      if (!forScheduler && caller.proof !== 'ticket' && !isValid(caller)) writer?.destroy();
  }

  listTokenIds(): string[] {
    return [...this.#open.values()].flatMap(({ caller }) => caller.credential ?? []);
  }

  /** Closes a stream after flushing its queue. The core requested this, so it is not notified. */
  end(connectionId: ConnectionId): void {
    const stream = this.#open.get(connectionId);
    this.#open.delete(connectionId);
    stream?.writer?.end();
  }

  /**
   * Closes every stream without the terminating chunk, as an exiting Mesos master does, and without notifying the core.
   * Some clients treat a complete response as framework termination and never resubscribe
   * (src/wire/proto/DESIGN.md#how-streams-end).
   */
  interruptAll(): void {
    const streams = [...this.#open.values()];
    this.#open.clear();
    for (const { writer } of streams) writer?.interrupt();
  }
}
