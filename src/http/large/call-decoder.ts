/**
 * Decodes request bodies: small ones inline and large ones in a worker thread, preserving the order within each
 * connection.
 */
import type { Rejection } from '../../base/rejection.js';
import type { Logger } from '../../base/system/logger.js';
import type { MessageFormat } from '../../wire/media-type.js';
import { decodeMessage } from '../../wire/message-body.js';
import type { MessageType } from '../../wire/schema.js';
import { LargeBodyDecoder } from './large-bodies.js';

/** Bodies up to this size decode in tens of milliseconds at most, even on a slow machine. */
const SMALL_BYTES = 256 * 1024;

export class CallDecoder {
  readonly #large: LargeBodyDecoder;
  /** Per connection, the last call that is being decoded asynchronously or is queued behind one. */
  readonly #pending = new Map<object, Promise<void>>();

  constructor(logger: Logger) {
    this.#large = new LargeBodyDecoder(logger);
  }

  /** Decodes a body. Later calls with the same `connection` wait for this one. */
  decode<T extends object>(
    connection: object,
    format: MessageFormat,
    type: MessageType<T>,
    body: Uint8Array,
  ): T | Rejection | Promise<T | Rejection> {
    const isSmall = body.length <= SMALL_BYTES;
    const before = this.#pending.get(connection);
    if (isSmall && before === undefined) return decodeMessage(format, type, body);
    const message = Promise.resolve(before).then(() =>
      isSmall ? decodeMessage(format, type, body) : this.#large.decode(format, type, body),
    );
    // Wait one more tick, so that the handler processes this call before the next.
    const done = message.then(() => new Promise<void>((resolve) => setImmediate(resolve)));
    this.#pending.set(connection, done);
    void done.then(() => this.#pending.get(connection) === done && this.#pending.delete(connection));
    return message;
  }

  close(): void {
    this.#large.close();
  }
}
