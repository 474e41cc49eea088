/**
 * Networks of tasks from the command line to an agent and back, as a new user meets them: master, agent and commands live in a network of
 * their own, which no test shares with this machine.
 */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type Cluster, startCluster } from '../harness/cluster.mjs';
import { FakeHost, type Ran } from '../harness/fake-host.js';
import { mesoctlPath, projectRoot, until } from '../harness/process.mjs';
import { makeSystemRoot } from '../harness/system-root.js';

const PLUGINS_DIR = '/usr/lib/cni';
/** The network that the documentation shows, word for word. */
const WEB = /^\{"cniVersion"[^`]+/m.exec(readFileSync(join(projectRoot, 'docs/containers.md'), 'utf8'))?.[0] ?? '';

describe('a task with a network of its own', () => {
  let host: FakeHost;
  let cluster: Cluster;
  let configDir: string;

  beforeAll(async () => {
    host = await FakeHost.open();
    const { launcher } = host;
    cluster = await startCluster({ agents: 0, master: { launcher } });
    configDir = join(cluster.scratchDir, 'networks');
    mkdirSync(configDir);
    const plugins = ['--network-cni-config-dir', configDir, '--network_cni_plugins_dir', PLUGINS_DIR];
    const args = ['--containerizers', 'mesos,lxc', ...plugins];
    await cluster.addAgent({ launcher, args, resources: 'cpus:8;mem:4096;ports:[31000-31099]' });
  }, 60_000);

  afterAll(async () => {
    await cluster?.stop();
    await host?.close();
  });

  function mesoctl(...args: readonly string[]): Ran {
    const [noun = '', verb = '', ...more] = args;
    const master = ['--master', cluster.master.address];
    return host.try(process.execPath, [mesoctlPath, noun, verb, ...master, ...more]);
  }

  function launch(...args: readonly string[]): Ran {
    return mesoctl('task', 'launch', ...args);
  }

  function shown(task: string) {
    const { stderr, stdout } = mesoctl('task', 'show', '--json', task);
    if (stdout === '') throw new Error(stderr);
    return JSON.parse(stdout);
  }

  it('has an address, and its published port leads to it', async () => {
    const server = 'echo hello > index.html; exec python3 -m http.server 80';
    const { status, stderr, stdout } = launch(
      '-d',
      '--name',
      'shop',
      '--publish',
      '80',
      '--hostname',
      'shop',
      '--',
      server,
    );
    expect({ status, stderr }).toMatchObject({ status: 0 });
    const id = stdout.trim();
    expect(stderr).toMatch(/:310\d\d leads to port 80 of shop\./);
    const { ip, networks, published } = shown(id);
    expect(networks).toEqual(['bridge']);
    expect(published).toEqual([{ host_port: expect.any(Number), container_port: 80, protocol: 'tcp' }]);
    const fetched = (address: string) => host.try('curl', ['-s', '--max-time', '2', `http://${address}/`]).stdout;
    await until('the task answers at its address', () => fetched(`${ip}:80`) === 'hello\n');
    expect(fetched(`127.0.0.1:${published[0].host_port}`)).toBe('hello\n');
    const other = launch(
      '--network',
      'bridge',
      '--',
      'hostname; exec python3 -c "import urllib.request as u; print(u.urlopen(\'http://shop\').read())"',
    );
    expect(other).toMatchObject({ status: 0, stdout: expect.stringContaining("b'hello") });
    expect(mesoctl('task', 'list', '-o', 'wide').stdout).toContain(`${ip}:80 `);
    expect(mesoctl('task', 'exec', id, '--', 'hostname').stdout).toBe('shop\n');
    expect(mesoctl('task', 'kill', id).status).toBe(0);
  }, 60_000);

  it('tells where it is from its first status on, also by the APIs of Mesos, and after a restart of the agent', async () => {
    const id = launch('-d', '--network', 'bridge', '--', 'sleep', '60').stdout.trim();
    const { ip } = shown(id);
    const read = (path: string) => JSON.parse(host.run('curl', ['-s', `${cluster.master.url}${path}`]));
    const task = () => read('/tasks').tasks.find((task: { id: string }) => task.id === id);
    const [starting, running] = task().statuses;
    expect(starting.container_status.network_infos).toEqual([{ name: 'bridge' }]);
    const address = { protocol: 'IPv4', ip_address: ip };
    expect(running.container_status.network_infos).toEqual([{ name: 'bridge', ip_addresses: [address] }]);
    await cluster.agents[0]?.kill();
    await cluster.agents[0]?.restart();
    await until('the agent is back', () => cluster.agents[0]?.log().includes('reregistered'));
    expect(mesoctl('task', 'kill', id).status).toBe(0);
    await until('its end is known', () => task().state === 'TASK_KILLED');
    expect(task().statuses.at(-1).container_status.network_infos).toMatchObject([{ ip_addresses: [address] }]);
  }, 60_000);

  it('may be in networks of plugins, which come while the agent runs', () => {
    const config = join(configDir, 'web.conflist');
    expect(launch('--network', 'web', '--', 'true')).toMatchObject({
      status: 125,
      stderr: expect.stringContaining('web'),
    });
    writeFileSync(config, WEB);
    writeFileSync(join(configDir, 'broken.conf'), '{');
    const two = launch(
      '--network',
      'web',
      '--network',
      'bridge',
      '--',
      'ls /sys/class/net | xargs; ip -o -4 address show eth0',
    );
    expect(two).toMatchObject({ status: 0, stdout: expect.stringMatching(/^eth0 eth1 lo\n.* 10\.77\.0\.\d+/) });
    const { stdout } = mesoctl('agent', 'show', '127.0.0.1');
    expect(stdout).toMatch(/ bridge +bridge +works\n/);
    expect(stdout).toMatch(/ web +CNI +works\n/);
    expect(stdout).toContain('broken.conf');
    rmSync(config);
    rmSync(join(configDir, 'broken.conf'));
  }, 60_000);

  it('may be a whole system, whose services are published', async () => {
    const image = join(cluster.scratchDir, 'system');
    makeSystemRoot(image, 'exec /bin/busybox httpd -f -p 80 -h /etc');
    const { stdout } = launch('-d', '--runtime', 'lxc', '--image', image, '--publish', '80');
    const [port] = shown(stdout.trim()).published;
    const fetched = () =>
      host.try('curl', ['-s', '--max-time', '2', `http://127.0.0.1:${port.host_port}/service`]).stdout;
    await until('it answers', () => fetched().includes('httpd'));
    expect(mesoctl('task', 'kill', stdout.trim()).status).toBe(0);
  }, 60_000);

  it('may share it with its group', () => {
    const server = 'echo together > index.html; timeout 5 python3 -m http.server 80; true';
    const fetch = (host: string) =>
      `curl -s --retry 20 --retry-delay 1 --retry-connrefused http://${host}/ | grep together`;
    const client = `${fetch('127.0.0.1')} && ${fetch('member-0')} && ${fetch('shop')} && test $(hostname) = shop`;
    const script = join(import.meta.dirname, 'network-group.mjs');
    const { stdout } = host.try(process.execPath, [script, cluster.master.url, server, client]);
    const statuses = stdout
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));
    const running = statuses.filter(({ state }) => state === 'TASK_RUNNING');
    const addresses = running.map(
      ({ container_status }) => container_status.network_infos[0].ip_addresses[0].ip_address,
    );
    expect(addresses).toEqual([expect.stringMatching(/^10\./), addresses[0]]);
    expect(statuses.filter(({ state }) => state === 'TASK_FINISHED')).toHaveLength(2);
  }, 60_000);

  it.each(['bridge', 'web'])(
    'is reached by its published port from other machines, in the network %s',
    async (name) => {
      const config = join(configDir, 'web.conflist');
      writeFileSync(config, WEB);
      const other = await FakeHost.open();
      try {
        host.connect(other, name, '192.0.2.1/24', '192.0.2.2/24');
        const server = 'echo hello > index.html; exec python3 -m http.server 80';
        const id = launch('-d', '--network', name, '--publish', '80', '--', server).stdout.trim();
        const port = shown(id).published[0].host_port;
        const fetched = () => other.try('curl', ['-s', '--max-time', '2', `http://192.0.2.1:${port}/`]).stdout;
        await until('the task answers', () => fetched() === 'hello\n');
        expect(mesoctl('task', 'kill', id).status).toBe(0);
      } finally {
        await other.close();
        rmSync(config);
      }
    },
    60_000,
  );

  it('says what it cannot have', () => {
    const port = launch('--publish', '8080:80', '--timeout', '6s', '--', 'true');
    expect(port).toMatchObject({ status: 7, stderr: expect.stringContaining('there are 31000-31099') });
    const unknown = launch('--network', 'nowhere', '--', 'true');
    expect(unknown).toMatchObject({ status: 125, stderr: expect.stringContaining('nowhere') });
  }, 60_000);

  it('goes to an agent that has the network', async () => {
    writeFileSync(join(configDir, 'web.conflist'), WEB);
    const { launcher } = host;
    for (const _ of [1, 2]) await cluster.addAgent({ launcher, resources: 'cpus:8;mem:4096' });
    const ran = [1, 2, 3].map(() => launch('--network', 'web', '--', 'true'));
    expect(ran.map(({ stderr }) => stderr)).toEqual(['', '', '']);
  }, 60_000);

  it('leaves nothing behind', async () => {
    const links = () => host.run('ip', ['-o', 'link']).match(/veth\w+/g) ?? [];
    await until('their interfaces are gone', () => links().length === 0, { explain: () => links().join() });
  });
});
