/**
 * A byte stream whose half-close is sent as data, because HTTP proxies such as nginx close both directions of an upgraded
 * connection at the first FIN. A frame is a 32-bit big-endian length and that many bytes. An empty frame ends its direction.
 *
 * Invariant: the socket is closed only after both directions have ended, or to report a failure.
 */
import { Duplex } from 'node:stream';

const HEADER_BYTES = 4;

export class FramedConnection extends Duplex {
  readonly #socket: Duplex;
  /** The bytes that have arrived of the next header. */
  #header = Buffer.alloc(0);
  /** The bytes of the current frame that have not arrived yet. */
  #remaining = 0;
  #hasPeerEnded = false;

  constructor(socket: Duplex) {
    super();
    this.#socket = socket;
    socket.allowHalfOpen = true;
    socket.on('data', (chunk: Buffer) => this.#decode(chunk));
    socket.on('error', () => undefined).once('close', () => this.destroy());
    // After the peer's last frame, buffered data must still be delivered. A write then reveals that the peer is gone.
    socket.once('end', () => this.#hasPeerEnded || this.destroy());
    if (socket.destroyed) this.destroy();
  }

  override _read(): void {
    this.#socket.resume();
  }

  override _write(chunk: Buffer, _encoding: string, done: (error?: Error | null) => void): void {
    if (chunk.length === 0) done();
    else this.#send(chunk, done);
  }

  override _final(done: (error?: Error | null) => void): void {
    this.#send(Buffer.alloc(0), done);
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#socket.destroy();
    done(error);
  }

  #send(data: Buffer, done: (error?: Error | null) => void): void {
    const header = Buffer.alloc(HEADER_BYTES);
    header.writeUInt32BE(data.length);
    this.#socket.write(Buffer.concat([header, data]), done);
  }

  #decode(chunk: Buffer): void {
    for (let at = 0; at < chunk.length;) {
      if (this.#hasPeerEnded) return void this.destroy();
      const part = chunk.subarray(at, at + (this.#remaining || HEADER_BYTES - this.#header.length));
      at += part.length;
      if (this.#remaining === 0) this.#decodeHeader(part);
      else {
        this.#remaining -= part.length;
        if (!this.push(part)) this.#socket.pause();
      }
    }
  }

  #decodeHeader(part: Buffer): void {
    this.#header = Buffer.concat([this.#header, part]);
    if (this.#header.length < HEADER_BYTES) return;
    this.#remaining = this.#header.readUInt32BE();
    this.#header = Buffer.alloc(0);
    this.#hasPeerEnded = this.#remaining === 0;
    if (this.#hasPeerEnded) this.push(null);
  }
}
