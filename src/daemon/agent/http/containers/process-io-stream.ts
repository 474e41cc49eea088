/** Streams a process's output to one client as ProcessIO records. See docs/reference/protocol.md#agent-calls. */

import { type Deferred, deferred } from '../../../../base/system/deferred.js';
import type { Exchange } from '../../../../http/exchange.js';
import type { StreamLimits, StreamWriter } from '../../../../http/stream-writer.js';
import type { ContainerOutput } from '../../../../runtime/streams/frames.js';
import * as agent from '../../../../wire/gen/agent.js';
import type { ResponseMedia } from '../../../../wire/media-type.js';
import { encodeRecordIoEvent } from '../../../http/send-message.js';
import type { OutputSubscriber } from '../../sessions/switchboard.js';

const HEARTBEAT_INTERVAL_MS = 30_000;
const DAY_MS = 24 * 60 * 60 * 1000;

/**
 * The timeouts are long because a slow client, such as a pager, applies backpressure instead of using memory. A dead
 * client is detected through its connection.
 */
const LIMITS: StreamLimits = {
  backlogBytes: 256 * 1024,
  maxQueuedBytes: 64 * 1024 * 1024,
  stallMs: DAY_MS,
  endDeadlineMs: DAY_MS,
};

export class ProcessIoStream implements OutputSubscriber {
  readonly #media: ResponseMedia;
  readonly #heartbeat: NodeJS.Timeout;
  readonly #writer: StreamWriter | undefined;
  /** Set while the client's backlog is high. Resolves when it drains. */
  #behind: Deferred<void> | undefined;

  /** Opens the response stream. `onClosed` is called when the client disconnects or has received everything. */
  constructor(exchange: Exchange, media: ResponseMedia, onClosed: () => void) {
    this.#media = media;
    this.#heartbeat = setInterval(() => this.#beat(), HEARTBEAT_INTERVAL_MS);
    const { contentType, messageContentType } = media;
    const leave = () => {
      clearInterval(this.#heartbeat);
      this.#catchUp();
      onClosed();
    };
    this.#writer = exchange.openStream({
      contentType,
      headers: messageContentType === undefined ? {} : { 'Message-Content-Type': messageContentType },
      limits: LIMITS,
      observer: { onBacklog: (isHigh) => (isHigh ? this.#fallBehind() : this.#catchUp()), onClosed: leave },
    });
    if (this.#writer === undefined) queueMicrotask(leave);
  }

  take({ data, name }: ContainerOutput): Promise<void> {
    this.#write({ type: 'DATA', data: { type: name === 'stdout' ? 'STDOUT' : 'STDERR', data } });
    return this.#behind?.promise ?? Promise.resolve();
  }

  end(): void {
    clearInterval(this.#heartbeat);
    this.#writer?.end();
  }

  #beat(): void {
    if (this.#behind !== undefined) return;
    const interval = { nanoseconds: HEARTBEAT_INTERVAL_MS * 1_000_000 };
    this.#write({ type: 'CONTROL', control: { type: 'HEARTBEAT', heartbeat: { interval } } });
  }

  #write(io: agent.ProcessIO): void {
    this.#writer?.write(encodeRecordIoEvent(this.#media.format, agent.ProcessIO, io));
  }

  #fallBehind(): void {
    this.#behind ??= deferred<void>();
  }

  #catchUp(): void {
    this.#behind?.resolve();
    this.#behind = undefined;
  }
}
