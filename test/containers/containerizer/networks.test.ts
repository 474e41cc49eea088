/**
 * Containers with their own networks must leak nothing, whichever process dies at whichever step. The networks are
 * fakes from test-network.ts.
 */
import { randomUUID } from 'node:crypto';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { until } from './fixture.js';
import { makeLayers, rootOf } from './image-layers.js';
import { NetworkedAgent, on } from './networked-agent.js';
import { STEPS } from './test-network.js';

const SIZE = { requests: { cpus: 1, memMb: 96, diskMb: 0 }, limits: {} };

describe('containers with their own networks', () => {
  let agent: NetworkedAgent;
  beforeEach(async () => {
    agent = await NetworkedAgent.open({ hasNetworks: true });
  });
  afterEach(async () => {
    rmSync(join(agent.dir, 'networks/die-at'), { force: true });
    expect(await agent.close(leftovers)).toEqual(NOTHING);
  });

  const NOTHING = { given: [], links: '', namespaces: [], files: ['hosts'], hosts: [], notes: [] };
  const leftovers = () => ({
    given: agent.list('networks'),
    links: agent.host.run('ip', ['-o', 'link', 'show', 'type', 'veth']),
    namespaces: agent.list('runtime/networks'),
    files: agent.list('runtime/network-files'),
    hosts: agent.list('runtime/network-files/hosts'),
    notes: agent.list('runtime/memory'),
  });

  const addressesOf = (name: string) => `getent ahostsv4 ${name} | cut -d" " -f1 | sort -u`;
  const waitFor = (name: string) => `until getent hosts ${name} >&2; do sleep 0.05; done; ${addressesOf(name)}`;
  const SERVE = 'while :; do echo hello | busybox nc -l -p 80; done';

  it('resolve each other by hostname, name and id, including containers that start later', async () => {
    const first = await agent.launch(`${waitFor('late')}; echo $LIBPROCESS_IP $MESOS_CONTAINER_IP; sleep 100`, {
      containerInfo: { ...on('red'), hostname: 'first' },
      names: ['web', 'web.1'],
    });
    const late = await agent.launch('cat /etc/hostname; hostname; sleep 100', {
      containerInfo: on('red'),
      names: ['late'],
    });
    const [address, other] = [await agent.addressOf(first), await agent.addressOf(late)];
    expect(address).toMatch(/^10\.77\.0\.\d+$/);
    expect(await agent.networksOf(first)).toEqual([
      { name: 'red', ip_addresses: [{ protocol: 'IPv4', ip_address: address }] },
    ]);
    await until(
      'the name of the later container resolves',
      () => agent.output(first) === `${other}\n0.0.0.0 ${address}\n`,
    );
    await until('its host name', () => agent.output(late) === `${late.containerId}\n`.repeat(2));
    const names = ['first', 'web', 'web.1', late.containerId];
    expect(await agent.run(names.map(addressesOf).join(';'), { containerInfo: on('red') })).toBe(
      [address, address, address, `${other}\n`].join('\n'),
    );
    expect(await agent.run('getent hosts web || echo nobody', { containerInfo: on('blue') })).toBe('nobody\n');
    expect(
      await agent.run('getent hosts web late; hostname -I | xargs -n 1 | sort', { containerInfo: on('blue', 'red') }),
    ).toMatch(/^10\.77\.0\.\d+ .*\n10\.77\.0\.\d+ .*\n10\.77\.0\.\d+\n10\.78\.0\.\d+\n$/);
  });

  it('resolve only their own role, which a nested container inherits from a parent on any network', async () => {
    const parent = await agent.launch('sleep 100', { role: 'a' });
    const within = { containerId: parent.containerId };
    await agent.launch('sleep 100', { within, containerInfo: { ...on('red'), hostname: 'pay.example.com' } });
    const count = (role?: string) => agent.run('grep -c pay.example /etc/hosts', { role, containerInfo: on('red') });
    expect([await count('a'), await count('b'), await count()]).toEqual(['1\n', '0\n', '0\n']);
  });

  it('do not have their network namespace kept alive by other containers', async () => {
    const first = await agent.launch('sleep 100', { containerInfo: on('red') });
    await agent.launch('sleep 100');
    await agent.launch('sleep 100', { containerInfo: on('red') });
    await agent.destroy(first);
    for (const { initPid } of agent.known.slice(1))
      expect(readFileSync(`/proc/${initPid}/mountinfo`, 'utf8')).not.toContain(join(agent.dir, 'runtime/networks'));
  });

  it('reach each other, in an image as well', async () => {
    const layers = makeLayers(agent.dir);
    await agent.launch(SERVE, { containerInfo: on('red'), names: ['web'] });
    const script =
      'until busybox nc web 80 | grep .; do sleep 0.05; done; hostname; cat /etc/hostname; echo >/etc/hosts';
    const inImage = await agent.launch(script, { containerInfo: on('red'), root: rootOf(agent.dir, layers) });
    await agent.ended(inImage);
    expect(agent.output(inImage)).toBe(`hello\n${`${inImage.containerId}\n`.repeat(2)}`);
    expect(readFileSync(join(inImage.sandboxDir, 'stderr'), 'utf8')).toContain('Read-only file system');
  });

  it('share the network of their parent container unless they request their own', async () => {
    const within = { containerId: randomUUID(), size: SIZE, networkInfos: [{ name: 'red' }] };
    const [one, two] = await Promise.all([
      agent.launch(SERVE, { within, names: ['one'] }),
      agent.launch('until busybox nc 127.0.0.1 80 | grep .; do sleep 0.05; done; sleep 100', {
        within,
        names: ['two'],
      }),
    ]);
    await until('a response arrives', () => agent.output(two) === 'hello\n');
    const address = await agent.addressOf(one);
    expect([await agent.addressOf(two), await agent.addressOf(within)]).toEqual([address, address]);
    const own = await agent.launch('sleep 100', { within, containerInfo: on('red'), names: ['own'] });
    expect(await agent.addressOf(own)).not.toBe(address);
    const inner = await agent.run('hostname -I', { within: { containerId: own.containerId } });
    expect(inner).toBe(`${await agent.addressOf(own)} \n`);
    await agent.destroy(own, one);
    expect(await agent.run(addressesOf('two'), { containerInfo: on('red') })).toBe(`${address}\n`);
    await agent.destroy(two);
    await until(
      'the network is released with the last container',
      () => !existsSync(join(agent.dir, 'networks', address)),
    );
  });

  it('are rejected with a clear error for invalid network requests, and leak nothing', async () => {
    expect(await agent.refusal({ containerInfo: on('green') })).toBe(
      'this agent has no network "green": available networks are red, blue, broken',
    );
    expect(await agent.refusal({ containerInfo: on('red', 'red') })).toContain('requested twice');
    expect(await agent.refusal({ containerInfo: on('red', 'broken') })).toBe('this network is broken');
    const sctp = { name: 'red', port_mappings: [{ host_port: 1, container_port: 1, protocol: 'sctp' }] };
    expect(await agent.refusal({ containerInfo: { type: 'MESOS', network_infos: [sctp] } })).toContain('sctp');
    expect(await agent.refusal({ containerInfo: { ...on('red'), hostname: 'a'.repeat(65) } })).toContain('64 bytes');
    expect(leftovers()).toEqual(NOTHING);
  });

  it('keep their names and addresses across an agent restart', async () => {
    const first = await agent.launch(`${waitFor('late')}; sleep 100`, { containerInfo: on('red'), names: ['web'] });
    await agent.launch('sleep 100', { containerInfo: on('red'), names: ['over'] });
    const address = await agent.addressOf(first);
    await agent.process.kill();
    process.kill(agent.known[1]?.initPid ?? 0, 'SIGKILL');
    await agent.start();
    expect(await agent.addressOf(first)).toBe(address);
    const script = `${addressesOf('web')}; getent hosts over; sleep 100`;
    const late = await agent.launch(script, { containerInfo: on('red'), names: ['late'] });
    const other = await agent.addressOf(late);
    await until(
      'the containers resolve each other',
      () => agent.output(first) === `${other}\n` && agent.output(late) === `${address}\n`,
    );
  });

  it.each(STEPS)('leave nothing when the agent is killed at %s', async (step) => {
    const living = await agent.launch('sleep 100', { containerInfo: on('red'), names: ['living'] });
    writeFileSync(join(agent.dir, 'networks/die-at'), step);
    const dead = agent.spec('true', { containerInfo: on('red', 'blue'), names: ['dead'] });
    agent.process.send({ do: 'launch', spec: dead });
    await agent.process.ended;
    rmSync(join(agent.dir, 'networks/die-at'));
    await agent.start();
    const address = await agent.addressOf(living);
    expect(agent.list('networks')).toEqual([address]);
    const script = `${addressesOf('living')}; getent hosts dead`;
    expect(await agent.run(script, { containerInfo: on('red') })).toBe(`${address}\n`);
  });

  it('have their addresses released after a reboot', async () => {
    await agent.launch('sleep 100', { containerInfo: on('red', 'blue') });
    expect(agent.list('networks')).toHaveLength(2);
    await agent.reboot();
    expect(agent.list('networks')).toEqual([]);
  });
});
