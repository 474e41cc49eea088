/** A CSI node service on node:http2, which records its calls and keeps a mount table instead of mounting anything. */
import { once } from 'node:events';
import { mkdirSync } from 'node:fs';
import { createServer, type ServerHttp2Session, type ServerHttp2Stream } from 'node:http2';
import * as controllerMethods from '../../../src/csi/controller-methods.js';
import * as nodeMethods from '../../../src/csi/methods.js';
import { decodeProtobuf } from '../../../src/wire/codec.js';

export interface ReceivedCall {
  readonly name: string;
  // biome-ignore lint/suspicious/noExplicitAny: the requests of all methods.
  readonly request: any;
  readonly bytes: Buffer;
  readonly stream: ServerHttp2Stream;
}

const methods = { ...nodeMethods, ...controllerMethods };
const HEADERS = { ':status': 200, 'content-type': 'application/grpc' };
/** The capabilities 99, which no version of CSI defines, and STAGE_UNSTAGE_VOLUME. */
const [UNKNOWN_CAPABILITY, STAGING] = ['0a040a020863', '0a040a020801'];

export function frame(body: Buffer): Buffer {
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(body.length, 1);
  return Buffer.concat([prefix, body]);
}

export function respond(stream: ServerHttp2Stream, data: Buffer, trailers: object = { 'grpc-status': '0' }): true {
  stream.respond(HEADERS, { waitForTrailers: true });
  stream.on('wantTrailers', () => stream.sendTrailers({ ...trailers }));
  stream.end(data);
  return true;
}

/** Sends an error without trailers, as gRPC servers do. */
export function fail(stream: ServerHttp2Stream, status: number, message: string): true {
  stream.respond(
    { ...HEADERS, 'grpc-status': status, 'grpc-message': encodeURIComponent(message) },
    { endStream: true },
  );
  return true;
}

export class FakeNodeService {
  readonly calls: ReceivedCall[] = [];
  readonly mounts = new Set<string>();
  /** The path of each mount's source within its file system. */
  mountRoot = '/';
  stages = true;
  /** Returns true to replace the normal handling of a call. */
  intercept: (call: ReceivedCall) => boolean = () => false;
  readonly #sessions = new Set<ServerHttp2Session>();
  readonly #server = createServer()
    .on('session', (session) => this.#sessions.add(session))
    .on('stream', (stream, headers) => {
      const chunks: Buffer[] = [];
      stream.on('error', () => undefined).on('data', (chunk: Buffer) => chunks.push(chunk));
      stream.on('end', () => {
        const name = String(headers[':path']).replace(/^\/csi\.v1\.(Controller|Node|Identity)\//, '');
        const bytes = Buffer.concat(chunks).subarray(5);
        const call = { name, request: decodeProtobuf(Reflect.get(methods, name).request, bytes), bytes, stream };
        this.calls.push(call);
        if (!this.intercept(call)) this.handle(call);
      });
    });

  /** The calls that change a volume, such as "Stage data". */
  get changes(): string[] {
    return this.calls
      .filter(({ request }) => request.volume_id !== undefined)
      .map(({ name, request }) => `${name.replace(/^Node|Volume$/g, '')} ${request.volume_id}`);
  }

  get mountTable(): string {
    return [...this.mounts].map((path) => `1 1 0:1 ${this.mountRoot} ${path} rw - tmpfs none rw`).join('\n');
  }

  handle({ name, request, stream }: ReceivedCall): void {
    const path = request.target_path ?? request.staging_target_path;
    if (name === 'NodePublishVolume') mkdirSync(path, { recursive: true });
    if (name.startsWith('NodeUn')) this.mounts.delete(path);
    else if (path !== undefined) this.mounts.add(path);
    const body = name === 'NodeGetCapabilities' ? UNKNOWN_CAPABILITY + (this.stages ? STAGING : '') : '';
    respond(stream, frame(Buffer.from(body, 'hex')));
  }

  async listen(socket: string): Promise<void> {
    await once(this.#server.listen(socket), 'listening');
  }

  async close(): Promise<void> {
    for (const session of this.#sessions) session.destroy();
    await new Promise((resolve) => this.#server.close(resolve));
  }
}
