/** Client for a local Kubernetes API server, with its own connection pool. */
import type { IncomingMessage } from 'node:http';
import { Agent, request } from 'node:https';
import { buffer } from 'node:stream/consumers';
import { createSecureContext } from 'node:tls';
import { PROTOBUF } from './kubernetes-wire.js';

export interface Access {
  readonly port: number;
  readonly authority: Buffer;
  readonly token: string;
}

export class KubernetesApi {
  readonly #access: Access;
  readonly #agent: Agent;

  /** Requests beyond `maxSockets` are queued. */
  constructor(access: Access, maxSockets?: number) {
    this.#access = access;
    const secureContext = createSecureContext({ ca: access.authority });
    this.#agent = new Agent({ keepAlive: true, maxSockets, secureContext });
  }

  async send(method: string, path: string, body?: Buffer | string, type = PROTOBUF): Promise<Buffer> {
    return buffer(await this.open(method, path, body, type));
  }

  /** Resolves when the response headers arrive. Rejects unless the status is 200 or 201. */
  async open(method: string, path: string, body?: Buffer | string, type = PROTOBUF): Promise<IncomingMessage> {
    const { port, token } = this.#access;
    const headers = { Authorization: `Bearer ${token}`, Accept: type, 'Content-Type': type };
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request({ host: '127.0.0.1', port, method, path, headers, agent: this.#agent }, resolve)
        .on('error', reject)
        .end(body);
    });
    if (response.statusCode === 200 || response.statusCode === 201) return response;
    throw new Error(`${method} ${path}: status ${response.statusCode}, ${(await buffer(response)).toString()}`);
  }
}
