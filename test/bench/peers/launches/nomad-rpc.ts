/**
 * Connection to the RPC port of a Nomad server (nomad/rpc.go). One byte selects the protocol, followed by Go's net/rpc
 * in MessagePack, with a header and a body in each direction. The server responds to calls in order.
 */
import { createConnection, type Socket } from 'node:net';
import { decodeMultiStream, Encoder } from '@msgpack/msgpack';

const PLAIN_RPC = 0x01;
const encoder = new Encoder();

export class NomadRpc {
  readonly #socket: Socket;
  readonly #values: AsyncGenerator<unknown>;
  #sequence = 0;

  constructor(port: number) {
    this.#socket = createConnection({ host: '127.0.0.1', port, noDelay: true });
    // The next call throws the error.
    this.#socket.on('error', () => undefined);
    this.#socket.write(Uint8Array.of(PLAIN_RPC));
    this.#values = decodeMultiStream(this.#socket);
  }

  async call<Answer>(method: string, request: object): Promise<Answer> {
    const parts = [{ ServiceMethod: method, Seq: this.#sequence++ }, request];
    this.#socket.write(Buffer.concat(parts.map((part) => encoder.encode(part))));
    // Request header and body together, so that concurrent calls each receive their own pair.
    const [header, body] = await Promise.all([this.#values.next(), this.#values.next()]);
    if (header.done === true || body.done === true) throw new Error(`${method}: Nomad has closed the connection`);
    const { Error: refusal } = header.value as { readonly Error: string };
    if (refusal !== '') throw new Error(`${method}: ${refusal}`);
    return body.value as Answer;
  }
}
