/**
 * Connects to a port in a container's network namespace through the supervisor, which runs inside it
 * (supervisor/network/ports.h). Like a socket from `dial`, a connection emits `connect` or a system error.
 */
import { existsSync } from 'node:fs';
import type { Socket } from 'node:net';
import { join } from 'node:path';
import { Duplex } from 'node:stream';
import { getSystemErrorName } from 'node:util';
import type { Address } from '../../net/address.js';
import { dialUnixSocketIn } from '../../net/dial.js';
import type { PortTarget } from '../containerizer.js';

const SOCKET_NAME = 'ports';
const FORWARD_SOCKET_NAME = 'forward';
export const MAX_FORWARDED_CONNECTIONS = 64;
const OUTCOME_BYTES = 4;

/** Returns whether the container recorded in `recordDir` has its own network. */
export function hasOwnNetwork(recordDir: string): boolean {
  return existsSync(join(recordDir, SOCKET_NAME));
}

/** A proxied TCP connection to 127.0.0.1 or ::1 inside a container. */
export class PortConnection extends Duplex {
  /** The socket to the supervisor. Undefined until `recordDir` resolves. */
  #socket: Socket | undefined;
  /** Bytes of the supervisor's connect result received so far. Undefined once connected. */
  #statusBytes: Buffer | undefined = Buffer.alloc(0);

  /** `recordDir` is the directory that contains the supervisor's `ports` socket. */
  constructor(
    recordDir: string | Promise<string>,
    private readonly target: PortTarget,
  ) {
    super({ allowHalfOpen: false });
    if (typeof recordDir === 'string') this.#begin(recordDir);
    else
      recordDir.then(
        (directory) => this.#begin(directory),
        (error: Error) => this.destroy(error),
      );
  }

  override _read(): void {
    this.#socket?.resume();
  }

  /** Delays writes until connected, so that a write error cannot mask the connect error. */
  override _write(chunk: Buffer, _encoding: BufferEncoding, done: (error?: Error | null) => void): void {
    if (this.#statusBytes === undefined) this.#socket?.write(chunk, done);
    else this.once('connect', () => this.#socket?.write(chunk, done));
  }

  override _final(done: () => void): void {
    if (this.#socket === undefined) this.once('connect', () => this.#socket?.end(done));
    else this.#socket.end(done);
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#socket?.destroy();
    done(error);
  }

  #begin(recordDir: string): void {
    if (this.destroyed) return;
    const socket = dialUnixSocketIn(recordDir, this.target.isForwarded ? FORWARD_SOCKET_NAME : SOCKET_NAME);
    // Keep the socket writable after the peer's EOF. The wrapping stream's `allowHalfOpen` decides when to end it.
    socket.allowHalfOpen = true;
    this.#socket = socket;
    socket.write(Buffer.of(this.target.host === '::1' ? 6 : 4, this.target.port & 0xff, this.target.port >> 8));
    socket.on('data', (chunk: Buffer) => this.#onData(chunk));
    socket.on('error', (error) => this.destroy(error));
    socket.on('end', () => this.#onEnd());
  }

  #onEnd(): void {
    if (this.#statusBytes !== undefined) {
      this.destroy(new Error('cannot connect: the container has terminated'));
      return;
    }
    this.push(null);
    // This makes the stream emit `end` even without a reader.
    this.read(0);
  }

  #onData(chunk: Buffer): void {
    if (this.#statusBytes === undefined) {
      if (!this.push(chunk)) this.#socket?.pause();
      return;
    }
    const statusBytes = this.#statusBytes.length === 0 ? chunk : Buffer.concat([this.#statusBytes, chunk]);
    if (statusBytes.length < OUTCOME_BYTES) {
      this.#statusBytes = statusBytes;
      return;
    }
    this.#statusBytes = undefined;
    const errno = statusBytes.readUInt32LE(0);
    if (errno !== 0) {
      this.destroy(connectError(errno, this.target));
      return;
    }
    this.emit('connect');
    if (statusBytes.length > OUTCOME_BYTES) this.#onData(statusBytes.subarray(OUTCOME_BYTES));
  }
}

/** Builds a connect error in Node's format. */
function connectError(errno: number, { host: address, port }: Address): Error {
  const code = getSystemErrorName(-errno);
  return Object.assign(new Error(`connect ${code} ${address}:${port}`), { code, address, port });
}
