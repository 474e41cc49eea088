/** Runs Debian's `docker-registry` on a free port and uploads images through its HTTP API. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { digestOf } from '../../unit/images/fake-registry.js';

const START_DEADLINE_MS = 60_000;

export class DockerRegistry {
  readonly #child: ChildProcess;
  readonly #authorization: string | undefined;
  #accessLog = '';

  private constructor(
    child: ChildProcess,
    /** `IP:PORT` */
    readonly name: string,
    authorization: string | undefined,
  ) {
    this.#child = child;
    child.stdout?.on('data', (chunk) => {
      this.#accessLog += chunk;
    });
    this.#authorization = authorization;
  }

  /** Starts the registry. `auth` is that section of its configuration; `authorization` is the header for uploads. */
  static async start(
    dir: string,
    { address, auth, authorization }: { address?: string; auth?: object; authorization?: string } = {},
  ) {
    mkdirSync(dir, { recursive: true });
    const name = address ?? `127.0.0.1:${await findPort()}`;
    const config = { version: '0.1', storage: { filesystem: { rootdirectory: dir } }, http: { addr: name }, auth };
    // JSON is valid YAML.
    writeFileSync(join(dir, 'config.yml'), JSON.stringify(config));
    const child = spawn('docker-registry', ['serve', join(dir, 'config.yml')], { stdio: ['ignore', 'pipe', 'ignore'] });
    const registry = new DockerRegistry(child, name, authorization);
    await registry.#untilUp();
    return registry;
  }

  async stop(): Promise<void> {
    if (this.#child.exitCode !== null || this.#child.signalCode !== null) return;
    this.#child.kill('SIGKILL');
    await once(this.#child, 'exit');
  }

  countManifestDownloads(): number {
    return this.#accessLog.match(/"GET \S+\/manifests\/\S+ \S+" 200 /g)?.length ?? 0;
  }

  async putBlob(repository: string, bytes: Buffer): Promise<void> {
    const begun = await this.#send('POST', `/v2/${repository}/blobs/uploads/`);
    const place = new URL(begun.headers.get('location') ?? '', `http://${this.name}`);
    place.searchParams.set('digest', digestOf(bytes));
    await this.#send('PUT', place.href, bytes, 'application/octet-stream');
  }

  async putManifest(repository: string, version: string, manifest: { readonly mediaType: string }): Promise<void> {
    const path = `/v2/${repository}/manifests/${version}`;
    await this.#send('PUT', path, Buffer.from(JSON.stringify(manifest)), manifest.mediaType);
  }

  /** Uploads gzip layers as `REPOSITORY:latest`. */
  async putImage(repository: string, layers: readonly { diffId: string; packed: Buffer }[]): Promise<void> {
    const type = (what: string) => `application/vnd.docker.${what}`;
    const describe = (bytes: Buffer, mediaType: string) => ({ mediaType, digest: digestOf(bytes), size: bytes.length });
    const rootfs = { type: 'layers', diff_ids: layers.map(({ diffId }) => diffId) };
    const config = Buffer.from(JSON.stringify({ architecture: 'amd64', os: 'linux', config: { Cmd: ['sh'] }, rootfs }));
    const manifest = {
      schemaVersion: 2,
      mediaType: type('distribution.manifest.v2+json'),
      config: describe(config, type('container.image.v1+json')),
      layers: layers.map(({ packed }) => describe(packed, type('image.rootfs.diff.tar.gzip'))),
    };
    for (const blob of [config, ...layers.map(({ packed }) => packed)]) await this.putBlob(repository, blob);
    await this.putManifest(repository, 'latest', manifest);
  }

  async #send(method: string, path: string, body?: Buffer, type?: string): Promise<Response> {
    const headers = {
      ...(type === undefined ? {} : { 'content-type': type }),
      ...(this.#authorization === undefined ? {} : { authorization: this.#authorization }),
    };
    const response = await fetch(new URL(path, `http://${this.name}`), { method, headers, body: body ?? null });
    if (!response.ok) throw new Error(`${method} ${path}: ${response.status} ${await response.text()}`);
    return response;
  }

  async #untilUp(): Promise<void> {
    for (const deadline = Date.now() + START_DEADLINE_MS; Date.now() < deadline; await delay(50)) {
      if (this.#child.exitCode !== null) break;
      const answer = await fetch(`http://${this.name}/v2/`).catch(() => undefined);
      if (answer !== undefined) return;
    }
    await this.stop();
    throw new Error('docker-registry failed to start');
  }
}

async function findPort(): Promise<number> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const address = server.address();
  server.close();
  await once(server, 'close');
  return typeof address === 'object' && address !== null ? address.port : 0;
}
