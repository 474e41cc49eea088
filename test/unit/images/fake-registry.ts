/**
 * A fake image registry, which follows "Pull" in https://github.com/opencontainers/distribution-spec/blob/main/spec.md.
 * Tests add images (two layers by default) and custom handlers that inject faults.
 */
import { createHash } from 'node:crypto';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { gzipSync } from 'node:zlib';
import { parseImageReference } from '../../../src/runtime/provision/reference.js';
import {
  openRegistryImage,
  type RegistryImageOptions,
} from '../../../src/runtime/provision/registry/open-registry-image.js';

export type RegistryHandler = (request: IncomingMessage, response: ServerResponse) => void;

export interface TlsFiles {
  readonly key: Buffer;
  readonly cert: Buffer;
}

export interface Blob {
  readonly digest: string;
  readonly bytes: Buffer;
}

export const digestOf = (bytes: Buffer | string) => `sha256:${createHash('sha256').update(bytes).digest('hex')}`;
export const OCI = 'application/vnd.oci.image';

export class FakeRegistry {
  readonly #server: Server;
  #name = '';
  readonly #answers = new Map<string, RegistryHandler>();
  /** Received requests in order, as `METHOD path authorization`. */
  readonly asked: string[] = [];
  /** Runs before every handler. Returns true if it has responded itself. */
  guard: (request: IncomingMessage, response: ServerResponse) => boolean = () => false;

  private constructor(tls: TlsFiles | undefined) {
    const answer = (request: IncomingMessage, response: ServerResponse) => {
      const { authorization } = request.headers;
      this.asked.push([request.method, request.url, authorization].filter(Boolean).join(' '));
      if (this.guard(request, response)) return;
      const due = this.#answers.get(request.url ?? '');
      if (due === undefined) response.writeHead(404).end('{"errors":[{"code":"NONE","message":"unknown"}]}');
      else due(request, response);
    };
    this.#server = tls === undefined ? createServer(answer) : createTlsServer(tls, answer);
  }

  static async start(tls?: TlsFiles, ip = '127.0.0.1', port = 0): Promise<FakeRegistry> {
    const registry = new FakeRegistry(tls);
    await new Promise<void>((resolve) => registry.#server.listen(port, ip, resolve));
    registry.#name = `${ip}:${(registry.#server.address() as AddressInfo).port}`;
    return registry;
  }

  /** Returns a local address at which nothing listens. */
  static async nobody(): Promise<string> {
    const registry = await FakeRegistry.start();
    registry.close();
    return registry.name;
  }

  get name(): string {
    return this.#name;
  }

  close(): void {
    this.#server.closeAllConnections();
    this.#server.close();
  }

  answer(path: string, answer: RegistryHandler): void {
    this.#answers.set(path, answer);
  }

  serve(path: string, bytes: Buffer | string, type = 'application/octet-stream'): void {
    const headers = { 'content-type': type, 'docker-content-digest': digestOf(bytes) };
    this.answer(path, (_request, response) => response.writeHead(200, headers).end(bytes));
  }

  putBlob(repository: string, bytes: Buffer): Blob {
    const blob = { digest: digestOf(bytes), bytes };
    this.serve(`/v2/${repository}/blobs/${blob.digest}`, bytes);
    return blob;
  }

  /** Returns the text of the manifest. */
  putManifest(repository: string, tag: string, manifest: object, type = `${OCI}.manifest.v1+json`): string {
    const text = JSON.stringify({ schemaVersion: 2, mediaType: type, ...manifest });
    for (const version of [tag, digestOf(text)]) this.serve(`/v2/${repository}/manifests/${version}`, text, type);
    return text;
  }

  putImage(repository: string, tag: string, plainLayers: readonly (Buffer | string)[] = ['base', 'top']): FakeImage {
    const layers = plainLayers.map((plain) => this.putBlob(repository, gzipSync(plain)));
    const diffIds = plainLayers.map(digestOf);
    const text = JSON.stringify({ architecture: 'amd64', os: 'linux', rootfs: { type: 'layers', diff_ids: diffIds } });
    const config = this.putBlob(repository, Buffer.from(text));
    const manifest = {
      config: descriptorOf(config, `${OCI}.config.v1+json`),
      layers: layers.map((layer) => descriptorOf(layer, `${OCI}.layer.v1.tar+gzip`)),
    };
    return { digest: digestOf(this.putManifest(repository, tag, manifest)), config, layers, diffIds, manifest };
  }

  open(name: string, options: Partial<RegistryImageOptions> = {}): ReturnType<typeof openRegistryImage> {
    return openRegistryImage({
      reference: parseImageReference(name),
      defaultRegistry: `http://${this.name}`,
      dockerConfigs: [],
      stallTimeoutMs: 20_000,
      ...options,
    });
  }
}

export interface FakeImage {
  readonly digest: string;
  readonly config: Blob;
  readonly layers: readonly Blob[];
  readonly diffIds: readonly string[];
  readonly manifest: { readonly config: object; readonly layers: readonly object[] };
}

export function descriptorOf({ bytes, digest }: Blob, mediaType: string): object {
  return { mediaType, digest, size: bytes.length };
}

export async function collect(source: AsyncIterable<Buffer>): Promise<Buffer> {
  const chunks: Buffer[] = [];
  for await (const chunk of source) chunks.push(chunk);
  return Buffer.concat(chunks);
}
