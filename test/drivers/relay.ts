/** A loopback TCP proxy through which tests inject network faults. */
import { once } from 'node:events';
import { type AddressInfo, createConnection, createServer, type Socket } from 'node:net';

export class Relay {
  /** Whether all traffic is dropped silently. */
  isCut = false;
  /** Selects requests that reach the server but lose their response: the client's connection is closed instead. */
  losesAnswerTo: (request: Buffer) => boolean = () => false;
  /** Selects requests that are delayed until their callback in `heldBack` is called. */
  holdsBack: (request: Buffer) => boolean = () => false;
  readonly heldBack: (() => void)[] = [];
  readonly #sockets = new Set<Socket>();
  readonly #server = createServer((client) => this.#join(client));

  /** `port` is the server's port. Changing it affects only new connections. */
  private constructor(public port: number) {}

  static async open(port: number): Promise<Relay> {
    const relay = new Relay(port);
    await once(relay.#server.listen(0, '127.0.0.1'), 'listening');
    return relay;
  }

  get address(): string {
    return `127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  /** Closes all open connections and resumes forwarding for new ones. */
  reset(): void {
    for (const socket of this.#sockets) socket.destroy();
    this.isCut = false;
  }

  close(): void {
    this.reset();
    this.#server.close();
  }

  #join(client: Socket): void {
    const server = createConnection(this.port, '127.0.0.1');
    let isLosing = false;
    client.on('data', (chunk) => {
      if (this.isCut) return;
      isLosing ||= this.losesAnswerTo(chunk);
      if (this.holdsBack(chunk)) this.heldBack.push(() => server.write(chunk));
      else server.write(chunk);
    });
    server.on('data', (chunk) => {
      if (isLosing) client.destroy();
      else if (!this.isCut) client.write(chunk);
    });
    this.#endTogether(client, server);
    this.#endTogether(server, client);
  }

  #endTogether(socket: Socket, other: Socket): void {
    this.#sockets.add(socket);
    socket.on('error', () => undefined);
    socket.on('close', () => {
      this.#sockets.delete(socket);
      if (!this.isCut) other.end();
    });
  }
}
