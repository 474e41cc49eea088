// Fake master that answers WHOAMI, and FIND without a match.

import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Address } from '../../../../src/net/address.js';
import { encodeProtobuf } from '../../../../src/wire/codec.js';
import * as extension from '../../../../src/wire/gen/mesoctl-api.js';
import type { WhoAmI } from '../../../../src/wire/gen/mesoctl-security.js';

export class FakeMaster {
  /** Callers by their `Authorization` header. A request without the header is anonymous. */
  readonly callers = new Map<string, WhoAmI>();
  security: WhoAmI['security'] = 'off';
  /** Number of requests received. */
  calls = 0;
  readonly #server: Server;

  private constructor() {
    this.#server = createServer((request, response) => {
      this.calls += 1;
      const shown = request.headers.authorization;
      const whoami = shown === undefined ? { security: this.security } : this.callers.get(shown);
      request.resume().once('end', () => {
        if (whoami === undefined || (this.security === 'required' && shown === undefined)) {
          response.writeHead(401, { 'WWW-Authenticate': 'Basic realm="x"' }).end('401 Unauthorized.');
          return;
        }
        const body = encodeProtobuf(extension.Response, { type: 'WHOAMI', whoami, find: { total: 0 } });
        response.writeHead(200, { 'Content-Type': 'application/x-protobuf' }).end(body);
      });
    });
  }

  static async start(): Promise<FakeMaster> {
    const master = new FakeMaster();
    await new Promise<void>((resolve) => master.#server.listen(0, '127.0.0.1', resolve));
    return master;
  }

  get address(): Address {
    return { host: '127.0.0.1', port: (this.#server.address() as AddressInfo).port };
  }

  async close(): Promise<void> {
    this.#server.closeAllConnections();
    await new Promise((resolve) => this.#server.close(resolve));
  }
}
