/** A real agent behind the real ufw: the diagnoses, their remedy, and --published-port-sources. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import { CommandHost } from '../../e2e/cli-process.js';
import { type Cluster, type Daemon, startCluster } from '../../harness/cluster.mjs';
import { FakeHost } from '../../harness/fake-host.js';
import { until } from '../../harness/process.mjs';
import { createSteps } from '../../harness/steps.js';
import { call, commandIn, isAnswered } from './bridge-fixture.js';

const FLAG = '--published-port-sources';
const MACHINE = { forPeer: '192.0.2.1', forStranger: '198.51.100.1' };
const PORTS = { bridge: 31_000, web: 31_001 };
const CNI_NETWORK = {
  cniVersion: '1.0.0',
  name: 'web',
  plugins: [
    { type: 'bridge', bridge: 'web0', isDefaultGateway: true, ipam: { type: 'host-local', subnet: '10.77.0.0/24' } },
    { type: 'portmap', capabilities: { portMappings: true } },
  ],
};
/** It listens without a gap, so only a firewall can make a connection fail. */
const SERVER = 'exec busybox nc -ll -p 80 -e sh -c "read _; echo hello"';

describe('an agent behind a firewall', () => {
  const step = createSteps();
  let machine: FakeHost;
  let peer: FakeHost;
  let stranger: FakeHost;
  let cluster: Cluster;
  let agent: Daemon;
  let commands: CommandHost;
  let remedy: string;

  beforeAll(async () => {
    [machine, peer, stranger] = await Promise.all([FakeHost.open(), FakeHost.open(), FakeHost.open()]);
    machine.connect(peer, 'lan0', `${MACHINE.forPeer}/24`, '192.0.2.2/24');
    machine.connect(stranger, 'wan0', `${MACHINE.forStranger}/24`, '198.51.100.2/24');
    const { launcher } = machine;
    commands = new CommandHost({ node: [...launcher, process.execPath] });
    const args = ['--allocation-interval', '100ms', '--services'];
    cluster = await startCluster({ agents: 0, master: { launcher, args } });
    const dir = cluster.scratchDir;
    // ufw stores its state in /etc/ufw. Its defaults deny incoming and routed traffic.
    machine.shell(
      `cp -a /etc/ufw ${dir}/ufw && mount --bind ${dir}/ufw /etc/ufw && ufw logging off && ufw --force enable`,
    );
    mkdirSync(join(dir, 'cni'));
    writeFileSync(join(dir, 'cni/web.conflist'), JSON.stringify(CNI_NETWORK));
    const resources = 'cpus:8;mem:4096;ports:[31000-31099]';
    agent = await cluster.addAgent({ launcher, args: ['--network-cni-config-dir', join(dir, 'cni')], resources });
  });

  afterAll(async () => {
    await commands?.stop();
    await cluster?.stop();
    await Promise.all([machine, peer, stranger].map((host) => host?.close()));
  });

  async function mesoctl(noun: string, verb: string, ...args: readonly string[]) {
    const result = await commands.run([noun, verb, '--master', cluster.master.address, ...args]);
    expect(result.status, result.stderr).toBe(0);
    return result;
  }

  async function doctor(): Promise<string> {
    const { stdout } = await commands.run(['doctor']);
    return stdout.replaceAll(/\s+/g, ' ');
  }

  async function expectOnlyPeerReaches(port: number): Promise<void> {
    await until('the peer reaches the port', () => isAnswered(peer, MACHINE.forPeer, port));
    expect(isAnswered(stranger, MACHINE.forStranger, port)).toBe(false);
  }

  step('names ufw and the remedy in the deployment, why app and doctor', async () => {
    const { stderr } = await mesoctl('app', 'run', 'shop', '--publish', `${PORTS.bridge}:80`, '--', SERVER);
    remedy = JSON.parse((await mesoctl('why', 'app', 'shop', '--json')).stdout).first_step;
    for (const text of [stderr, remedy, await doctor()])
      expect(text).toMatch(/ufw drops container traffic.*--published-port-sources.*ufw route allow/);
    expect(isAnswered(peer, MACHINE.forPeer, PORTS.bridge)).toBe(false);
  });

  step('admits only the listed sources after the remedy', async () => {
    await agent.restart([FLAG, '192.0.2.0/24,fd00::/64']);
    machine.shell(commandIn(remedy));
    await expectOnlyPeerReaches(PORTS.bridge);
    expect(call(machine, '127.0.0.1', PORTS.bridge)).toBe('hello');
    expect(await doctor()).not.toContain(FLAG);
  });

  step('filters the ports of CNI networks too, also after a firewall reload, but not tasks on its bridge', async () => {
    machine.shell('ufw disable && nft flush ruleset');
    await expectOnlyPeerReaches(PORTS.bridge);
    await mesoctl('task', 'launch', '-d', '--network', 'web', '--publish', `${PORTS.web}:80`, '--', SERVER);
    await expectOnlyPeerReaches(PORTS.web);
    const client = `until busybox nc -w 2 ${MACHINE.forStranger} ${PORTS.bridge} | grep .; do sleep 0.1; done`;
    expect((await mesoctl('task', 'launch', '--network', 'bridge', '--', client)).stdout).toBe('hello\n');
  });

  step('admits every source without the flag, and warns that ufw does not help', async () => {
    machine.shell(`ufw --force enable && ufw deny ${PORTS.bridge}`);
    await agent.restart();
    await until('the stranger reaches the port', () => isAnswered(stranger, MACHINE.forStranger, PORTS.bridge));
    expect(await doctor()).toMatch(/ufw does not protect them.*--published-port-sources/);
    expect(agent.log()).toContain("published ports bypass the host's firewall");
  });
});
