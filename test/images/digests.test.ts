/** Apps with private, multi-platform images from Debian's `docker-registry`, on the built-in runtime and on Docker Engine. */
import { spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import { OperatorClient } from '../../src/client/operator-client.js';
import type { ResolveImage } from '../../src/wire/gen/mesoctl-images.js';
import { DockerRegistry } from '../contract/images/docker-registry.js';
import { CommandHost } from '../e2e/cli-process.js';
import {
  idsOf,
  running,
  type ServicesCluster,
  startServicesCluster,
  waitForScheduler,
} from '../e2e/services-fixture.js';
import { untilAgentsActive } from '../harness/cluster.mjs';
import { DockerEngine } from '../harness/docker-engine.js';
import { until } from '../harness/process.mjs';
import { filesContaining } from '../harness/secret-messages.js';
import { createSteps } from '../harness/steps.js';
import { tar } from '../unit/fetcher/archives.js';
import { descriptorOf, digestOf, OCI } from '../unit/images/fake-registry.js';

const commands = new CommandHost();
const mesoctl = commands.run;
afterAll(commands.stop);

const AUTH = btoa('me:secret');
/** The user `me` with the password `secret`, in the format of `htpasswd -B`. */
const PASSWORDS = 'me:$2b$04$abcdefghijklmnopqrstuu2r9OfJnfCsdneAXAGHnS4UpFFP8WIrW\n';
const PORTS = [{ port: 8000, protocol: 'tcp' }];
const ARCHITECTURE = process.arch === 'x64' ? 'amd64' : process.arch;

/** Pushes an index whose image for this platform prints `release`, and returns the digest of the index. */
async function push(registry: DockerRegistry, tag: string, release: string, repository = 'shop/web'): Promise<string> {
  const describeBlob = (bytes: Buffer, type: string) =>
    descriptorOf({ bytes, digest: digestOf(bytes) }, `${OCI}.${type}`);
  const layer = tar([
    { path: 'bin/', type: '5', mode: 0o755 },
    { path: 'bin/busybox', data: readFileSync('/bin/busybox'), mode: 0o755 },
  ]);
  const packed = gzipSync(layer);
  const manifests = [];
  for (const architecture of ['s390x', ARCHITECTURE]) {
    const platform = { os: 'linux', architecture };
    const Cmd = ['/bin/busybox', 'sh', '-c', `echo release ${release}; exec /bin/busybox sleep 1000`];
    const rootfs = { type: 'layers', diff_ids: [digestOf(layer)] };
    const config = Buffer.from(
      JSON.stringify({ ...platform, rootfs, config: { Cmd, ExposedPorts: { '8000/tcp': {} } } }),
    );
    for (const blob of [config, packed]) await registry.putBlob(repository, blob);
    const manifest = {
      schemaVersion: 2,
      mediaType: `${OCI}.manifest.v1+json`,
      config: describeBlob(config, 'config.v1+json'),
      layers: [describeBlob(packed, 'layer.v1.tar+gzip')],
    };
    const bytes = Buffer.from(JSON.stringify(manifest));
    await registry.putManifest(repository, digestOf(bytes), manifest);
    manifests.push({ ...describeBlob(bytes, 'manifest.v1+json'), platform });
  }
  const index = { schemaVersion: 2, mediaType: `${OCI}.index.v1+json`, manifests };
  await registry.putManifest(repository, tag, index);
  return digestOf(JSON.stringify(index));
}

describe.each(['mesos', 'docker'])('with the containerizer %s', (containerizer) => {
  const usesEngine = containerizer === 'docker';
  const step = createSteps();
  let api: string;
  let cluster: ServicesCluster;
  let directory: string;
  let engine: DockerEngine | undefined;
  let image: string;
  let operator: OperatorClient;
  let registry: DockerRegistry;
  const digests: string[] = [];

  const run = (...args: string[]) => mesoctl(args, { MESOCTL_MASTER: cluster.master.address });
  const succeed = async (...args: string[]) => {
    const { status, stderr, stdout } = await run(...args);
    expect(status, stdout + stderr).toBe(0);
    return stdout + stderr;
  };
  const expectRelease = (release: string, name = 'web') =>
    until(`${name} prints ${release}`, async () =>
      (await run('app', 'logs', name)).stdout.includes(`release ${release}`),
    );
  const resolve = async (more: Partial<ResolveImage>) => {
    const resolve_image = { name: image, role: 'shop', prefers_engine: usesEngine, wants_ports: true, ...more };
    return (await operator.callExtension({ type: 'RESOLVE_IMAGE', resolve_image })).resolve_image;
  };
  const addAgent = (attributes: string) => {
    const flags = engine ? ['--containerizers', 'mesos,docker', '--docker-socket', engine.socketPath] : [];
    return cluster.addAgent({
      args: ['--attributes', attributes, '--docker-registry', `http://${registry.name}`, ...flags],
    });
  };
  function file(more: object = {}, name = image): string {
    const document = {
      kind: 'app',
      name: 'web',
      role: 'shop',
      image: { name, pull_secret: 'login' },
      network: 'host',
      grace: '1s',
      rollout: { min_healthy: '0s' },
      ...(usesEngine && { marathon: { container: { type: 'DOCKER' } } }),
      ...more,
    };
    writeFileSync(join(directory, 'web.json'), JSON.stringify(document));
    return join(directory, 'web.json');
  }

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), 'mesoctl-digests-'));
    const path = join(directory, 'passwords');
    writeFileSync(path, PASSWORDS);
    const auth = { htpasswd: { realm: 'shop', path } };
    registry = await DockerRegistry.start(join(directory, 'registry'), { auth, authorization: `Basic ${AUTH}` });
    image = `${registry.name}/shop/web:stable`;
    digests.push(await push(registry, 'stable', 'one'));
    if (usesEngine)
      engine = await DockerEngine.start(
        { start: (program, args = [], options = {}) => spawn(program, args, options) },
        ...['--bridge=none', '--iptables=false', '--ip-forward=false'],
      );
    cluster = await startServicesCluster({ agents: 0, masterArgs: ['--allocation-interval', '100ms'] });
    await addAgent('rack:a');
    await untilAgentsActive(cluster);
    api = await waitForScheduler(cluster.master);
    const { hostname: host, port } = new URL(cluster.master.url);
    operator = new OperatorClient({ masters: [{ host, port: Number(port) }] });
    const value = Buffer.from(JSON.stringify({ auths: { [registry.name]: { auth: AUTH } } }));
    await operator.setSecret({ name: 'login', value, roles: ['shop'] });
  }, 300_000);

  afterAll(async () => {
    operator?.close();
    await cluster?.stop();
    await engine?.close();
    await registry?.stop();
    rmSync(directory, { recursive: true, force: true });
  }, 300_000);

  step("resolves a tag to its index and ports with the role's secret, and only with that", async () => {
    const pull_secret = { name: 'login' };
    expect(await resolve({ pull_secret })).toEqual({ outcome: 'FOUND', digest: digests[0], exposed_ports: PORTS });
    expect(await resolve({})).toMatchObject({ outcome: 'REFUSED' });
    expect(await resolve({ pull_secret, role: 'other' })).toMatchObject({ message: 'no secret login for role other' });
  });

  step('refuses a mistyped image, and stops nothing', async () => {
    await succeed('app', 'deploy', file());
    expect(await succeed('app', 'show', 'web')).toContain(digests[0]);
    const before = idsOf(await running(api, '/web', 1));
    for (const name of [`${image}x`, image.replace('/web', '/wbe')])
      expect(await run('app', 'deploy', file({}, name))).toMatchObject({
        status: 2,
        stderr: expect.stringContaining(name),
      });
    expect(idsOf(await running(api, '/web', 1))).toEqual(before);
  });

  if (!usesEngine)
    step('deploys an unchanged project of ten images without downloading a manifest', async () => {
      const services: Record<string, object> = {};
      for (let i = 0; i < 10; i++) {
        await push(registry, '1', `part ${i}`, `ten/part${i}`);
        const image = `${registry.name}/ten/part${i}:1`;
        services[`part${i}`] = { image, network: 'host', ports: {}, cpus: 0.05, mem: '32M', grace: '1s' };
      }
      const path = join(directory, 'ten.json');
      const project = { kind: 'project', name: 'ten', role: 'shop', pull_secret: 'login', services };
      writeFileSync(path, JSON.stringify({ ...project, release: { stable_for: '0s' } }));
      const before = registry.countManifestDownloads();
      for (const flags of [[], [], ['--dry-run'], ['--pull']]) await succeed('project', 'deploy', '-f', path, ...flags);
      await succeed('project', 'delete', 'ten', '--yes');
      // The first deployment downloads each image's index and its manifest for this platform.
      expect(registry.countManifestDownloads() - before).toBe(20);
    });

  step('runs the pinned digest on a new agent after the tag has moved', async () => {
    digests.push(await push(registry, 'stable', 'two'));
    expect(await succeed('app', 'deploy', '--dry-run', file())).toContain('has moved');
    // A second agent would share the engine, and thus its images.
    if (!usesEngine) await addAgent('rack:b');
    await succeed('app', 'deploy', file({ where: { rack: usesEngine ? 'a' : 'b' } }));
    await expectRelease('one');
    expect(await engine?.client.findImage(`${image}@${digests[0]}`)).toEqual(engine && expect.anything());
    await succeed('app', 'deploy', '--pull', file({ where: { rack: usesEngine ? 'a' : 'b' } }));
    await expectRelease('two');
  });

  step('pulls ahead', async () => {
    const name = `${registry.name}/shop/web@${await push(registry, 'next', 'three')}`;
    const agent_ids = (await operator.getAgents()).slice(0, 1).flatMap(({ agent_info }) => agent_info.id ?? []);
    expect(await resolve({ name, agent_ids, pull: true })).toMatchObject({
      outcome: expect.not.stringMatching('FOUND'),
    });
    expect(await resolve({ name, agent_ids, pull: true, pull_secret: { name: 'login' } })).toEqual({
      outcome: 'FOUND',
    });
    await registry.stop();
    expect(await resolve({ name })).toMatchObject({ outcome: 'FOUND', exposed_ports: PORTS });
    expect(await resolve({ name, role: 'other' })).toEqual({ outcome: 'UNAVAILABLE', message: expect.any(String) });
  });

  step('restarts and rolls back with the registry down', async () => {
    await succeed('app', 'restart', 'web');
    await expectRelease('two');
    const { versions } = JSON.parse((await run('app', 'show', 'web', '--json')).stdout);
    await succeed('app', 'rollback', 'web', versions[2].version);
    await expectRelease('one');
    expect(filesContaining(join(cluster.scratchDir), AUTH)).toEqual([]);
  });

  if (!usesEngine)
    step('takes the cached digest for a new app with the registry down, but not for another role', async () => {
      const output = await succeed('app', 'deploy', file({ name: 'copy', where: { rack: 'a' } }));
      expect(output).toContain("from an agent's cache");
      await expectRelease('one', 'copy');
      expect(await resolve({ role: 'other' })).toEqual({ outcome: 'UNAVAILABLE', message: expect.any(String) });
    });
  else
    step('leaves an image that only the engine has unpinned', async () => {
      expect(await resolve({ name: engine?.image ?? '' })).toEqual({ outcome: 'FOUND' });
    });
});
