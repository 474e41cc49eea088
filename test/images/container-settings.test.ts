/** The keys of native documents that shape a container's names and file system, in real containers. `differential.test.ts` compares the rest with Docker. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { DockerEngine } from '../harness/docker-engine.js';
import { until } from '../harness/process.mjs';
import { ImageCluster } from './image-cluster.js';
import { writeProbeImages } from './probe-images.js';
import { docker } from './probe-runners.js';

const MODES = {
  containerizer: {},
  'user-namespace': { host_user: 'nobody' },
  engine: { marathon: { container: { type: 'DOCKER' } } },
};

let scratchDir: string;
let engine: DockerEngine;
let cluster: ImageCluster;

beforeAll(async () => {
  scratchDir = mkdtempSync(join(tmpdir(), 'mesoctl-settings-'));
  chmodSync(scratchDir, 0o755);
  engine = await DockerEngine.start(
    { start: (program, args = [], options = {}) => spawn(program, args, options) },
    ...['--bridge=none', '--iptables=false', '--ip-forward=false'],
  );
  await docker(engine, 'load', '--input', writeProbeImages(scratchDir));
  cluster = await ImageCluster.start(scratchDir, [
    '--containerizers',
    'mesos,docker',
    '--docker-socket',
    engine.socketPath,
  ]);
}, 300_000);

afterAll(async () => {
  try {
    await cluster?.stop();
  } finally {
    await engine?.close();
    rmSync(scratchDir, { recursive: true, force: true });
  }
});

function deploy(name: string, keys: object, ...flags: readonly string[]): Promise<string> {
  const path = join(scratchDir, `${name}.json`);
  const app = { kind: 'app', name, image: 'plain', args: ['sleep', '3600'], init: true, ...keys };
  writeFileSync(path, JSON.stringify(app));
  return cluster.run('app', 'deploy', path, ...flags);
}

/** Returns the lines that a script prints, including its errors. */
async function inApp(name: string, script: string, user = 'root'): Promise<readonly string[]> {
  const output = await cluster.run('app', 'exec', name, '--user', user, '--', 'sh', '-c', `{ ${script}; } 2>&1; true`);
  return output.trim().split('\n');
}

const resolve = (...names: string[]) =>
  names.map((name) => `echo $(sed 's/#.*//' /etc/hosts | grep -E '\\s${name}(\\s|$)' | cut -f1)`).join('; ');

describe.concurrent.each(['containerizer', 'user-namespace'] as const)('with the %s', { timeout: 240_000 }, (mode) => {
  test('a service has its own names, a writable hosts file, and its own settings of the network', async () => {
    const name = `web-${mode}`;
    const server = createServer((_, response) => response.end('the machine\n'));
    await once(server.listen(0), 'listening');
    try {
      await deploy(name, {
        ...MODES[mode],
        scope: mode,
        aliases: ['www'],
        hostname: 'web-{instance}',
        hosts: { machine: 'host-gateway', pinned: '10.9.0.1' },
        dns: { servers: ['127.0.0.9'], search: ['shop.test'], options: ['ndots:2'] },
        sysctls: { 'net.core.somaxconn': 777 },
      });
      const { port } = server.address() as AddressInfo;
      const script = `httpd -p 80 -h /etc; wget -qO- ${name}/hostname machine:${port}; cat /proc/sys/net/core/somaxconn; grep '^[a-z]' /etc/resolv.conf`;
      const [id] = await inApp(name, 'echo $MESOS_TASK_ID | sed "s/.*instance-//" | cut -c1-8');
      expect(await inApp(name, script)).toEqual([
        `web-${id}`,
        'the machine',
        '777',
        'nameserver 127.0.0.9',
        'search shop.test',
        'options ndots:2',
        // httpd runs in the background, and the command warns of it on its own stderr.
        expect.stringMatching(/^mesoctl: killed 1 background process /),
      ]);
    } finally {
      server.close();
    }
    expect(await inApp(name, 'printf "10.9.0.2\\tmine\\n" >>/etc/hosts; stat -c "%u:%g %a" /etc/hosts')).toEqual([
      '0:0 644',
    ]);
    await deploy(`db-${mode}`, { scope: mode, aliases: ['later', 'pinned'], instances: 0 });
    await until('the new name resolves', async () => (await inApp(name, resolve('later')))[0] !== '');
    const [own, ...others] = await inApp(
      name,
      `echo $MESOS_CONTAINER_IP; ${resolve('www', `'$(hostname)'`, 'later', 'pinned', 'mine')}`,
    );
    expect(others).toEqual([own, own, expect.stringMatching(/^198\.19\.\S+$/), '10.9.0.1', '10.9.0.2']);
  });

  test('files inside a volume are read-only, and leave nothing that is in the way', async () => {
    const name = `data-${mode}`;
    const base = { ...MODES[mode], hostname: 'data-{instance}', volumes: { '/srv/empty': '10M' } };
    const files = { '/srv/empty/conf/app.ini': { content: 'one\n' }, '/srv/empty/top': { content: 'two\n' } };
    await deploy(name, { ...base, files });
    const script = 'cd /srv/empty; hostname; cat conf/app.ini top; echo x >top; echo row >conf/rows';
    const [hostname, ...lines] = await inApp(name, script, 'app');
    expect(lines).toEqual(['one', 'two', expect.stringContaining('Read-only file system')]);

    await deploy(name, base);
    const listing = 'cd /srv/empty; hostname; find . -type f; cat conf/rows';
    await until('the mount points are gone', async () => (await inApp(name, listing)).length === 3);
    expect(await inApp(name, listing)).toEqual([hostname, './conf/rows', 'row']);

    await inApp(name, 'cd /srv/empty; ln -s /etc/passwd top; rm -r conf; ln -s /etc conf', 'app');
    await deploy(name, { ...base, files: { '/srv/empty/top': files['/srv/empty/top'] } });
    expect(await inApp(name, 'cat /srv/empty/top; head -c 5 /etc/passwd')).toEqual(['two', 'root:']);
    await expect(deploy(name, { ...base, files })).rejects.toThrow(/\/srv\/empty\/conf\/app\.ini.*is a symbolic link/);
  });
});

test.concurrent.each(Object.entries(MODES))(
  'a directory shows only its own files (%s)',
  async (mode, keys) => {
    const name = `site-${mode}`;
    await deploy(name, {
      ...keys,
      read_only: true,
      files: { '/srv/seeded': { directory: true }, '/srv/seeded/sub/site.conf': { content: 'my site\n' } },
      volumes: { '/srv/seeded/cache': { tmpfs: '1M' } },
    });
    expect(await inApp(name, 'cd /srv/seeded; touch new; touch cache/new; find . -type f | sort; cat sub/*')).toEqual([
      'touch: new: Read-only file system',
      './cache/new',
      './sub/site.conf',
      'my site',
    ]);
  },
  240_000,
);

test("the agent refuses a network sysctl of a task on its host's network", async () => {
  const parameter = '--docker-param=sysctl=net.core.not_a_real_setting=1';
  const { status, stderr } = await cluster.try('task', 'launch', '--image', 'plain', parameter, '--', 'true');
  expect(stderr).toMatch(/would affect the whole machine: .*its own network namespace/);
  expect(status).not.toBe(0);
});
