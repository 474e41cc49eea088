/**
 * Deploys from source with the real buildah, podman and Docker (docs/apps/from-source.md).
 */

import { spawn } from 'node:child_process';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { withBuilder } from '../../src/cli/workloads/image/builder.js';
import { describeLocalImage } from '../../src/cli/workloads/image/local-image.js';
import { writeFiles } from '../harness/builders.js';
import { DockerEngine } from '../harness/docker-engine.js';
import { createSteps } from '../harness/steps.js';
import { sendHttps } from '../multihost/https.js';
import { busyboxLayer } from './layers.js';
import { SourceCluster } from './source-cluster.js';

vi.setConfig({ testTimeout: 600_000, hookTimeout: 600_000 });

const DEPLOY = 'app deploy compose.yaml --builder buildah';
const step = createSteps();
let cluster: SourceCluster;
let engine: DockerEngine;

const write = (files: Record<string, string>) => writeFiles(cluster.source, files);
const json = async (line: string) => JSON.parse((await cluster.try([...line.split(' '), '--json'])).stdout);
const tasks = async () => (await json('task list')).map(({ id }: { id: string }) => id).sort();
const images = (): Promise<{ digest: string }[]> => json('image list --cluster');

beforeAll(async () => {
  cluster = new SourceCluster();
  await cluster.start(20 * 2 ** 20);
  engine = await DockerEngine.start(
    { start: (program, args = [], options = {}) => spawn(program, args, options) },
    '--bridge=none',
    '--iptables=false',
    '--ip-forward=false',
  );
  write({ 'index.html': 'one' });
  writeFiles(engine.directory, { 'config.json': '{}' });
  writeFiles(join(cluster.source, 'jobs'), { 'base.tar': busyboxLayer(), token: 'from-a-file' });
});

afterAll(async () => {
  await Promise.all([cluster?.stop(), engine?.close()]);
});

step('a dry run builds and plans, but pushes nothing', async () => {
  expect(await cluster.run(`${DEPLOY} --dry-run`)).toMatch(/building for linux\/\w+ with buildah.*shop\/web: new/s);
  expect(await images()).toEqual([]);
  expect(await cluster.try(['project', 'deploy', '--no-build'])).toMatchObject({
    status: 3,
    stderr: expect.stringContaining('no deployed image'),
  });
});

step('one command builds, pushes and releases on three agents', async () => {
  expect(await cluster.run(DEPLOY)).toMatch(/uploaded 2\d(\.\d+)? ?M/);
  await cluster.untilServed('one');
});

step('an unchanged build, --no-build and a failed build restart nothing', async () => {
  const before = await tasks();
  expect(before).toHaveLength(3);
  expect(await cluster.run(DEPLOY)).toMatch(/nothing to upload.*no changes/s);
  write({ 'index.html': 'two', 'broken.yaml': 'services: {web: {build: {target: missing}}}' });
  expect(await cluster.run('project deploy --no-build --builder /missing')).toContain('no changes');
  expect(await cluster.try([...DEPLOY.split(' '), 'broken.yaml'])).toMatchObject({
    status: 1,
    stderr: expect.stringContaining('cannot build cluster.internal/shop/web'),
  });
  expect(await tasks()).toEqual(before);
});

step('a one-line change above a layer of 20 MB uploads less than 1 KB', async () => {
  expect(await cluster.run(DEPLOY)).toMatch(/uploaded \d{1,3} ?B/);
  await cluster.untilServed('two');
});

step('a rollback serves the old page after pruning, also on a new agent', async () => {
  await cluster.run('image prune --cluster');
  await Promise.all([cluster.addAgent('a4'), cluster.run('app rollback shop/web')]);
  await cluster.run('app scale shop/web 4');
  await cluster.untilServed('one');
});

for (const [name, builder, variables] of [
  ['buildah', 'buildah', {}],
  ['podman', 'podman', {}],
  // Debian's client has BuildKit without the buildx plugin.
  ['docker', '/usr/bin/docker', { DOCKER_BUILDKIT: '0' }],
  ['buildkit', '/usr/bin/docker', { DOCKER_BUILDKIT: '1' }],
] as const)
  it(`${name} builds a job, repeats its digest, and pushes a tag that deployments follow`, async () => {
    const env = {
      ...variables,
      DOCKER_HOST: `unix://${engine.socketPath}`,
      DOCKER_CONFIG: engine.directory,
      TOKEN: 'from-a-variable',
    };
    const hasSecrets = name !== 'docker';
    const mounts = hasSecrets ? '--mount=type=secret,id=a --mount=type=secret,id=b cat /run/secrets/* >/out;' : '';
    const dockerfile_inline = `FROM scratch AS job\nADD base.tar /\nARG WORD\nRUN ${mounts} echo $WORD >>/out\nCMD cat /out\nFROM job\nRUN false`;
    const secrets = hasSecrets ? { a: { from: 'token' }, b: { env: 'TOKEN' } } : {};
    const build = {
      dockerfile_inline,
      target: 'job',
      args: { WORD: `by-${name}` },
      labels: { a: 'b' },
      network: 'host',
      secrets,
    };
    write({
      'jobs/job.yaml': JSON.stringify({ kind: 'job', name: 'report', build }),
      'tag.yaml': '{kind: job, name: tagged, image: cluster.internal/report}',
    });
    const deploy = (flags = '') => cluster.run(`app deploy jobs/job.yaml --builder ${builder}${flags}`, env);
    await deploy();
    expect(await deploy()).toMatch(/nothing to upload.*no changes/s);
    expect(await deploy(' --dry-run')).toContain('no changes');
    const [reference] = (await cluster.run(`image push cluster.internal/report --builder ${builder}`, env)).split('\n');
    expect(await cluster.run('job show report --definition')).toContain(`image: ${reference}`);
    await cluster.run('app deploy tag.yaml');
    expect(await cluster.run('job run tagged')).toContain(
      `${hasSecrets ? 'from-a-filefrom-a-variable' : ''}by-${name}\n`,
    );
  });

for (const name of ['buildah', 'podman'])
  it(`${name} keeps the health check and its shell, ignores build times, and exports only the wanted layers`, () => {
    for (const [key, value] of Object.entries(cluster.env)) vi.stubEnv(key, value);
    onTestFinished(() => void vi.unstubAllEnvs());
    return withBuilder({ builder: name, quiet: true }, async (builder) => {
      const digests = new Set<string>();
      const base = { context: join(cluster.source, 'jobs'), dockerfile_inline: 'FROM scratch\nADD base.tar /' };
      await builder.build('localhost/base', base, {}, async () => undefined);
      for (const shell of ['', '', 'SHELL ["/bin/ash", "-c"]']) {
        const dockerfile_inline = `FROM localhost/base\n${shell}\nHEALTHCHECK CMD true`;
        await builder.build(
          'checked',
          { context: cluster.source, dockerfile_inline, no_cache: true },
          {},
          async (image) => {
            const described = await describeLocalImage(builder, image);
            const { config, rootfs } = JSON.parse(String(described.config));
            digests.add(described.digest);
            expect(config).toMatchObject({
              Healthcheck: { Test: ['CMD-SHELL', 'true'] },
              ...(shell && { Shell: ['/bin/ash', '-c'] }),
            });
            const blobs = join(await builder.export(image, rootfs.diff_ids.slice(0, 1)), 'blobs/sha256');
            for (const blob of readdirSync(blobs)) expect(statSync(join(blobs, blob)).size).toBeLessThan(100_000);
          },
        );
      }
      expect(digests.size).toBe(2);
    });
  });

it('services with the same build share it, and a plan knows its ports', async () => {
  const build = { context: 'jobs', dockerfile_inline: 'FROM scratch\nADD base.tar /\nEXPOSE 81' };
  write({
    'two.yaml': JSON.stringify({
      kind: 'project',
      name: 'two',
      services: { a: { build, health: { tcp: true, port: 81 } }, b: { kind: 'job', build } },
    }),
  });
  const output = await cluster.run('project deploy -f two.yaml --builder podman --platform linux/riscv64 --dry-run');
  expect(output.match(/building for \S+/g)).toEqual(['building for linux/riscv64']);
});

it('mistakes are refused before anything is built', async () => {
  for (const [build, flags, message] of [
    ['missing', [], /line 1.*missing does not exist/],
    ['{secrets: {a: {env: UNSET}}}', [], /a variable is not set/],
    ['{platforms: [linux/riscv64]}', [], /must run on linux/],
    ['.', ['--platform', 'arm64'], /such as linux\/amd64/],
    ['.', [], /cannot find \/missing/],
  ] as const) {
    write({ 'bad.yaml': `{kind: app, name: bad, build: ${build}}` });
    expect(await cluster.try(['app', 'deploy', 'bad.yaml', '--builder', '/missing', ...flags])).toMatchObject({
      status: 2,
      stderr: expect.stringMatching(message),
    });
  }
});

it('the API refuses the key with advice', async () => {
  const keys = { build: '.', cmd: 'true' };
  const access = {
    ca: readFileSync(cluster.env.MESOCTL_CA_FILE),
    token: readFileSync(cluster.env.MESOCTL_TOKEN_FILE, 'utf8'),
  };
  for (const document of [
    { kind: 'app', ...keys },
    { kind: 'job', ...keys },
    { kind: 'project', services: { a: keys } },
  ]) {
    const body = { documents: [{ name: 'api', ...document }] };
    const response = await sendHttps(`https://${cluster.site.network.ipOf('m1')}:8080/mesoctl/v2/apply`, {
      ...access,
      method: 'POST',
      body,
    });
    const fields = [
      { path: expect.arrayContaining(['build']), message: expect.stringContaining('mesoctl app deploy') },
    ];
    expect(response.json()).toMatchObject({ error: { code: 'BAD_INPUT', details: { fields } } });
  }
});
