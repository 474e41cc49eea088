// A libprocess process like the one in a driver. It listens, and sends messages in the wire format of a real
// implementation. It shares no code with the product's transport, and parses incoming messages with node:http.
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import { type AddressInfo, connect, type Socket } from 'node:net';
import { isRejection } from '../../src/base/rejection.js';
import { decodeProtobuf, encodeProtobuf } from '../../src/wire/codec.js';
import type { MessageType } from '../../src/wire/schema.js';
import { until } from './process.mjs';

/**
 * The wire format to imitate. In order: libmesos up to 0.21 and pymesos; libmesos 0.22 to 1.11; mesos-go and jesos;
 * pesos.
 */
export type SenderForm = 'libmesos-0.21' | 'libmesos' | 'mesos-go' | 'pesos';

export interface Received {
  readonly to: string;
  readonly from: string;
  readonly name: string;
  readonly body: Buffer;
  /** The number of the inbound connection that carried the message, starting at 1. */
  readonly connection: number;
}

export interface PeerOptions {
  readonly id?: string;
  readonly form?: SenderForm;
  readonly ip?: string;
  readonly port?: number;
  /** Set to false to send no HTTP responses, like mesos-go and pymesos. */
  readonly answers?: boolean;
  /** `dial` and `createServer` replace plain TCP, for example with TLS. */
  readonly dial?: (host: string, port: number) => Socket;
  readonly createServer?: () => Server;
}

export function requestBytes(form: SenderForm, pids: { from: string; to: string }, name: string, body: Uint8Array) {
  const [id = '', address] = pids.to.split('@');
  const agent = `User-Agent: libprocess/${pids.from}`;
  const from = `Libprocess-From: ${pids.from}`;
  const length = `Content-Length: ${body.length}`;
  const kept = 'Connection: Keep-Alive';
  const escaped = id.replaceAll('(', '%28').replaceAll(')', '%29');
  const head = {
    'libmesos-0.21': [`POST /${id}/${name} HTTP/1.0`, agent, kept],
    libmesos: [`POST /${id}/${name} HTTP/1.1`, agent, from, kept, 'Host: '],
    'mesos-go': [`POST /${escaped}/${name} HTTP/1.1`, `Host: ${address}`, length, from],
    pesos: [`POST /${id}/${name} HTTP/1.0`, kept, length, from],
  }[form].join('\r\n');
  const parts =
    form.startsWith('libmesos') && body.length > 0
      ? [`${head}\r\nTransfer-Encoding: chunked\r\n\r\n${body.length.toString(16)}\r\n`, body, '\r\n0\r\n\r\n']
      : [`${head}\r\n\r\n`, body];
  return Buffer.concat(parts.map((part) => Buffer.from(part)));
}

export class LibprocessPeer {
  /** All received messages, in order. */
  readonly received: Received[] = [];
  /** The HTTP statuses of the responses to sent messages. */
  readonly answers: number[] = [];
  /** Called for each received message. */
  onMessage: (message: Received) => void = () => undefined;
  /** The number of inbound connections accepted so far. */
  connections = 0;
  readonly #options: PeerOptions;
  readonly #server: Server;
  readonly #inbound = new Map<Socket, number>();
  readonly #outbound = new Map<string, Socket>();
  readonly #taken = new Set<Received>();
  #inOrder = Promise.resolve();
  #pid = '';

  static async start(options: PeerOptions = {}): Promise<LibprocessPeer> {
    const peer = new LibprocessPeer(options);
    const { id = 'scheduler(1)', ip = '127.0.0.1', port = 0 } = options;
    await once(peer.#server.listen(port, ip), 'listening');
    peer.#pid = `${id}@${ip}:${(peer.#server.address() as AddressInfo).port}`;
    return peer;
  }

  private constructor(options: PeerOptions) {
    this.#options = options;
    this.#server = options.createServer?.() ?? createServer();
    Object.assign(this.#server, { keepAliveTimeout: 0, headersTimeout: 0, requestTimeout: 0 });
    this.#server.on(options.createServer ? 'secureConnection' : 'connection', (socket: Socket) => {
      this.connections += 1;
      this.#inbound.set(socket, this.connections);
      socket.once('close', () => this.#inbound.delete(socket));
    });
    this.#server.on('request', (request, response) => {
      const connection = this.#inbound.get(request.socket) ?? 0;
      const [, to = '', name = ''] = (request.url ?? '').split('/');
      const pieces: Buffer[] = [];
      const done = () => {
        const from = String(request.headers['libprocess-from']);
        const message = { to, from, name, body: Buffer.concat(pieces), connection };
        this.received.push(message);
        if (options.answers !== false) response.writeHead(to === this.#pid.split('@')[0] ? 202 : 404).end();
        this.onMessage(message);
      };
      // Node emits the end of a body one tick later, so a request without a body would otherwise overtake the previous
      // one.
      this.#inOrder = this.#inOrder
        .then(async () => {
          for await (const piece of request) pieces.push(piece as Buffer);
          done();
        })
        .catch(() => undefined);
    });
  }

  get pid(): string {
    return this.#pid;
  }

  get port(): number {
    return Number(this.#pid.split(':')[1]);
  }

  /** The numbers of open inbound and outbound connections. */
  get open(): { readonly inbound: number; readonly outbound: number } {
    return { inbound: this.#inbound.size, outbound: this.#outbound.size };
  }

  send<T extends object>(to: string, type: MessageType<T>, message: T, name = type.fullName): void {
    this.sendBody(to, name, encodeProtobuf(type, message));
  }

  sendBody(to: string, name: string, body: Uint8Array): void {
    this.socketTo(to).write(requestBytes(this.#options.form ?? 'libmesos', { from: this.#pid, to }, name, body));
  }

  /** Returns the cached connection to the recipient's address, reconnecting if it has closed. */
  socketTo(to: string): Socket {
    const address = to.slice(to.indexOf('@') + 1);
    const known = this.#outbound.get(address);
    if (known !== undefined) return known;
    const [host = '', port] = address.split(':');
    const socket = this.#options.dial?.(host, Number(port)) ?? connect({ host, port: Number(port), noDelay: true });
    let text = '';
    socket.on('data', (bytes: Buffer) => {
      text = (text + bytes.toString('latin1')).replace(/[\s\S]*?HTTP\/1\.1 (\d{3}) /g, (_, status) => {
        this.answers.push(Number(status));
        return '';
      });
    });
    socket.on('error', () => undefined);
    socket.once('close', () => this.#outbound.get(address) === socket && this.#outbound.delete(address));
    this.#outbound.set(address, socket);
    return socket;
  }

  /** Returns all received messages of a type. */
  all<T extends object>(type: MessageType<T>): T[] {
    return this.received.filter(({ name }) => name === type.fullName).map(({ body }) => decoded(type, body));
  }

  /** Waits for the first matching message of a type that has not been returned before. */
  async next<T extends object>(type: MessageType<T>, matches: (message: T) => boolean = () => true): Promise<T> {
    const isIt = (one: Received) =>
      one.name === type.fullName && !this.#taken.has(one) && matches(decoded(type, one.body));
    const found = await until(`${type.fullName} at ${this.#pid}`, () => this.received.find(isIt), {
      pollMs: 5,
      explain: () => `the last that came: ${this.received.slice(-10).map(({ name }) => name)}`,
    });
    this.#taken.add(found);
    return decoded(type, found.body);
  }

  /** Closes all inbound connections but keeps listening. */
  dropInbound(): void {
    for (const socket of this.#inbound.keys()) socket.destroy();
  }

  /** Closes all sockets, as if the process had exited. */
  async close(): Promise<void> {
    const closed = new Promise((resolve) => this.#server.close(resolve));
    this.dropInbound();
    for (const socket of this.#outbound.values()) socket.destroy();
    await closed;
  }
}

function decoded<T extends object>(type: MessageType<T>, body: Uint8Array): T {
  const message = decodeProtobuf(type, body);
  if (isRejection(message)) throw new Error(message.message);
  return message;
}
