/** Tests the Docker client against daemons that are unreachable, have another API version, or misbehave. */
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { EnginePullRequest } from '../../../src/runtime/docker/engine/engine.js';
import { DockerEngineClient } from '../../../src/runtime/docker/engine/engine-client.js';
import { FakeEngine } from '../../harness/fake-engine.js';

const never = new AbortController().signal;
const CONFIG = { Image: 'test', Entrypoint: ['sleep', '60'], HostConfig: { NetworkMode: 'none' } };

let directory: string;
let engine: FakeEngine;
let client: DockerEngineClient;

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'mesoctl-client-'));
  engine = await FakeEngine.start(join(directory, 'docker.sock'));
  client = new DockerEngineClient({ socket: engine.socketPath });
});
afterEach(async () => {
  await engine.stop();
  rmSync(directory, { recursive: true });
});

function clientWithShortTimeouts(): DockerEngineClient {
  return new DockerEngineClient({ socket: engine.socketPath }, { responseMs: 100, pullMs: 100 });
}

describe('an unavailable Docker daemon', () => {
  test('is reported with its socket path', async () => {
    await engine.die();
    await expect(client.info()).rejects.toMatchObject({
      code: 'ENGINE_AWAY',
      message: `cannot reach the Docker daemon at ${engine.socketPath}: no such file or directory`,
    });
    await engine.listen();
    await client.info();
  });

  test('causes a timeout if it hangs', async () => {
    engine.misbehave = ({ path }) => (path === '/info' ? 'hang' : undefined);
    await expect(clientWithShortTimeouts().info()).rejects.toMatchObject({
      code: 'ENGINE_AWAY',
      message: `cannot reach the Docker daemon at ${engine.socketPath}: no response for 0.1s`,
    });
  });

  test('may have applied a call whose connection was lost', async () => {
    engine.misbehave = () => 'lose';
    const config = { code: 'ENGINE_AWAY', message: expect.stringContaining('connection reset by peer') };
    await expect(client.create('name', CONFIG)).rejects.toMatchObject(config);
    engine.misbehave = ({ path }) => (path === '/containers/create' ? 'lose' : undefined);
    await expect(client.create('name', CONFIG)).rejects.toMatchObject(config);
    expect((await client.findContainer('name'))?.State.Status).toBe('created');
  });

  test('fails waits, log reads and attachments without stopping the container', async () => {
    await client.create('name', CONFIG);
    await client.start('name');
    const attached = await client.attach('name');
    const cut = new Promise((resolve) => attached.once('close', resolve));
    attached.resume();
    engine.misbehave = ({ path }) => (path.endsWith('/logs') ? 'hang' : undefined);
    const waits = [
      client.waitForExit('name', never),
      client.logs('name', { hasTerminal: false }, never)[Symbol.asyncIterator]().next(),
    ].map((wait) => expect(wait).rejects.toMatchObject({ code: 'ENGINE_AWAY' }));
    await expect.poll(() => engine.calls.filter(({ path }) => /wait|logs/.test(path)).length).toBe(2);
    await engine.die();
    await Promise.all([...waits, cut]);
    await engine.listen();
    expect((await client.findContainer('name'))?.State.Running).toBe(true);
  });
});

describe('the Docker API version', () => {
  const versionOf = () => engine.calls.at(-1)?.version;

  test('is the newest that both sides support', async () => {
    await client.info();
    expect(versionOf()).toBe('1.41');
    Object.assign(engine.versions, { ApiVersion: '1.99', MinAPIVersion: '1.44' });
    await new DockerEngineClient({ socket: engine.socketPath }).info();
    expect(versionOf()).toBe('1.55');
  });

  test("is renegotiated when the daemon's version changes", async () => {
    Object.assign(engine.versions, { ApiVersion: '1.51' });
    await client.info();
    expect(versionOf()).toBe('1.51');
    Object.assign(engine.versions, { ApiVersion: '1.41' });
    await client.info();
    expect(versionOf()).toBe('1.41');
    Object.assign(engine.versions, { ApiVersion: '1.52', MinAPIVersion: '1.44' });
    await client.info();
    expect(versionOf()).toBe('1.52');
  });

  test.each([
    [{ ApiVersion: '1.40' }, /too old: .* 1\.40, but 1\.41 is required \(Docker 20\.10 or later\)/],
    [{ ApiVersion: '2.3', MinAPIVersion: '2.0' }, /too new: .* 2\.0 .* up to 1\.55/],
  ])('causes an error if the supported ranges do not overlap: %o', async (versions, message) => {
    Object.assign(engine.versions, versions);
    await expect(client.info()).rejects.toMatchObject({
      code: 'ENGINE_REFUSED',
      message: expect.stringMatching(message),
    });
  });
});

describe('an image pull', () => {
  const pull = (more: Partial<EnginePullRequest> = {}, signal = never) =>
    client.pull({ image: 'a/b', ...more }, signal);

  test('reports its progress', async () => {
    engine.registry.set('a/b:latest', { layerBytes: [1000, 3000] });
    const seen: Parameters<NonNullable<EnginePullRequest['onProgress']>>[0][] = [];
    await pull({ onProgress: (progress) => seen.push(progress) });
    expect(seen.at(-1)).toEqual({ bytes: 4000, totalBytes: 4000 });
    expect(await client.findImage('a/b')).toMatchObject({ RepoTags: ['a/b:latest'] });
  });

  test('sends the registry credentials', async () => {
    // Characters that differ between the two alphabets of base64, and a length that needs padding.
    const credentials = { username: 'me', password: 'ÿÿþ>>??~~' };
    engine.registry.set('a/b:latest', { credentials });
    await expect(pull()).rejects.toMatchObject({
      code: 'ENGINE_REFUSED',
      message: 'Docker daemon error: pull access denied for a/b:latest: unauthorized: authentication required',
    });
    await pull({ credentials: { ...credentials, server: 'registry.lan' } });
  });

  test('names the image in its error', async () => {
    engine.misbehave = ({ method }) =>
      method === 'POST' ? { status: 500, message: 'Get "https://r/v2/": no route to host' } : undefined;
    await expect(pull()).rejects.toThrow('the Docker daemon cannot pull a/b: Get "https://r/v2/": no route to host');
  });

  test.each([
    [{ error: 'toomanyrequests: slow down' }, 'ENGINE_REFUSED', /cannot pull a\/b: toomanyrequests: slow down$/],
    ['hang', 'ENGINE_AWAY', /no response for 0.1s$/],
    ['cut', 'ENGINE_AWAY', /connection reset by peer$/],
  ] as const)('reports a failure in mid-transfer: %o', async (fault, code, message) => {
    engine.registry.set('a/b:latest', { fault });
    if (fault === 'hang') client = clientWithShortTimeouts();
    await expect(pull()).rejects.toMatchObject({ code, message: expect.stringMatching(message) });
  });

  test('is rejected when its signal is aborted', async () => {
    engine.registry.set('a/b:latest', { fault: 'hang' });
    const abort = new AbortController();
    await expect(
      client.pull({ image: 'a/b', onProgress: () => abort.abort(new Error('enough')) }, abort.signal),
    ).rejects.toThrow('enough');
    await expect(client.pull({ image: 'a/b' }, abort.signal)).rejects.toThrow('enough');
  });
});

test('connects to a Docker daemon over TCP and reports a non-JSON response as a protocol error', async () => {
  const sockets = new Set<import('node:net').Socket>();
  const server = createServer((socket) => {
    sockets.add(socket.on('error', () => undefined));
    socket.end('HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nhello');
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address() as { readonly port: number };
  await expect(new DockerEngineClient({ address: { host: '127.0.0.1', port } }).info()).rejects.toMatchObject({
    code: 'PROTOCOL',
    message: 'the Docker daemon returned invalid JSON: hello',
  });
  server.close();
});
