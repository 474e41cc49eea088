/** Image pulls through the Docker daemon: when they happen, and with which credentials. */
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { ContainerImages } from '../../../src/daemon/agent/images/container-images.js';
import { DockerEngineImages } from '../../../src/daemon/agent/images/engine-images.js';
import { engineImageSource, resolveImage } from '../../../src/daemon/agent/images/resolve-image.js';
import { DockerEngineClient } from '../../../src/runtime/docker/engine/engine-client.js';
import { ownPlatform } from '../../../src/runtime/provision/platform.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { FakeEngine } from '../../harness/fake-engine.js';
import { FakeImages } from '../agent/fake-images.js';
import { silentLogger } from '../http/fixture.js';

const IMAGE = 'registry.lan/shop:2';
const PERSON = { username: 'me', password: 'a:secret' };
const AGENT = { username: 'agent', password: 'other' };
const never = new AbortController().signal;

let dir: string;
let engine: FakeEngine;

beforeEach(async () => {
  dir = mkdtempSync(join(tmpdir(), 'mesoctl-images-'));
  engine = await FakeEngine.start(join(dir, 'engine.sock'));
});

afterEach(async () => {
  await engine.stop();
  rmSync(dir, { recursive: true });
});

function configOf({ password, username }: typeof PERSON): string {
  return JSON.stringify({
    auths: { 'registry.lan': { auth: Buffer.from(`${username}:${password}`).toString('base64') } },
  });
}

function imagesOf(): DockerEngineImages {
  const client = new DockerEngineClient({ socket: engine.socketPath });
  return new DockerEngineImages({
    engine: client,
    ownersFile: join(dir, 'owners.json'),
    readAgentConfig: () => Promise.resolve(configOf(AGENT)),
  });
}

function provide(docker: Partial<mesos.ContainerInfo_DockerInfo> = {}, sandboxDir?: string) {
  return imagesOf().provide({ type: 'DOCKER', docker: { image: IMAGE, ...docker } }, { sandboxDir }, never);
}

/** Returns the image provider of an agent with these containerizers. */
function containerImages(...containerizers: readonly string[]): ContainerImages {
  const images = new FakeImages({ environment: {} });
  const surroundings = { logger: silentLogger, watchIntervalMs: 60_000 };
  return new ContainerImages({ containerizers, images, engineImages: imagesOf(), ...surroundings });
}

function pulls(): number {
  return engine.calls.filter(({ path }) => path === '/images/create').length;
}

describe('image pulls through the Docker daemon', () => {
  it('pulls an image once, and again only with force_pull_image', async () => {
    engine.registry.set(IMAGE, {});
    await provide();
    await provide();
    expect(pulls()).toBe(1);
    await provide({ force_pull_image: true });
    expect(pulls()).toBe(2);
  });

  it('asks the registry before another role uses an image that was pulled with a secret', async () => {
    engine.registry.set(IMAGE, { credentials: PERSON });
    const provideFor = (role: string, dockerConfig?: string) =>
      imagesOf().provide({ type: 'DOCKER', docker: { image: IMAGE } }, { dockerConfig, roles: [role] }, never);
    await provideFor('b', configOf(PERSON));
    await expect(provideFor('a')).rejects.toThrow(IMAGE);
    await provideFor('c', configOf(PERSON));
    expect(pulls()).toBe(3);
    await provideFor('b');
    await provideFor('c');
    expect(pulls()).toBe(3);
  });

  it("uses credentials from the sandbox, and falls back to the agent's", async () => {
    engine.registry.set(IMAGE, { credentials: AGENT });
    await provide();
    engine.registry.set(IMAGE, { credentials: PERSON });
    mkdirSync(join(dir, '.docker'));
    writeFileSync(join(dir, '.docker/config.json'), configOf(PERSON));
    await provide({ force_pull_image: true }, dir);
    await expect(provide({ force_pull_image: true })).rejects.toThrow('authentication required');
  });

  it('ignores credentials behind a symlink that leaves the sandbox', async () => {
    engine.registry.set(IMAGE, { credentials: PERSON });
    const sandbox = join(dir, 'sandbox');
    mkdirSync(sandbox);
    writeFileSync(join(dir, 'config.json'), configOf(PERSON));
    symlinkSync('../config.json', join(sandbox, '.dockercfg'));
    await expect(provide({}, sandbox)).rejects.toThrow('authentication required');
  });

  it('suggests credentials when the registry denies a pull', async () => {
    engine.registry.set('shop:latest', { credentials: PERSON });
    const advice = expect.stringContaining('provide credentials for docker.io');
    await expect(provide({ image: 'shop' })).rejects.toMatchObject({ code: 'IMAGE_FAILED', suggestions: [advice] });
  });

  it('does not contact Docker if the Docker containerizer is disabled', async () => {
    const images = containerImages('mesos');
    const provided = images.provide('c', { type: 'DOCKER', docker: { image: IMAGE } }, never);
    await expect(provided).rejects.toThrow('--containerizers=mesos,docker');
    expect(engine.calls).toEqual([]);
    images.close();
  });

  it('reports progress until the pull is aborted', async () => {
    engine.registry.set(IMAGE, { layerBytes: [1000], fault: 'hang' });
    const images = containerImages('docker');
    const task = new AbortController();
    const provided = images.provide('c', { type: 'DOCKER', docker: { image: IMAGE } }, task.signal);
    const progress = { name: IMAGE, bytes: 500, totalBytes: 1000 };
    await expect.poll(() => images.progressOf('c')).toEqual(progress);
    task.abort(new Error('nobody wants it'));
    await expect(provided).rejects.toThrow('nobody wants it');
    expect(images.progressOf('c')).toBeUndefined();
    images.close();
  });

  it('can be aborted while the daemon hangs', async () => {
    engine.misbehave = () => 'hang';
    const task = new AbortController();
    const provided = imagesOf().provide({ type: 'DOCKER', docker: { image: IMAGE } }, {}, task.signal);
    await expect.poll(() => engine.calls.length).toBe(1);
    task.abort(new Error('nobody wants it'));
    await expect(provided).rejects.toThrow('nobody wants it');
  });
});

describe('a lookup through the Docker daemon', () => {
  const linux = (architecture: string) => ({ os: 'linux', architecture });
  const ATTESTATION = { os: 'unknown', architecture: 'unknown' };
  const lookUp = () =>
    resolveImage(engineImageSource(imagesOf(), { lookUp: async () => ({}) }), { name: IMAGE, roles: [] }, 60_000);

  it.each([
    [
      [linux('s390x'), ATTESTATION, linux('riscv64')],
      ['linux/s390x', 'linux/riscv64'],
    ],
    [[linux('s390x'), ownPlatform()], undefined],
    [undefined, undefined],
  ])('of an image for %j reports the foreign platforms %j', async (platforms, expected) => {
    engine.registry.set(IMAGE, { ...(platforms && { platforms }) });
    expect(await lookUp()).toMatchObject({ outcome: 'FOUND', platforms: expected });
  });

  it('reports the foreign platform of a local image', async () => {
    engine.images.set(IMAGE, {});
    engine.architecture = 's390x';
    expect(await lookUp()).toMatchObject({ outcome: 'FOUND', platforms: ['linux/s390x'] });
  });

  it.each([
    [429, true],
    [500, undefined],
  ])('takes the status %i for a rate limit: %s', async (status, expected) => {
    engine.registry.set(IMAGE, { platforms: status });
    expect(await lookUp()).toMatchObject({ outcome: 'UNAVAILABLE', is_rate_limited: expected });
  });
});
