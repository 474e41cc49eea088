/**
 * Apps with images, defined as in Marathon with an explicit or implicit type DOCKER, on agents without Docker Engine.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { AppResource } from '../../src/services/api/resources.js';
import { savedFiles } from '../contract/images/saved-image.js';
import { CommandHost } from '../e2e/cli-process.js';
import { requestApi, running } from '../e2e/services-fixture.js';
import { type Cluster, freePorts, startCluster } from '../harness/cluster.mjs';
import { FakeEngine } from '../harness/fake-engine.js';
import { until } from '../harness/process.mjs';
import { tar } from '../unit/fetcher/archives.js';

const commands = new CommandHost();
const mesoctl = commands.run;
afterAll(commands.stop);

describe('apps with images', () => {
  let api: string;
  let cluster: Cluster;
  let images: string;
  let engine: FakeEngine | undefined;
  let env: Record<string, string>;

  beforeAll(async () => {
    images = mkdtempSync(join(tmpdir(), 'mesoctl-app-images-'));
    const shell = tar([
      { path: 'bin/busybox', data: readFileSync('/bin/busybox'), mode: 0o755 },
      { path: 'bin/sh', type: '2', linkPath: 'busybox' },
      { path: 'etc/passwd', data: 'shop:x:77:78::/srv/shop:/bin/sh\n' },
      { path: 'etc/release', data: 'web 1.0\n' },
    ]);
    writeFileSync(join(images, 'web:1.0.tar'), tar(savedFiles({ 'web:1.0': { layers: [shell] } })));
    const config = {
      User: '1234',
      Entrypoint: ['/bin/busybox'],
      Cmd: ['sleep', '1000'],
      Volumes: { '/data': {} },
      Healthcheck: { Test: ['CMD', '/bin/busybox', 'true'], Interval: 1e9 },
    };
    writeFileSync(join(images, 'db:1.tar'), tar(savedFiles({ 'db:1': { layers: [shell], config } })));
    const Healthcheck = { Test: ['CMD', '/bin/busybox', 'test', '-e', '/ready'], Interval: 2e8, Retries: 1 };
    const slow = { layers: [shell], config: { ...config, User: '0', Volumes: {}, Healthcheck } };
    writeFileSync(join(images, 'slow:1.tar'), tar(savedFiles({ 'slow:1': slow })));
    const [port = 0] = await freePorts(1);
    api = `http://127.0.0.1:${port}`;
    cluster = await startCluster({
      agents: 1,
      master: { args: ['--services', '--services-port', String(port)] },
      agent: { args: ['--docker-registry', images] },
    });
    env = { MESOCTL_MASTER: cluster.master.address };
  });
  afterAll(async () => {
    await cluster?.stop();
    await engine?.stop();
    rmSync(images, { recursive: true, force: true });
  });

  test('run without Docker Engine, and keep the type DOCKER in the API', async () => {
    const cmd = 'read it </etc/release; echo "$it, $MARATHON_APP_DOCKER_IMAGE"; while :; do busybox sleep 1; done';
    const app = { id: '/web', cmd, cpus: 0.1, mem: 32, container: { docker: { image: 'web:1.0' } } };
    await requestApi(api, '/v2/apps', app);
    await running(api, '/web', 1);
    await until('the task sees the files of the image', async () => {
      const { stdout } = await mesoctl(['app', 'logs', 'web'], env);
      return stdout.includes('web 1.0, web:1.0');
    });
    const shown = await (await requestApi(api, '/v2/apps/web')).json();
    expect(shown).toMatchObject({ app: { container: { type: 'DOCKER', docker: { image: 'web:1.0' } } } });
  });

  test('have the verdict image-unavailable if their image does not exist', async () => {
    await requestApi(api, '/v2/apps', {
      id: '/typo',
      cpus: 0.01,
      mem: 32,
      container: { docker: { image: 'wbe:1.0' } },
    });
    const read = async () => (await requestApi(api, '/mesoctl/v2/apps/typo?wait=1m')).json();
    expect(await read()).toMatchObject({ verdict: { state: 'failed', code: 'image-unavailable' } });
    await requestApi(api, '/v2/apps/typo?force=true', undefined, 'DELETE');
  });

  test('look up the user of app exec in the image, not on the host', async () => {
    const exec = (user: string) =>
      mesoctl(['app', 'exec', '-u', user, 'web', '--', 'echo $(busybox id -u) $(busybox id -g) $HOME'], env);
    expect(await exec('shop')).toMatchObject({ status: 0, stdout: '77 78 /srv/shop\n' });
    expect(await exec('daemon')).toMatchObject({ status: 125, stderr: expect.stringContaining('daemon') });
  });

  test("report the image's HEALTHCHECK, its VOLUME, and a kill after the grace period", async () => {
    const started = await mesoctl(['app', 'run', 'db', '--image', 'db:1', '--mem', '32', '--grace', '1s'], env);
    expect(started.stderr).toContain("db: warning: The image's VOLUME /data has no persistent volume");
    expect(await (await requestApi(api, '/v2/apps/db')).json()).toMatchObject({ app: { tasksHealthy: 1 } });
    // As process 1, sleep ignores SIGTERM.
    expect((await mesoctl(['app', 'restart', 'db'], env)).stderr).toContain('SIGKILL after the grace period of 1s');
  });

  test("survive a first start that outlasts the retries of the image's HEALTHCHECK, with an unlimited grace", async () => {
    const file = join(images, 'slow.yaml');
    writeFileSync(file, '{kind: app, name: slow, image: "slow:1", mem: 32M, grace: 1s, health: {grace: unlimited}}');
    expect(await mesoctl(['app', 'deploy', file, '--detach'], env)).toMatchObject({ status: 0 });
    const read = async () => (await (await requestApi(api, '/mesoctl/v2/apps/slow')).json()) as AppResource;
    await until('the check has failed often', async () =>
      /\([3-9] in a row|\(\d\d+ in/.test((await read()).verdict.message),
    );
    await mesoctl(['app', 'exec', 'slow', '--', 'busybox touch /ready'], env);
    await until('the app is ready', async () => (await read()).verdict.code === 'ready');
    expect((await read()).ended_tasks).toEqual([]);
    await mesoctl(['app', 'exec', 'slow', '--', 'busybox rm /ready'], env);
    await until('the task is replaced', async () => (await read()).ended_tasks.length > 0);
    await requestApi(api, '/v2/apps/slow?force=true', undefined, 'DELETE');
  });

  test('get the options of job run, and its arguments after the ENTRYPOINT', async () => {
    const flags = ['--image', 'db:1', '--user', '70:71', '--workdir', '/etc', '--hostname', 'db1'];
    const script = 'echo $(busybox id -u) $(busybox id -g) $PWD $(busybox hostname)';
    expect(await mesoctl(['job', 'run', 'who', ...flags, '--', 'sh', '-c', script], env)).toMatchObject({
      stdout: '70 71 /etc db1\n',
    });
  });

  test('differ from task launch, which says that it bypasses the ENTRYPOINT unless it has --args', async () => {
    const launch = (...words: string[]) => mesoctl(['task', 'launch', '--image', 'db:1', ...words, 'id', '-u'], env);
    const notice = "bypasses the image's ENTRYPOINT";
    expect(await launch('--', '/bin/busybox')).toMatchObject({
      stdout: '1234\n',
      stderr: expect.stringContaining(notice),
    });
    expect(await launch('--args', '--')).toMatchObject({
      stdout: '1234\n',
      stderr: expect.not.stringContaining(notice),
    });
  });

  test('wait for an agent with Docker Engine if their parameters need one, and why explains it', async () => {
    const docker = { image: 'web:1.0', parameters: [{ key: 'sysctl', value: 'net.core.somaxconn=1024' }] };
    await requestApi(api, '/v2/apps', {
      id: '/sysctl',
      cmd: 'true',
      cpus: 0.1,
      mem: 32,
      container: { type: 'DOCKER', docker },
    });
    await until('the why command reports what is missing', async () => {
      const { stdout } = await mesoctl(['why', 'app', 'sysctl'], env);
      return stdout.includes('docker.parameters needs an agent with a Docker engine and --containerizers mesos,docker');
    });
    const { app } = (await (await requestApi(api, '/v2/apps/sysctl')).json()) as { readonly app: object };
    expect(app).toMatchObject({ tasksRunning: 0, tasksStaged: 0 });
    expect(app).not.toHaveProperty('lastTaskFailure');
  });

  test('are explained by why when their Docker engine has stopped, whether they ran before or not', async () => {
    engine = await FakeEngine.start(join(images, 'engine.sock'));
    await mesoctl(['app', 'delete', 'sysctl'], env);
    await cluster.addAgent({
      args: ['--containerizers', 'mesos,docker', '--docker-socket', engine.socketPath, '--docker-registry', images],
    });
    const docker = { image: 'test', parameters: [{ key: 'dns-search', value: 'lan' }] };
    const app = { cmd: 'exec sleep 1000', cpus: 0.1, mem: 32, container: { docker } };
    await requestApi(api, '/v2/apps', { ...app, id: '/before' });
    await running(api, '/before', 1);
    await engine.die();
    await requestApi(api, '/v2/apps', { ...app, id: '/after', backoffSeconds: 300 });
    for (const name of ['before', 'after'])
      await until(`why app ${name} mentions the Docker Engine`, async () =>
        (await mesoctl(['why', 'app', name], env)).stdout.includes('Start the Docker engine on'),
      );
  });
});
