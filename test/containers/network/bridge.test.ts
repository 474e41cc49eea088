import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { BridgeProblem } from '../../../src/runtime/network/bridge/firewalls.js';
import { FakeHost } from '../../harness/fake-host.js';
import { until } from '../../harness/process.mjs';
import { BridgeAgent, call, commandIn, FakeContainer, isAnswered, serve } from './bridge-fixture.js';

const MACHINE = '192.0.2.1';
const NEIGHBOUR = '192.0.2.2';
/** The interval at which an agent checks its bridge. Each check starts several programs. */
const WATCH_MS = 1_000;

describe('the bridge network', () => {
  let directory: string;
  let machine: FakeHost;
  let neighbour: FakeHost;
  let agent: BridgeAgent;
  const closing: (() => Promise<void>)[] = [];
  const servers: ChildProcess[] = [];

  beforeEach(async () => {
    directory = mkdtempSync(join(tmpdir(), 'mesoctl-bridge-'));
    machine = await FakeHost.open();
    neighbour = await FakeHost.open();
    machine.connect(neighbour, 'lan0', `${MACHINE}/24`, `${NEIGHBOUR}/24`);
    agent = startAgent('one');
  });
  afterEach(async () => {
    for (const server of servers.splice(0)) server.kill('SIGKILL');
    for (const close of closing.splice(0).reverse()) await close();
    await Promise.all([machine.close(), neighbour.close()]);
    rmSync(directory, { recursive: true, force: true });
  });

  function startAgent(name: string, subnet?: string, isCleanup?: boolean): BridgeAgent {
    const stateDir = join(directory, name);
    const started = new BridgeAgent(machine, { isCleanup, stateDir, subnet, watchIntervalMs: WATCH_MS });
    closing.push(() => started.kill());
    return started;
  }

  async function attach(...args: Parameters<typeof FakeContainer.attach>): Promise<FakeContainer> {
    const container = await FakeContainer.attach(...args);
    closing.push(() => container.close());
    return container;
  }

  it('connects containers to each other, to the host and to other hosts', async () => {
    const [one, other] = await Promise.all([attach(agent), attach(agent)]);
    await Promise.all([other.serve(80), serve(machine, 81, servers), serve(neighbour, 82, servers)]);

    expect(call(one.network, other.address, 80)).toBe(one.address);
    expect(call(machine, other.address, 80)).toMatch(/^10\.200\./);
    expect(call(one.network, MACHINE, 81)).toBe(one.address);
    expect(call(one.network, NEIGHBOUR, 82)).toBe(MACHINE);
    expect(call(one.network, NEIGHBOUR, 82, 'udp')).toBe(MACHINE);
  });

  it.each([
    ['', 'true'],
    [', with strict reverse path filtering', 'echo 1 >/proc/sys/net/ipv4/conf/all/rp_filter'],
    [', without bridge netfilter', 'echo 0 >/proc/sys/net/bridge/bridge-nf-call-iptables || true'],
  ])('forwards a published port from other hosts, the host and containers%s', async (_, setting) => {
    machine.shell(setting);
    const container = await attach(agent, [
      { hostPort: 31_000, containerPort: 80, protocol: 'tcp' },
      { hostPort: 31_001, containerPort: 80, protocol: 'udp' },
    ]);
    const other = await attach(agent);
    await container.serve(80);

    for (const [port, protocol] of [
      [31_000, 'tcp'],
      [31_001, 'udp'],
    ] as const) {
      expect(call(neighbour, MACHINE, port, protocol)).toBe(NEIGHBOUR);
      expect(call(machine, MACHINE, port, protocol)).toBe(MACHINE);
      expect(call(machine, '127.0.0.1', port, protocol)).toMatch(/^10\.200\./);
      expect(call(other.network, MACHINE, port, protocol)).toMatch(/^10\.200\./);
      expect(call(container.network, MACHINE, port, protocol)).toMatch(/^10\.200\./);
    }
    expect(isAnswered(neighbour, MACHINE, 31_000, 'udp')).toBe(false);
  });

  it("blocks outside access to unpublished ports, and container access to the host's 127.0.0.1", async () => {
    const container = await attach(agent);
    await Promise.all([container.serve(80), serve(machine, 81, servers, '127.0.0.1')]);
    neighbour.run('ip', ['route', 'add', '10.0.0.0/8', 'via', MACHINE]);
    container.network.shell(`ip address flush dev lo && echo 1 >/proc/sys/net/ipv4/conf/eth0/route_localnet &&
      ip route add 127.0.0.1 via "$(ip route show default | cut -d ' ' -f 3)"`);

    expect(call(machine, container.address, 80)).toMatch(/^10\./);
    expect(isAnswered(neighbour, container.address, 80)).toBe(false);
    expect(isAnswered(container.network, '127.0.0.1', 81)).toBe(false);
  });

  it('outlives its agent, and is cleaned up by the next one', async () => {
    const port = { hostPort: 31_000, containerPort: 80, protocol: 'tcp' } as const;
    const [alive, dead] = [await attach(agent, [port]), await attach(agent, [{ ...port, hostPort: 31_001 }])];
    await alive.serve(80);
    await agent.kill();
    expect(call(neighbour, MACHINE, 31_000)).toBe(NEIGHBOUR);

    const next = startAgent('one');
    await next.ask('recover', [alive.earlier, dead.earlier]);
    const later = await attach(next);
    expect(new Set([alive.address, dead.address, later.address]).size).toBe(3);
    for (const container of [dead, dead, later]) await container.detach(next);
    expect(call(neighbour, MACHINE, 31_000)).toBe(NEIGHBOUR);

    await alive.detach(next);
    expect(machine.shell('ip -brief link show type veth | grep -v lan0 || true')).toBe('');
    expect(machine.run('nft', ['list', 'map', 'ip', 'mesoctl0', 'ports'])).not.toContain('elements');
  });

  it('cleans up after containers that were lost in a reboot', async () => {
    const container = await attach(agent, [{ hostPort: 31_000, containerPort: 80, protocol: 'tcp' }]);
    await agent.kill();
    machine.shell('ip link delete mesoctl0; nft flush ruleset');
    await container.network.close();

    const next = startAgent('one');
    await next.ask('recover', [container.earlier]);
    await next.ask('detach', { ...container.request, namespacePath: undefined }, container.plan);
    expect(machine.run('nft', ['list', 'map', 'ip', 'mesoctl0', 'ports'])).not.toContain('elements');
    expect((await attach(next)).address).not.toBe('');
  });

  it('gives each agent on a host its own bridge and addresses', async () => {
    const other = startAgent('other');
    const port = { hostPort: 31_000, containerPort: 80, protocol: 'tcp' } as const;
    const [one, two] = await Promise.all([attach(agent, [port]), attach(other, [{ ...port, hostPort: 31_001 }])]);
    await Promise.all([one.serve(80), two.serve(80)]);

    expect(one.address).not.toBe(two.address);
    expect(call(neighbour, MACHINE, 31_001)).toBe(NEIGHBOUR);
    expect(call(one.network, MACHINE, 31_001)).toMatch(/^10\.200\./);
    expect(isAnswered(one.network, two.address, 80)).toBe(false);
  });

  const listGateways = () => machine.shell("ip -o -4 address | awk '/mesoctl/ { print $2, $4 }'").trim();

  it('unpublishes the ports of its own bridge in a cleanup run', async () => {
    const container = await attach(agent, [{ hostPort: 31_000, containerPort: 80, protocol: 'tcp' }]);
    await agent.kill();
    const cleanup = startAgent('one', undefined, true);
    await cleanup.ask('recover', [container.earlier]);
    await container.detach(cleanup);
    expect(machine.shell('nft list ruleset; ip link')).not.toMatch(/31000|veth\w+@/);
  });

  it('leaves containers and their gateway on the old bridge after a rename of its directory', async () => {
    const old = await attach(agent);
    await Promise.all([old.serve(80), agent.kill()]);
    renameSync(join(directory, 'one'), join(directory, 'renamed'));
    await startAgent('renamed').ask('recover', [old.earlier]);
    expect(listGateways()).toBe('mesoctl0 10.200.0.1/22\nmesoctl1 10.200.4.1/22');
    expect(call(machine, old.address, 80)).toBe('10.200.0.1');
  });

  it('does not return to its stored subnet if another bridge has that now', async () => {
    await attach(agent);
    await agent.kill();
    const configured = startAgent('one', '10.9.0.0/24');
    await attach(configured);
    await configured.kill();
    await attach(startAgent('two', '10.200.0.0/22'));
    await attach(startAgent('one'));
    expect(listGateways()).toBe('mesoctl0 10.200.64.1/22\nmesoctl1 10.200.0.1/22');
  });

  it('forwards a reused port to the newest container', async () => {
    const port = { hostPort: 31_000, containerPort: 80, protocol: 'tcp' } as const;
    const [before, now] = [await attach(agent, [port]), await attach(agent, [port])];
    await now.serve(80);
    expect(call(neighbour, MACHINE, 31_000)).toBe(NEIGHBOUR);
    await agent.kill();
    const next = startAgent('one');
    await next.ask('recover', [now.earlier, before.earlier]);
    await before.detach(next);
    expect(call(neighbour, MACHINE, 31_000)).toBe(NEIGHBOUR);
  });

  it('redirects an ongoing UDP flow to the container that now has the port', async () => {
    const port = { hostPort: 31_000, containerPort: 80, protocol: 'udp' } as const;
    const script = `const udp = require('dgram').createSocket('udp4').on('message', () => console.log('answer'));
      setInterval(() => udp.send('?', ${port.hostPort}, '${MACHINE}'), 50);`;
    const sender = neighbour.start(process.execPath, ['-e', script], { stdio: ['ignore', 'pipe', 'inherit'] });
    servers.push(sender);
    for (const _ of ['first', 'second']) {
      const container = await attach(agent, [port]);
      await container.serve(80);
      await once(sender.stdout as Readable, 'data', { signal: AbortSignal.timeout(50_000) });
      await container.detach(agent);
      await container.close();
      sender.stdout?.read();
    }
  });

  it('assigns requested addresses, and rejects taken, invalid and unsupported requests', async () => {
    const small = startAgent('small', '10.9.8.0/29');
    const request = (info: object) => attach(small, [], info);
    expect((await request({ ip_addresses: [{ ip_address: '10.9.8.4' }] })).address).toBe('10.9.8.4');

    await expect(request({ ip_addresses: [{ ip_address: '10.9.8.4' }] })).rejects.toThrow('10.9.8.4 is already in use');
    await expect(request({ ip_addresses: [{ ip_address: '10.9.8.1' }] })).rejects.toThrow(
      'not an assignable address in 10.9.8.0/29',
    );
    await expect(request({ ip_addresses: [{ ip_address: 'here' }] })).rejects.toThrow('"here" in network_infos');
    await expect(request({ ip_addresses: [{ protocol: 'IPv6' }] })).rejects.toThrow('IPv6 ip_addresses');
    await expect(request({ groups: ['blue'] })).rejects.toThrow('groups');

    for (const _ of [1, 2, 3, 4]) await request({});
    await expect(request({})).rejects.toThrow('no free addresses in 10.9.8.0/29');
  });

  it('rejects a port that another program or agent on the host uses', async () => {
    const publish = (from: BridgeAgent, hostPort: number, protocol: 'tcp' | 'udp' = 'tcp') =>
      attach(from, [{ hostPort, containerPort: 80, protocol }]);
    const other = startAgent('other');
    await serve(machine, 31_000, servers, '127.0.0.1');
    await publish(agent, 31_001);

    await expect(publish(agent, 31_000)).rejects.toThrow('host port 31000/tcp is already in use by another process');
    await expect(publish(agent, 31_000, 'udp')).rejects.toThrow(
      'host port 31000/udp is already in use by another process',
    );
    await expect(publish(other, 31_001)).rejects.toThrow(
      'host port 31001/tcp is already in use by a container of another agent (bridge mesoctl0)',
    );
    await publish(other, 31_001, 'udp');
  });

  it('is restored after its rules, its interface or IP forwarding are removed', async () => {
    const container = await attach(agent, [{ hostPort: 31_000, containerPort: 80, protocol: 'tcp' }]);
    await container.serve(80);
    for (const damage of ['nft flush ruleset', 'ip link delete mesoctl0', 'echo 0 >/proc/sys/net/ipv4/ip_forward']) {
      machine.shell(damage);
      await until(`the bridge is restored after "${damage}"`, () => isAnswered(neighbour, MACHINE, 31_000));
      expect(call(neighbour, MACHINE, 31_000)).toBe(NEIGHBOUR);
    }
    machine.run('nft', ['flush', 'ruleset']);
    const later = await attach(agent, [{ hostPort: 31_001, containerPort: 80, protocol: 'tcp' }]);
    expect(call(later.network, container.address, 80)).toBe(later.address);
  });

  it('replaces the outdated table of a saved ruleset, but not an intact one', async () => {
    await attach(agent);
    const saved = join(directory, 'saved.nft');
    machine.shell(`nft list ruleset >${saved}`);
    const container = await attach(agent, [{ hostPort: 31_000, containerPort: 80, protocol: 'tcp' }]);
    await container.serve(80);
    const handle = () => machine.shell('nft --handle list table ip mesoctl0 | grep ^table');
    for (const first of ['flush ruleset', '']) {
      const before = handle();
      machine.shell(`(echo ${first}; cat ${saved}) | nft -f -`);
      await until('the table is replaced', () => handle() !== before && isAnswered(neighbour, MACHINE, 31_000));
      const restored = handle();
      await sleep(2 * WATCH_MS);
      expect(handle()).toBe(restored);
    }
  });

  it('changes its subnet without disconnecting existing containers', async () => {
    const before = await attach(agent);
    await Promise.all([before.serve(80), serve(neighbour, 82, servers)]);
    await agent.kill();

    const next = startAgent('one', '10.9.8.0/24');
    await next.ask('recover', [before.earlier]);
    const now = await attach(next);
    expect(now.address).toMatch(/^10\.9\.8\./);
    expect(call(now.network, before.address, 80)).toMatch(/^10\./);
    expect(call(before.network, NEIGHBOUR, 82)).toBe(MACHINE);
    await Promise.all([before.detach(next), now.detach(next)]);
    await next.kill();

    await attach(startAgent('one', '10.9.9.0/24'));
    expect(machine.shell('ip -4 -brief address show dev mesoctl0')).toMatch(/ 10\.9\.9\.1\/24 *\n$/);
    const taken = startAgent('greedy', '192.0.0.0/16');
    await expect(attach(taken)).rejects.toThrow('the route to 192.0.2.0/24 via lan0');
  });

  /** Gives the machine a resolver on loopback, which replies with the address of its client. */
  async function startLoopbackResolver(listenOn: string): Promise<void> {
    const file = join(directory, 'resolv.conf');
    writeFileSync(file, 'nameserver 127.0.0.53\n');
    machine.run('mount', ['--bind', file, '/etc/resolv.conf']);
    await serve(machine, 53, servers, listenOn);
  }

  it('forwards DNS queries of containers to a resolver on loopback, also after a restart of the agent', async () => {
    await startLoopbackResolver('127.0.0.53');
    const container = await attach(agent);
    const { dnsForwarder = '' } = container;
    const ask = () => ['udp', 'tcp'].map((protocol) => call(container.network, dnsForwarder, 53, protocol));
    expect(ask()).toEqual(['127.0.0.1', '127.0.0.1']);

    await agent.kill();
    await startAgent('one').ask('recover', [container.earlier]);
    expect(ask()).toEqual(['127.0.0.1', '127.0.0.1']);

    neighbour.run('ip', ['route', 'add', '10.0.0.0/8', 'via', MACHINE]);
    expect(neighbour.try('bash', ['--norc', '-c', `head -n 1 </dev/tcp/${dnsForwarder}/653`]).stdout).toBe('');
  });

  it('keeps a share of the DNS forwarder for a role while another uses all that it can', async () => {
    await startLoopbackResolver('127.0.0.54');
    const holding = `require('net').createServer({ allowHalfOpen: true }, (socket) => socket.on('error', () => {}).write('held\\n'))
      .listen(53, '127.0.0.53', () => console.log())`;
    // Prints how many of its 128 connections the forwarder has admitted, and keeps them open.
    const busy = `const open = () => new Promise((resolve) => require('net').connect(53, process.argv[1])
        .on('data', () => resolve(1)).on('close', () => resolve(0)).on('error', () => {}));
      Promise.all(Array.from({ length: 128 }, open)).then((all) => console.log(all.filter(Boolean).length));`;
    const firstOutputOf = async (host: FakeHost, ...args: readonly string[]) => {
      const child = host.start(process.execPath, ['-e', ...args], { stdio: ['ignore', 'pipe', 'inherit'] });
      servers.push(child);
      return Number(await once(child.stdout as Readable, 'data'));
    };
    await firstOutputOf(machine, holding);
    const containers = await Promise.all(
      ['a', 'a', 'a', 'a', 'b'].map((role) => attach(agent, [], {}, undefined, role)),
    );
    const admitted: number[] = [];
    for (const { dnsForwarder = '', network } of containers)
      admitted.push(await firstOutputOf(network, busy, dnsForwarder));
    expect(admitted).toEqual([128, 128, 128, 0, 96]);
  });

  it('sends DNS queries to the upstream servers of systemd-resolved, but only while the agent is down', async () => {
    await startLoopbackResolver('127.0.0.53');
    // The machine's /etc/resolv.conf may be a link into /run, which has to stay visible.
    machine.shell(`cp /etc/resolv.conf ${directory}/stub && link=$(realpath /etc/resolv.conf) && mount -t tmpfs run /run &&
      mkdir -p /run/systemd/resolve "$(dirname "$link")" && { [ -e "$link" ] || cp ${directory}/stub "$link"; } &&
      echo 'nameserver ${NEIGHBOUR}' >/run/systemd/resolve/resolv.conf`);
    await serve(neighbour, 53, servers);
    const container = await attach(agent);
    const { dnsForwarder = '' } = container;
    const ask = () => ['udp', 'tcp'].map((protocol) => call(container.network, dnsForwarder, 53, protocol));
    expect(ask()).toEqual(['127.0.0.1', '127.0.0.1']);

    machine.run('nft', ['flush', 'ruleset']);
    await until('the table is restored', () => machine.run('nft', ['list', 'tables']).includes('mesoctl0_dns'));
    await agent.kill();
    expect(ask()).toEqual([MACHINE, MACHINE]);

    await startAgent('one').ask('recover', [container.earlier]);
    expect(ask()).toEqual(['127.0.0.1', '127.0.0.1']);
  });

  it.each([
    'iptables -P INPUT DROP; iptables -A INPUT -i lo -j ACCEPT; iptables -A FORWARD -i mesoctl+ -j ACCEPT',
    `nft 'add table inet wall; add chain inet wall input { type filter hook input priority 0; policy drop; }' &&
      nft add rule inet wall input iifname lo accept`,
  ])('uses the DNS forwarder only once a firewall lets containers reach it (%#)', async (firewall) => {
    await startLoopbackResolver('0.0.0.0');
    machine.shell(firewall);
    expect((await attach(agent)).dnsForwarder).toBeUndefined();

    const [openPorts, dns] = (await agent.ask('findWarnings')) as BridgeProblem[];
    expect(openPorts?.remedy).toContain('--published-port-sources');
    machine.shell(commandIn(dns?.remedy));
    expect(await agent.ask('findWarnings')).toEqual([openPorts]);
    const { dnsForwarder = '', network } = await attach(startAgent('other'));
    expect(call(network, dnsForwarder, 53)).toBe('127.0.0.1');
  });

  /** Puts a host on a second network of the machine, with routes between it and the neighbour through the machine. */
  async function addSecondNetwork(): Promise<FakeHost> {
    const second = await FakeHost.open();
    closing.push(() => second.close());
    machine.connect(second, 'lan1', '198.51.100.1/24', '198.51.100.2/24');
    second.run('ip', ['route', 'add', 'default', 'via', '198.51.100.1']);
    neighbour.run('ip', ['route', 'add', '198.51.100.0/24', 'via', MACHINE]);
    await serve(neighbour, 82, servers);
    return second;
  }

  /** Moves the machine's address on the second network to a bridge. */
  const BRIDGE_LAN1 = `ip link add br1 up type bridge && ip address flush dev lan1 && ip link set lan1 master br1 &&
    ip address add 198.51.100.1/24 dev br1`;

  it.each([
    ['an interface', 'true'],
    ['a host bridge', BRIDGE_LAN1],
  ])('does not route from %s to another network if forwarding was off', async (_, setup) => {
    const second = await addSecondNetwork();
    machine.shell(`echo 0 >/proc/sys/net/ipv4/ip_forward && ${setup}`);
    const container = await attach(agent, [{ hostPort: 31_000, containerPort: 80, protocol: 'tcp' }]);
    await container.serve(80);

    expect(call(container.network, NEIGHBOUR, 82)).toBe(MACHINE);
    expect(call(second, '198.51.100.1', 31_000)).toBe('198.51.100.2');
    expect(isAnswered(second, NEIGHBOUR, 82)).toBe(false);
  });

  it('restores the limit on forwarding after a restart and a firewall reload, and exempts later bridges', async () => {
    const second = await addSecondNetwork();
    machine.shell('echo 0 >/proc/sys/net/ipv4/ip_forward');
    const container = await attach(agent);
    await agent.kill();
    const next = startAgent('one');
    await next.ask('recover', [container.earlier]);
    await container.detach(next);
    machine.run('nft', ['flush', 'ruleset']);
    await until('the table is restored', () => machine.run('nft', ['list', 'tables']).includes('mesoctl_forwarding'));

    machine.shell(BRIDGE_LAN1);
    neighbour.run('ip', ['neighbour', 'flush', 'all']);
    second.run('ip', ['neighbour', 'flush', 'all']);
    expect(call(second, NEIGHBOUR, 82)).toBe('198.51.100.2');
  });

  /** Connects a new container by a CNI plugin, in the subnet 10.77.`index`.0/24. The plugin turns forwarding on. */
  async function attachByPlugin(index: number, plugin: { type: string; bridge?: string }): Promise<FakeHost> {
    const container = await FakeHost.open();
    closing.push(() => container.close());
    const ipam = { type: 'host-local', subnet: `10.77.${index}.0/24`, routes: [{ dst: '0.0.0.0/0' }] };
    const input = { cniVersion: '1.0.0', name: `net${index}`, isGateway: true, ipMasq: true, ipam, ...plugin };
    const variables = [`CNI_CONTAINERID=c${index}`, `CNI_NETNS=${container.namespacePath}`, 'CNI_IFNAME=eth0'];
    const program = ['CNI_COMMAND=ADD', 'CNI_PATH=/usr/lib/cni', `/usr/lib/cni/${plugin.type}`];
    machine.run('env', [...variables, ...program], JSON.stringify(input));
    return container;
  }

  it('forwards for containers of other networks, whether they came before or after the limit', async () => {
    const second = await addSecondNetwork();
    const before = [
      await attachByPlugin(1, { type: 'ptp' }),
      await attachByPlugin(2, { type: 'bridge', bridge: 'web0' }),
    ];
    machine.shell('ip link add docker0 up type bridge && ip address add 10.77.3.1/24 dev docker0');
    machine.shell('echo 0 >/proc/sys/net/ipv4/ip_forward');
    await attach(agent);
    const after = [
      await attachByPlugin(3, { type: 'bridge', bridge: 'docker0' }),
      await attachByPlugin(4, { type: 'ptp' }),
      await attachByPlugin(5, { type: 'bridge', bridge: 'lxcbr0' }),
    ];

    for (const container of [...before, ...after]) expect(call(container, NEIGHBOUR, 82)).toBe(MACHINE);
    expect(isAnswered(second, NEIGHBOUR, 82)).toBe(false);
  });

  it('keeps routing if forwarding was already on', async () => {
    const second = await addSecondNetwork();
    machine.shell('echo 1 >/proc/sys/net/ipv4/ip_forward');
    await attach(agent);
    expect(call(second, NEIGHBOUR, 82)).toBe('198.51.100.2');
  });

  it('names the program that is missing', async () => {
    machine.shell('mount --bind /dev/null "$(command -v nft)"');
    const missing = expect.stringContaining('cannot run nft');
    expect(await agent.ask('diagnose')).toEqual([{ found: missing, remedy: 'apt-get install nftables' }]);
    await expect(attach(agent)).rejects.toThrow('cannot create the network bridge: cannot run nft');
  });

  /** The FORWARD chain that Docker Engine 20.10 creates. */
  const dockerRules = (iptables: string) =>
    [
      ...['-P FORWARD DROP', '-N DOCKER', '-N DOCKER-USER', '-I FORWARD -i docker0 -j ACCEPT'],
      ...['-I FORWARD -o docker0 -j DOCKER', '-I FORWARD -j DOCKER-USER'],
    ]
      .map((args) => `${iptables} ${args}`)
      .join(' && ');

  it.each(['iptables-nft', 'iptables-legacy'])("works under Docker's FORWARD policy in %s", async (iptables) => {
    const ofDocker = await FakeHost.open();
    closing.push(() => ofDocker.close());
    machine.connect(ofDocker, 'docker0', '172.17.0.1/16', '172.17.0.2/16');
    machine.shell(dockerRules(iptables));
    expect(await agent.ask('diagnose')).toEqual([]);
    const container = await attach(agent, [{ hostPort: 31_000, containerPort: 80, protocol: 'tcp' }]);
    const other = await attach(agent);
    await Promise.all([container.serve(80), serve(neighbour, 82, servers), serve(ofDocker, 83, servers)]);

    expect(isAnswered(other.network, '172.17.0.2', 83)).toBe(false);
    expect(call(other.network, container.address, 80)).toBe(other.address);
    expect(call(other.network, MACHINE, 31_000)).toMatch(/^10\.200\./);
    expect(call(other.network, NEIGHBOUR, 82)).toBe(MACHINE);
    expect(call(neighbour, MACHINE, 31_000)).toBe(NEIGHBOUR);
  });

  it('follows later changes of the FORWARD chain, and overrides no rule and no closed host', async () => {
    const container = await attach(agent, [{ hostPort: 31_000, containerPort: 80, protocol: 'tcp' }]);
    await container.serve(80);
    const rules = () => machine.run('iptables', ['-S', 'FORWARD']).trim().split('\n');
    const ownRules = () => rules().filter((rule) => rule.includes('mesoctl0'));
    expect(ownRules()).toEqual([]);

    machine.shell('iptables -P FORWARD DROP');
    await until('the agent has added its rules', () => ownRules().length === 2);
    expect(call(neighbour, MACHINE, 31_000)).toBe(NEIGHBOUR);

    machine.shell(`iptables -A FORWARD -s ${NEIGHBOUR} -j DROP`);
    await until("the operator's rule comes first", () => rules()[1]?.includes(NEIGHBOUR));
    expect([ownRules().length, isAnswered(neighbour, MACHINE, 31_000)]).toEqual([2, false]);

    machine.shell('iptables -P INPUT DROP');
    await until('the agent has removed its rules', () => ownRules().length === 0);
    expect(await agent.ask('diagnose')).toEqual([
      { found: expect.stringContaining('FORWARD'), remedy: expect.stringMatching(/^start the agent with [^`]*$/) },
    ]);
  });

  it('takes neither a conditional drop nor a rate limiter for a catch-all rule', async () => {
    const limiter = ['-N RATE', '-A RATE -p tcp -j RETURN', '-A RATE -j DROP', '-A FORWARD -j RATE'];
    for (const args of [...limiter, '-A FORWARD -i lo -m comment --comment local -j DROP'])
      machine.shell(`iptables ${args}`);
    expect(await agent.ask('diagnose')).toEqual([]);
  });

  it.each([
    ['a final catch-all rule', 'iptables -A FORWARD -j REJECT'],
    ['a catch-all rule with a comment', 'iptables -A FORWARD -m comment --comment "999 drop all" -j DROP'],
    ['a catch-all rule before another rule', 'iptables -A FORWARD -j REJECT; iptables -A FORWARD -i lo -j ACCEPT'],
    ['a catch-all rule in another chain', 'iptables -N LAST; iptables -A LAST -j DROP; iptables -A FORWARD -j LAST'],
    [
      'a catch-all rule of nftables that logs',
      `nft 'add table inet wall; add chain inet wall forward { type filter hook forward priority 0; }
        add rule inet wall forward log prefix "no way " flags all counter drop comment "the rest"'`,
    ],
    ['a final rule of iptables-legacy', 'iptables-legacy -A FORWARD -j DROP; iptables-legacy -P FORWARD DROP'],
    [
      'a table that names the bridge only for input',
      'iptables -A FORWARD -j DROP; iptables -A INPUT -i mesoctl0 -j ACCEPT',
    ],
    [
      'an nftables table',
      "nft 'add table inet wall; add chain inet wall forward { type filter hook forward priority 0; policy drop; }'",
    ],
  ])('diagnoses a blocking firewall and suggests a working fix: %s', async (_, firewall) => {
    expect(await agent.ask('diagnose')).toEqual([]);
    machine.shell(firewall);
    const container = await attach(agent, [{ hostPort: 31_000, containerPort: 80, protocol: 'tcp' }]);
    await Promise.all([container.serve(80), serve(neighbour, 82, servers)]);
    expect(isAnswered(container.network, NEIGHBOUR, 82)).toBe(false);

    const [finding, ...others] = (await agent.ask('diagnose')) as BridgeProblem[];
    expect(others).toEqual([]);
    expect(finding?.remedy).toContain('loads at boot');
    machine.shell(commandIn(finding?.remedy));
    expect(call(container.network, NEIGHBOUR, 82)).toBe(MACHINE);
    expect(call(neighbour, MACHINE, 31_000)).toBe(NEIGHBOUR);
    expect(await agent.ask('diagnose')).toEqual([]);
  });
});
