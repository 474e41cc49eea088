/**
 * Task networks end to end, from the CLI to the agent. The master, agent and CLI run in a private network namespace.
 */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type CliResult, CommandHost } from '../e2e/cli-process.js';
import { type Cluster, startCluster } from '../harness/cluster.mjs';
import { FakeHost } from '../harness/fake-host.js';
import { projectRoot, until } from '../harness/process.mjs';
import { makeSystemRoot } from '../harness/system-root.js';

const PLUGINS_DIR = '/usr/lib/cni';
/** The CNI configuration from docs/reference/containers.md, verbatim. */
const WEB =
  /^\{"cniVersion"[^`]+/m.exec(readFileSync(join(projectRoot, 'docs/reference/containers.md'), 'utf8'))?.[0] ?? '';

describe('a task with its own network', () => {
  let host: FakeHost;
  let cluster: Cluster;
  let commands: CommandHost;
  let configDir: string;

  beforeAll(async () => {
    host = await FakeHost.open();
    const { launcher } = host;
    commands = new CommandHost({ node: [...launcher, process.execPath] });
    cluster = await startCluster({ agents: 0, master: { launcher, args: ['--allocation-interval', '100ms'] } });
    configDir = join(cluster.scratchDir, 'networks');
    mkdirSync(configDir);
    const plugins = ['--network-cni-config-dir', configDir, '--network_cni_plugins_dir', PLUGINS_DIR];
    const args = ['--containerizers', 'mesos,lxc', ...plugins];
    await cluster.addAgent({ launcher, args, resources: 'cpus:8;mem:4096;ports:[31000-31099]' });
  });

  afterAll(async () => {
    await commands?.stop();
    await cluster?.stop();
    await host?.close();
  });

  function mesoctl(...args: readonly string[]): Promise<CliResult> {
    const [noun = '', verb = '', ...more] = args;
    const master = ['--master', cluster.master.address];
    return commands.run([noun, verb, ...master, ...more]);
  }

  function launch(...args: readonly string[]): Promise<CliResult> {
    return mesoctl('task', 'launch', ...args);
  }

  async function shown(task: string) {
    const { stderr, stdout } = await mesoctl('task', 'show', '--json', task);
    if (stdout === '') throw new Error(stderr);
    return JSON.parse(stdout);
  }

  it('is reachable at its address, its hostname and its published port', async () => {
    const server = 'echo hello > index.html; exec python3 -m http.server 80';
    const { status, stderr, stdout } = await launch(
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
    expect(stderr).toMatch(/:310\d\d forwards to port 80 of shop\./);
    const { ip, networks, published } = await shown(id);
    expect(networks).toEqual(['bridge']);
    expect(published).toEqual([{ host_port: expect.any(Number), container_port: 80, protocol: 'tcp' }]);
    const fetched = (address: string) => host.try('curl', ['-s', '--max-time', '2', `http://${address}/`]).stdout;
    await until('the task answers at its address', () => fetched(`${ip}:80`) === 'hello\n');
    expect(fetched(`127.0.0.1:${published[0].host_port}`)).toBe('hello\n');
    const other = await launch(
      '--network',
      'bridge',
      '--',
      'hostname; exec python3 -c "import urllib.request as u; print(u.urlopen(\'http://shop\').read())"',
    );
    expect(other).toMatchObject({ status: 0, stdout: expect.stringContaining("b'hello") });
    expect((await mesoctl('task', 'list', '-o', 'wide')).stdout).toContain(`${ip}:80 `);
    expect((await mesoctl('task', 'exec', id, '--', 'hostname')).stdout).toBe('shop\n');
    expect((await mesoctl('task', 'kill', id)).status).toBe(0);
  });

  it('reports its address from its first status on, also after an agent restart', async () => {
    const id = (await launch('-d', '--network', 'bridge', '--', 'sleep', '600')).stdout.trim();
    const { ip } = await shown(id);
    const read = (path: string) => JSON.parse(host.run('curl', ['-s', `${cluster.master.url}${path}`]));
    const task = () => read('/tasks').tasks.find((task: { id: string }) => task.id === id);
    const [starting, running] = task().statuses;
    const address = { protocol: 'IPv4', ip_address: ip };
    for (const { container_status } of [starting, running])
      expect(container_status.network_infos).toEqual([{ name: 'bridge', ip_addresses: [address] }]);
    await cluster.agents[0]?.kill();
    await cluster.agents[0]?.restart();
    await until('the agent has reregistered', () => cluster.agents[0]?.log().includes('reregistered'));
    expect((await mesoctl('task', 'kill', id)).status).toBe(0);
    await until('the terminal state is reported', () => task().state === 'TASK_KILLED');
    expect(task().statuses.at(-1).container_status.network_infos).toMatchObject([{ ip_addresses: [address] }]);
  });

  it('can join CNI networks that are configured while the agent runs', async () => {
    const config = join(configDir, 'web.conflist');
    expect(await launch('--network', 'web', '--', 'true')).toMatchObject({
      status: 125,
      stderr: expect.stringContaining('web'),
    });
    writeFileSync(config, WEB);
    writeFileSync(join(configDir, 'broken.conf'), '{');
    const two = await launch(
      '--network',
      'web',
      '--network',
      'bridge',
      '--',
      'ls /sys/class/net | xargs; ip -o -4 address show eth0',
    );
    expect(two).toMatchObject({ status: 0, stdout: expect.stringMatching(/^eth0 eth1 lo\n.* 10\.77\.0\.\d+/) });
    // The command leaves the networks out if the agent does not answer within a second.
    const stdout = await until('agent show lists the networks', async () => {
      const result = await mesoctl('agent', 'show', '127.0.0.1');
      return /NAME +TYPE +STATE/.test(result.stdout) && result.stdout;
    });
    expect(stdout).toMatch(/ bridge +bridge +works\n/);
    expect(stdout).toMatch(/ web +CNI +works\n/);
    expect(stdout).toContain('broken.conf');
    rmSync(config);
    rmSync(join(configDir, 'broken.conf'));
  });

  it('can be an LXC system with a published port', async () => {
    const image = join(cluster.scratchDir, 'system');
    makeSystemRoot(image, 'exec /bin/busybox httpd -f -p 80 -h /etc');
    const { stdout } = await launch('-d', '--runtime', 'lxc', '--image', image, '--publish', '80');
    const [port] = (await shown(stdout.trim())).published;
    const fetched = () =>
      host.try('curl', ['-s', '--max-time', '2', `http://127.0.0.1:${port.host_port}/service`]).stdout;
    await until('the task responds', () => fetched().includes('httpd'));
    expect((await mesoctl('task', 'kill', stdout.trim())).status).toBe(0);
  });

  it('shares the network with the other tasks of its group', async () => {
    // The server runs until the client has requested /done.
    const server =
      'echo together > index.html; python3 -m http.server 80 2>log & until grep -qs /done log; do sleep 0.1; done; kill $!';
    const fetch = (host: string) =>
      `curl -s --retry 60 --retry-delay 1 --retry-connrefused http://${host}/ | grep together`;
    const client = `${fetch('127.0.0.1')} && ${fetch('member-0')} && ${fetch('shop')} && test $(hostname) = shop && (curl -s http://127.0.0.1/done || true)`;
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
  });

  it.each(['bridge', 'web'])(
    'is reached by its published port from other machines, in the network %s',
    async (name) => {
      const config = join(configDir, 'web.conflist');
      writeFileSync(config, WEB);
      const other = await FakeHost.open();
      try {
        host.connect(other, name, '192.0.2.1/24', '192.0.2.2/24');
        const server = 'echo hello > index.html; exec python3 -m http.server 80';
        const id = (await launch('-d', '--network', name, '--publish', '80', '--', server)).stdout.trim();
        const port = (await shown(id)).published[0].host_port;
        const fetched = () => other.try('curl', ['-s', '--max-time', '2', `http://192.0.2.1:${port}/`]).stdout;
        await until('the task responds', () => fetched() === 'hello\n');
        expect((await mesoctl('task', 'kill', id)).status).toBe(0);
      } finally {
        await other.close();
        rmSync(config);
      }
    },
  );

  it('gets a clear error for an unavailable host port or an unknown network', async () => {
    const port = await launch('--publish', '8080:80', '--timeout', '6s', '--', 'true');
    expect(port).toMatchObject({ status: 7, stderr: expect.stringContaining('the offered ranges are 31000-31099') });
    const unknown = await launch('--network', 'nowhere', '--', 'true');
    expect(unknown).toMatchObject({ status: 125, stderr: expect.stringContaining('nowhere') });
  });

  it('is placed on an agent that has the network', async () => {
    writeFileSync(join(configDir, 'web.conflist'), WEB);
    const { launcher } = host;
    for (const _ of [1, 2]) await cluster.addAgent({ launcher, resources: 'cpus:8;mem:4096' });
    const ran: CliResult[] = [];
    for (const _ of [1, 2, 3]) ran.push(await launch('--network', 'web', '--', 'true'));
    expect(ran.map(({ stderr }) => stderr)).toEqual(['', '', '']);
  });

  it('leaves no veth interface behind', async () => {
    const links = () => host.run('ip', ['-o', 'link']).match(/veth\w+/g) ?? [];
    await until('their interfaces are gone', () => links().length === 0, { explain: () => links().join() });
  });
});
