/** Behaviour that needs a real Docker Engine: restarts of the daemon, and registry authentication. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { DockerEngine } from '../harness/docker-engine.js';
import { FakeHost } from '../harness/fake-host.js';
import { isAlive, until } from '../harness/process.mjs';

const never = new AbortController().signal;
/** An address inside the fake host. */
const REGISTRY = '127.0.0.1:5000';
/** The user `me` with the password `secret`, in the format of `htpasswd -B`. */
const USERS = 'me:$2b$04$abcdefghijklmnopqrstuu2r9OfJnfCsdneAXAGHnS4UpFFP8WIrW\n';

describe('Docker Engine', () => {
  let host: FakeHost;
  let engine: DockerEngine;

  beforeAll(async () => {
    host = await FakeHost.open();
    engine = await DockerEngine.start(host, '--live-restore');
  });
  afterAll(async () => {
    await engine?.close();
    await host?.close();
  });

  async function run(name: string, script: string): Promise<void> {
    const config = { Image: engine.image, Cmd: ['sh', '-c', script], HostConfig: { NetworkMode: 'none' } };
    await engine.client.create(name, config);
    await engine.client.start(name);
  }

  test.each(['SIGTERM', 'SIGKILL'] as const)('keeps containers running when it is stopped with %s', async (signal) => {
    const { client } = engine;
    await run('survivor', 'n=0; while :; do n=$((n+1)); echo $n; sleep 0.05; done');
    const wait = expect(client.waitForExit('survivor', never)).rejects.toMatchObject({ code: 'ENGINE_AWAY' });
    await until('the task has written its data', async () => {
      let written = 0;
      for await (const _ of client.logs('survivor', { hasTerminal: false }, never)) written += 1;
      return written > 3;
    });
    await engine.end(signal);
    await wait;
    await engine.boot('--live-restore');
    expect((await client.findContainer('survivor'))?.State.Running).toBe(true);
    await client.signal('survivor', 9);
    await client.waitForExit('survivor', never);
    expect((await client.findContainer('survivor'))?.State).toMatchObject({ Status: 'exited', ExitCode: 137 });
    await client.remove('survivor');
  });

  test('reports containers that exited while it was down', async () => {
    await run('brief', 'exec sleep 1000');
    const pid = (await engine.client.findContainer('brief'))?.State.Pid ?? 0;
    await engine.end('SIGKILL');
    process.kill(pid, 'SIGKILL');
    await until('the task has terminated', () => !isAlive(pid));
    await engine.boot('--live-restore');
    await engine.client.waitForExit('brief', never);
    expect((await engine.client.findContainer('brief'))?.State.Status).toBe('exited');
    await engine.client.remove('brief');
  });

  test('pulls from a registry that requires authentication', async () => {
    const directory = join(engine.directory, 'registry');
    mkdirSync(directory);
    const users = join(directory, 'users');
    writeFileSync(users, USERS);
    const config = {
      version: '0.1',
      storage: { filesystem: { rootdirectory: directory } },
      http: { addr: REGISTRY },
      auth: { htpasswd: { realm: 'shop', path: users } },
    };
    // JSON is valid YAML.
    writeFileSync(join(directory, 'config.yml'), JSON.stringify(config));
    const registry = host.start('docker-registry', ['serve', join(directory, 'config.yml')], { stdio: 'ignore' });
    try {
      await pushAndPull();
    } finally {
      registry.kill();
    }
  });

  async function pushAndPull(): Promise<void> {
    const { client } = engine;
    const image = `${REGISTRY}/shop/test:1`;
    const credentials = { username: 'me', password: 'secret', server: REGISTRY };
    const said = Buffer.from(JSON.stringify(credentials)).toString('base64');
    await engine.ask('POST', `/images/${engine.image}/tag?repo=${REGISTRY}/shop/test&tag=1`);
    const push = () => engine.ask('POST', `/images/${REGISTRY}/shop/test/push?tag=1`, { 'x-registry-auth': said });
    await until('the image is in the registry', () => push().catch(() => false));
    await engine.ask('DELETE', `/images/${image}`);
    await engine.ask('DELETE', `/images/${engine.image}`);

    await expect(client.pull({ image }, never)).rejects.toMatchObject({
      code: 'ENGINE_REFUSED',
      message: expect.stringContaining('no basic auth credentials'),
    });
    const seen: number[] = [];
    await client.pull({ image, credentials, onProgress: ({ bytes }) => seen.push(bytes) }, never);
    expect(seen.at(-1)).toBeGreaterThan(100_000);
    expect(await client.findImage(image)).toMatchObject({ RepoTags: [image] });
    await expect(client.pull({ image: `${image}x`, credentials }, never)).rejects.toMatchObject({
      code: 'ENGINE_REFUSED',
      message: expect.stringContaining('manifest unknown'),
    });
  }
});
