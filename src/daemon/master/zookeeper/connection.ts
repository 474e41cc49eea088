/**
 * A connection to one ZooKeeper server. Every request, including pings, has a deadline, so a frozen or partitioned
 * server is dropped in time to resume the session on another. A lost connection is never reused.
 */
import type { Socket } from 'node:net';
import { MesoError } from '../../../base/error.js';
import { type Deferred, deferred } from '../../../base/system/deferred.js';
import { formatDuration } from '../../../base/text/duration.js';
import type { Address } from '../../../net/address.js';
import { dial } from '../../../net/dial.js';
import { type JuteReader, PacketReader, zooKeeperProtocolError } from './jute.js';
import {
  CLOSE_SESSION_REQUEST,
  connectPacket,
  decodeConnectResponse,
  NOTIFICATION_XID,
  PING_REQUEST,
  type Request,
  requestPacket,
  type Session,
  ZooKeeperError,
} from './requests.js';

/**
 * Fractions of the session timeout. They add up to the two thirds after which ZooKeeper's own clients switch servers.
 */
const PING_AFTER = 1 / 6;
const ANSWER_WITHIN = 1 / 2;
const MAX_XID = 2 ** 31 - 1;

export class ZooKeeperConnection {
  readonly #socket: Socket;
  readonly #packets = new PacketReader();
  readonly #onChange: () => void;
  /** Pending requests by xid. */
  readonly #waiting = new Map<number, Deferred<JuteReader>>();
  #greeting: Deferred<JuteReader> | undefined;
  #session: Session | undefined;
  #lastXid = 0;
  #pingTimer: NodeJS.Timeout | undefined;
  #lostBy: Error | undefined;

  /** `onChange` is called when a watch fires or the connection is lost. */
  constructor(server: Address, onChange: () => void) {
    this.#onChange = onChange;
    this.#socket = dial(server)
      .on('data', (chunk: Buffer) => this.#receive(chunk))
      .on('error', (error) => this.drop(error))
      .on('close', () => this.drop(new MesoError('CONNECTION_LOST', 'the server closed the connection')));
  }

  /** Resumes `session` or creates one. Resolves to undefined if it has expired, which makes the connection unusable. */
  async handshake(timeoutMs: number, session: Session | undefined, deadlineMs: number): Promise<Session | undefined> {
    this.#greeting = deferred();
    this.#session = decodeConnectResponse(
      await this.#send(connectPacket(timeoutMs, session), this.#greeting, deadlineMs),
    );
    this.#pingLater();
    return this.#session;
  }

  /**
   * Sends a request after `handshake`. Rejects with `ZooKeeperError` for a ZooKeeper error. Any other error means a lost
   * connection and an unknown outcome.
   */
  async request<Result>(request: Request<Result>): Promise<Result> {
    this.#lastXid = (this.#lastXid % MAX_XID) + 1;
    const xid = request.xid ?? this.#lastXid;
    const response = deferred<JuteReader>();
    this.#waiting.set(xid, response);
    return request.read(await this.#send(requestPacket(xid, request), response, this.#shareOfTimeout(ANSWER_WITHIN)));
  }

  /** Closes the session on a best-effort basis, without blocking the caller or process exit. */
  leave(): void {
    const drop = () => this.drop(new MesoError('CONNECTION_LOST', 'the session was closed'));
    clearTimeout(this.#pingTimer);
    this.#socket.unref();
    if (this.#session === undefined) drop();
    else this.request(CLOSE_SESSION_REQUEST).then(drop, drop);
  }

  /** Closes the connection but leaves the session open. */
  drop(why: Error): void {
    if (this.#lostBy !== undefined) return;
    this.#lostBy = why;
    this.#socket.destroy();
    clearTimeout(this.#pingTimer);
    this.#greeting?.reject(why);
    for (const response of this.#waiting.values()) response.reject(why);
    this.#waiting.clear();
    this.#onChange();
  }

  async #send(packet: Buffer, response: Deferred<JuteReader>, deadlineMs: number): Promise<JuteReader> {
    if (this.#lostBy !== undefined) throw this.#lostBy;
    const onTimeout = () => this.drop(new MesoError('TIMEOUT', `no response within ${formatDuration(deadlineMs)}`));
    const timer = setTimeout(onTimeout, deadlineMs).unref();
    this.#socket.write(packet);
    try {
      return await response.promise;
    } finally {
      clearTimeout(timer);
    }
  }

  #receive(chunk: Buffer): void {
    try {
      for (const packet of this.#packets.push(chunk)) this.#take(packet);
    } catch (error) {
      this.drop(error as Error);
    }
  }

  #take(packet: JuteReader): void {
    const greeting = this.#greeting;
    this.#greeting = undefined;
    if (greeting !== undefined) {
      greeting.resolve(packet);
      return;
    }
    const [xid, _zxid, code] = [packet.int(), packet.long(), packet.int()];
    if (xid === NOTIFICATION_XID) {
      this.#onChange();
      return;
    }
    const response = this.#waiting.get(xid);
    if (response === undefined) throw zooKeeperProtocolError();
    this.#waiting.delete(xid);
    if (code === 0) response.resolve(packet);
    else response.reject(new ZooKeeperError(code));
  }

  #pingLater(): void {
    if (this.#session === undefined || this.#lostBy !== undefined) return;
    const ping = () =>
      void this.request(PING_REQUEST).then(
        () => this.#pingLater(),
        (error: Error) => this.drop(error),
      );
    this.#pingTimer = setTimeout(ping, this.#shareOfTimeout(PING_AFTER)).unref();
  }

  #shareOfTimeout(share: number): number {
    return Math.ceil((this.#session?.timeoutMs ?? 0) * share);
  }
}
