/** Marathon apps with private images under our own containerizer: logins delivered by `fetch` or a pull secret, and the agent's credential helper. */

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { Framework } from '../e2e/agent-fixture.js';
import { requestApi, running } from '../e2e/services-fixture.js';
import { type Cluster, freePorts, startCluster } from '../harness/cluster.mjs';
import { filesContaining, secretReference, setSecret } from '../harness/secret-messages.js';
import { tar } from '../unit/fetcher/archives.js';
import { FakeRegistry } from '../unit/images/fake-registry.js';

let api: string;
let bin: string;
let cluster: Cluster;
let registry: FakeRegistry;

beforeAll(async () => {
  registry = await FakeRegistry.start();
  const layer = tar([
    { path: 'bin/busybox', data: readFileSync('/bin/busybox'), mode: 0o755 },
    { path: 'bin/sh', type: '2', linkPath: 'busybox' },
  ]);
  for (const repository of ['task', 'helper', 'stored']) registry.putImage(repository, '1', [layer]);
  // Each repository admits only the user of the same name.
  registry.guard = ({ headers, url = '' }, response) => {
    const [, root, repository] = url.split('/');
    if (root !== 'v2' || headers.authorization === `Basic ${btoa(`${repository}:secret`)}`) return false;
    response.writeHead(401, { 'www-authenticate': 'Basic realm="test"' }).end();
    return true;
  };
  bin = mkdtempSync(join(tmpdir(), 'mesoctl-registry-login-'));
  writeFileSync(join(bin, 'docker-credential-test'), `#!/bin/sh\necho '{"Username": "helper", "Secret": "secret"}'\n`, {
    mode: 0o755,
  });
  vi.stubEnv('PATH', `${bin}:${process.env.PATH}`);
  const [port = 0] = await freePorts(1);
  api = `http://127.0.0.1:${port}`;
  const helperFlags = ['--docker-config', '{"credsStore": "test"}', '--docker-credential-helpers'];
  cluster = await startCluster({
    agents: 1,
    master: { args: ['--services', '--services-port', String(port)] },
    agent: { args: ['--docker-registry', `http://${registry.name}`, ...helperFlags] },
  });
});
afterAll(async () => {
  vi.unstubAllEnvs();
  await cluster?.stop();
  registry.close();
  rmSync(bin, { recursive: true, force: true });
});

async function expectRunning(name: string, fetch: readonly object[]): Promise<void> {
  const container = { type: 'DOCKER', docker: { image: `${registry.name}/${name}:1` } };
  await requestApi(api, '/v2/apps', { id: `/${name}`, cmd: 'busybox sleep 600', cpus: 0.1, mem: 32, fetch, container });
  await running(api, `/${name}`, 1);
}

test('pulls with a login that is among the fetched files', async () => {
  const data = JSON.stringify({ auths: { [registry.name]: { auth: btoa('task:secret') } } });
  registry.serve('/login.tar.gz', gzipSync(tar([{ path: '.docker/config.json', data, mode: 0o600 }])));
  await expectRunning('task', [{ uri: `http://${registry.name}/login.tar.gz` }]);
});

test("pulls with the credentials of the agent's helper", async () => {
  await expectRunning('helper', []);
});

test('pulls with a pull secret, and reports a wrong password without revealing it', async () => {
  const setLogin = (password: string) =>
    setSecret(
      cluster.master.url,
      'login',
      JSON.stringify({ auths: { [registry.name]: { auth: btoa(`stored:${password}`) } } }),
    );
  await setLogin('mistaken');
  const framework = await Framework.subscribe(cluster);
  const image = { type: 'DOCKER', docker: { name: `${registry.name}/stored:1`, config: secretReference('login') } };
  const { end } = await framework.run('true', { info: { container: { type: 'MESOS', mesos: { image } } } });
  await framework.tearDown();
  expect(end.message).toContain(`check the credentials for ${registry.name}`);
  expect(end.message + cluster.logs()).not.toMatch(new RegExp(`mistaken|${btoa('stored:mistaken')}`));

  await setLogin('secret');
  const container = { type: 'MESOS', docker: { image: image.docker.name, pullConfig: { secret: 'pull' } } };
  const secrets = { pull: { source: 'login' } };
  await requestApi(api, '/v2/apps', {
    id: '/stored',
    cmd: 'busybox sleep 600',
    cpus: 0.1,
    mem: 32,
    container,
    secrets,
  });
  await running(api, '/stored', 1);
  expect(filesContaining(cluster.scratchDir, 'stored:secret')).toEqual([]);
});
