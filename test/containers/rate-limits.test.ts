/**
 * Network limits end to end, measured with iperf3. The cluster runs in a private network namespace, whose link to a
 * second one carries 20 Mbit/s. A busy host only lowers a rate or delays a reply, so such a measurement is repeated.
 */
import { once } from 'node:events';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { CommandHost } from '../e2e/cli-process.js';
import { type Cluster, type Daemon, startCluster } from '../harness/cluster.mjs';
import { FakeHost } from '../harness/fake-host.js';
import { isAlive, until } from '../harness/process.mjs';

const ADDRESS = '192.0.2.1';
const PORTS = { slow: 31_001, fast: 31_002, service: 31_003, busy: 31_004, tampering: 31_005 };
type Name = keyof typeof PORTS;

let host: FakeHost;
let peer: FakeHost;
let cluster: Cluster;
let agent: Daemon;
let commands: CommandHost;
let inheritedNamespaces: readonly string[];

const mesoctl = (noun: string, verb: string, ...args: readonly string[]) =>
  commands.run([noun, verb, '--master', cluster.master.address, ...args]);

async function must(...args: Parameters<typeof mesoctl>): Promise<string> {
  const { status, stderr, stdout } = await mesoctl(...args);
  expect(status, stdout + stderr).toBe(0);
  return stdout;
}

function deploy(...documents: readonly object[]): Promise<string> {
  const file = join(cluster.scratchDir, 'apps.yaml');
  writeFileSync(file, documents.map((one) => JSON.stringify(one)).join('\n---\n'));
  return must('app', 'deploy', file);
}

/** Returns an app that runs an iperf3 server. Only root may choose any congestion control. */
function server(name: Name, limits: object = {}, before = '') {
  const ports = [{ container: 5201, host: PORTS[name] }];
  const rollout = { min_ready: '0%', max_extra: '0%', min_healthy: '0s', drain: '0s' };
  return { kind: 'app', name, cmd: `${before}exec iperf3 -s`, user: 'root', network: 'bridge', ports, limits, rollout };
}

/** Returns the Mbit/s that arrive in two seconds, after one that spends the burst. Undefined if the server is not ready. */
async function measure(from: FakeHost, name: Name, direction: 'in' | 'out', congestion = 'cubic') {
  const args = ['-c', ADDRESS, '-p', `${PORTS[name]}`, '-C', congestion, '-O', '1', '-t', '2', '-l', '8K', '-J'];
  const client = from.start('timeout', ['30', 'iperf3', ...args, ...(direction === 'out' ? ['-R'] : [])]);
  const { end, error } = JSON.parse((await text(client.stdout as NodeJS.ReadableStream)) || '{}');
  return error === undefined && end?.sum_received ? end.sum_received.bits_per_second / 1e6 : undefined;
}

async function measureUntil(
  what: string,
  probe: () => Promise<number | undefined>,
  accept: (value: number) => boolean,
) {
  const samples: (number | undefined)[] = [];
  const next = async () => {
    const value = await probe();
    samples.push(value);
    return value !== undefined && accept(value) ? value : undefined;
  };
  return until(what, next, { explain: () => `measured: ${samples.join(', ')}` });
}

async function expectRate(name: Name, direction: 'in' | 'out', mbit: number, congestion = 'cubic'): Promise<string> {
  const what = `${mbit} Mbit/s ${direction} with ${congestion}`;
  const isClose = (rate: number) => Math.abs(rate / mbit - 1) <= 0.1;
  return `${what}: ${(await measureUntil(what, () => measure(host, name, direction, congestion), isClose)).toFixed(2)}`;
}

/** Returns the bytes per second of each token bucket of the containers, by the kind of its device. */
function buckets(): readonly string[] {
  const qdiscs: { kind: string; dev: string; options: { rate: number } }[] = JSON.parse(
    host.run('tc', ['-j', 'qdisc']),
  );
  const own = qdiscs.filter(({ dev, kind }) => kind === 'tbf' && dev !== 'uplink');
  return own.map(({ dev, options }) => `${/^(ifb|veth)/.exec(dev)?.[0]} ${options.rate}`).sort();
}

const namespaces = (): readonly string[] => host.try('findmnt', ['-rnt', 'nsfs', '-o', 'TARGET']).stdout.split('\n');

const ifbDevices = () => host.run('ip', ['-br', 'link', 'show', 'type', 'ifb']).match(/^ifb\w{11}/gm) ?? [];

async function deleteApps(...names: readonly string[]): Promise<void> {
  for (const name of names) await must('app', 'delete', name, '--yes');
  await until('no ifb device is left', () => ifbDevices().length === 0);
}

beforeAll(async () => {
  [host, peer] = await Promise.all([FakeHost.open(), FakeHost.open()]);
  host.connect(peer, 'uplink', `${ADDRESS}/24`, '192.0.2.2/24');
  host.shell('tc qdisc add dev uplink root tbf rate 20mbit burst 32k latency 100ms');
  inheritedNamespaces = namespaces();
  const { launcher } = host;
  commands = new CommandHost({ node: [...launcher, process.execPath] });
  cluster = await startCluster({
    agents: 0,
    master: { launcher, args: ['--services', '--allocation-interval', '100ms'] },
  });
  agent = await cluster.addAgent({ launcher, resources: 'cpus:8;mem:4096;disk:1000;ports:[31000-31099]' });
});

afterAll(async () => {
  await commands?.stop();
  await cluster?.stop();
  await Promise.all([host?.close(), peer?.close()]);
});

it('keeps both directions within 10% of 5 and 50 Mbit/s under CUBIC and BBR', async ({ annotate }) => {
  // The two directions of an app differ, so that swapping them fails.
  await deploy(
    server('slow', { net_in: '5Mbit', net_out: '50Mbit' }),
    server('fast', { net_in: '50Mbit', net_out: '5Mbit' }),
  );
  for (const congestion of ['cubic', 'bbr'])
    for (const [direction, slow, fast] of [
      ['in', 5, 50],
      ['out', 50, 5],
    ] as const) {
      const rates = [expectRate('slow', direction, slow, congestion), expectRate('fast', direction, fast, congestion)];
      await annotate((await Promise.all(rates)).join(', '));
    }
  await deleteApps('slow', 'fast');
}, 300_000);

it('gives a service its throughput and latency back once the busy task is limited', async ({ annotate }) => {
  const service = () => measure(peer, 'service', 'out');
  const roundTrip = async () => {
    const ping = peer.start('busybox', ['ping', '-c', '5', '-i', '0.1', '-w', '10', ADDRESS]);
    return Number(/= [\d.]+\/([\d.]+)\//.exec(await text(ping.stdout as NodeJS.ReadableStream))?.[1] ?? Infinity);
  };
  /** Measures while the busy task sends four streams. The client retries until the server listens. */
  async function whileBusy(measurements: () => Promise<string>): Promise<void> {
    const script = `until iperf3 -c ${ADDRESS} -p ${PORTS.busy} -R -P 4 -C cubic -t 300 --forceflush; do sleep 0.1; done`;
    const client = peer.start('sh', ['-c', script], { detached: true, stdio: ['ignore', 'pipe', 'ignore'] });
    let output = '';
    client.stdout?.on('data', (chunk) => {
      output += chunk;
    });
    try {
      await until('the busy task sends', () => output.includes('[SUM]'));
      await annotate(await measurements());
    } finally {
      process.kill(-Number(client.pid), 'SIGKILL');
      await once(client, 'close');
    }
  }
  await deploy(server('service'), server('busy'));
  const alone = await measureUntil('the service fills the link', service, (rate) => rate > 18 && rate < 20);
  await whileBusy(async () => {
    const ms = await measureUntil('the round trip suffers', roundTrip, (value) => value > 20);
    return `alone ${alone} Mbit/s; unlimited: ${ms} ms, ${await measureUntil('the service suffers', service, (rate) => rate < alone / 2)} Mbit/s`;
  });
  await must('app', 'set', 'busy', '--rate-limit', 'net_out=3Mbit');
  await whileBusy(async () => {
    const ms = await measureUntil('the round trip recovers', roundTrip, (value) => value < 5);
    return `limited: ${ms} ms, ${await measureUntil('the service recovers', service, (rate) => rate >= 0.75 * alone)} Mbit/s`;
  });
  await deleteApps('service', 'busy');
}, 300_000);

it('keeps a task limited that replaces and deletes its qdiscs, and across an agent crash', async () => {
  const tamper = [
    'replace dev eth0 root pfifo',
    'del dev eth0 root',
    'replace dev eth0 ingress',
    'del dev eth0 ingress',
  ];
  const before = tamper.map((command) => `tc qdisc ${command} && `).join('');
  await deploy(server('tampering', { net_in: '5Mbit', net_out: '5Mbit' }, before));
  const running = () => {
    const { tasks } = JSON.parse(host.run('curl', ['-s', `${cluster.master.url}/tasks`]));
    return tasks.find(({ state }: { state: string }) => state === 'TASK_RUNNING');
  };
  const { id, statuses } = running();
  await agent.kill();
  await agent.restart();
  await until('the agent has reregistered', () => agent.log().includes('reregistered'));
  await expectRate('tampering', 'in', 5);
  await expectRate('tampering', 'out', 5);
  expect(running().id).toBe(id);

  // The task exits while no agent runs, so only recovery can remove its device.
  const [device] = ifbDevices();
  const pid = statuses.at(-1).container_status.executor_pid;
  await agent.kill();
  process.kill(pid, 'SIGKILL');
  await until('the task has exited', () => !isAlive(pid));
  expect(ifbDevices()).toEqual([expect.any(String)]);
  await agent.restart();
  await until("the task's ifb device is gone", () => !ifbDevices().includes(device as never));
  await deleteApps('tampering');
}, 300_000);

it('limits the containers of a pod together', async () => {
  const containers = { a: { cmd: 'sleep 600' }, b: { cmd: 'sleep 600' } };
  await deploy({ kind: 'pod', name: 'pair', network: 'bridge', limits: { net_out: '8Mbit' }, containers });
  expect(buckets()).toEqual(['ifb 1000000']);
  await deleteApps('pair');
});

it('starts no limited task if tc fails, and runs no tc for other tasks', async () => {
  const run = (...flags: readonly string[]) => mesoctl('job', 'run', '--network', 'bridge', ...flags, '--', 'echo ran');
  const tc = host.shell('readlink -f "$(command -v tc)"').trim();
  host.run('mount', ['--bind', '/bin/false', tc]);
  try {
    expect(await run()).toMatchObject({ status: 0, stdout: 'ran\n' });
    const limited = await run('--rate-limit', 'net_out=1Mbit');
    expect(limited).toMatchObject({ stdout: '', stderr: expect.stringContaining('cannot install the network limits') });
    await until('no ifb device is left', () => ifbDevices().length === 0);
  } finally {
    host.run('umount', [tc]);
  }
});

describe('unsent data of a task that has exited', () => {
  /** Accepts one connection, reads it from the first line on stdin, and prints the bytes and how the stream ended. */
  const SINK = `
import socket, sys
server = socket.socket()
server.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 16384)
server.bind(('192.0.2.2', 0))
server.listen()
print(server.getsockname()[1], flush=True)
connection, total = server.accept()[0], 0
sys.stdin.readline()
connection.settimeout(30)
try:
    while data := connection.recv(65536): total += len(data)
    print(total, 'FIN')
except OSError as error:
    print(total, type(error).__name__)`;
  /** Fits in the send buffer, so the sender exits without a reader. */
  const BYTES = 300_000;

  async function startSink() {
    const sink = peer.start('python3', ['-c', SINK], { stdio: ['pipe', 'pipe', 'inherit'] });
    onTestFinished(() => void sink.kill());
    const lines = createInterface({ input: sink.stdout as NodeJS.ReadableStream })[Symbol.asyncIterator]();
    const port = (await lines.next()).value;
    // SO_SNDBUFFORCE (32) does not depend on the host's net.core.wmem_max.
    const send = `head -c ${BYTES} /dev/zero | socat -u - TCP:192.0.2.2:${port},setsockopt-int=1:32:${4 * BYTES}`;
    const read = async () => {
      sink.stdin?.end('\n');
      return (await lines.next()).value;
    };
    return { send, read };
  }

  const runJob = (command: string, ...flags: readonly string[]) =>
    mesoctl('job', 'run', '--network', 'bridge', '--user', 'root', ...flags, '--', command);

  /** Waits until a container's namespace has a closed socket with unsent data, and no process. */
  const untilLingering = () =>
    until('a container has exited with unsent data', () => {
      const isUnused = (path: string) => `! readlink /proc/[0-9]*/ns/net | grep -qF "[$(stat -c %i ${path})]"`;
      const script = (path: string) =>
        `nsenter --net=${path} ss -Htn state fin-wait-1 | grep -q . && ${isUnused(path)}`;
      const own = namespaces().filter((path) => !inheritedNamespaces.includes(path));
      return own.some((path) => host.try('sh', ['-c', script(path)]).status === 0);
    });

  it('arrives through a rate limit', async () => {
    const { read, send } = await startSink();
    const [received, job] = await Promise.all([read(), runJob(send, '--rate-limit', 'net_out=1Mbit')]);
    expect([received, job.status]).toEqual([`${BYTES} FIN`, 0]);
    expect(ifbDevices()).toEqual([]);
  });

  it('arrives at a reader that starts after the exit', async () => {
    const { read, send } = await startSink();
    const job = runJob(send);
    await untilLingering();
    expect([await read(), (await job).status]).toEqual([`${BYTES} FIN`, 0]);
  });

  it('arrives from a pod that is being stopped', async () => {
    const { read, send } = await startSink();
    const ready = join(cluster.scratchDir, 'trapped');
    const cmd = `trap '${send}; exit 143' TERM; touch ${ready}; sleep 600 & wait`;
    const containers = { a: { cmd, user: 'root', grace: '60s' } };
    await deploy({ kind: 'pod', name: 'sender', network: 'bridge', containers });
    await until('the pod has started', () => existsSync(ready));
    const deleted = must('app', 'delete', 'sender', '--yes');
    await untilLingering();
    expect(await read()).toBe(`${BYTES} FIN`);
    await deleted;
  });

  it.each(['stop', 'kill'] as const)('arrives after a %s and a restart of the agent', async (end) => {
    const { read, send } = await startSink();
    await must('job', 'run', '--detach', '--network', 'bridge', '--user', 'root', '--', send);
    const tasks = (): readonly { id: string; state: string }[] =>
      JSON.parse(host.run('curl', ['-s', `${cluster.master.url}/tasks`])).tasks;
    const running = await until('the job runs', () => tasks().find(({ state }) => state === 'TASK_RUNNING'));
    await untilLingering();
    await agent[end]();
    await agent.restart();
    await untilLingering();
    expect(await read()).toBe(`${BYTES} FIN`);
    await expect.poll(() => tasks().find(({ id }) => id === running.id)?.state).toBe('TASK_FINISHED');
  });

  it('is discarded with a reset and a warning if the peer does not read', async () => {
    const { read, send } = await startSink();
    expect((await runJob(`${send}; exit 3`)).status).toBe(3);
    expect(await read()).toMatch(/^\d+ ConnectionResetError$/);
    expect(agent.log()).toContain('discarding unsent TCP data');
  });
});

it("applies the lower of a task's limit and the agent's ceiling", async () => {
  await agent.stop();
  await agent.restart(['--egress_rate_limit_per_container=1MB', '--ingress-rate-limit-per-container', '2MB']);
  expect(agent.log()).toContain('ceilings cover only containers on the built-in bridge');
  await deploy(server('service'), server('busy', { net_out: '50Mbit', net_in: '8Mbit' }));
  expect(buckets()).toEqual(['ifb 1048576', 'ifb 1048576', 'veth 1000000', 'veth 2097152']);
  await deleteApps('service', 'busy');
});
