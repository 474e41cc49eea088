/** Published ports on a host whose FORWARD chain belongs to a real Docker Engine. */
import { expect, it, onTestFinished } from 'vitest';
import { isAnswered } from '../containers/network/bridge-fixture.js';
import { FakeHost } from '../harness/fake-host.js';
import { until } from '../harness/process.mjs';
import { DockerCluster } from './docker-cluster.js';

/** It listens without a gap, so only a firewall can make a connection fail. */
const SERVER = 'exec busybox nc -ll -p 80 -e sh -c "read _; echo hello"';

it("admits only the listed sources to both runtimes' ports, under Docker's policy of drop", async () => {
  const docker = await DockerCluster.start();
  const [peer, stranger] = await Promise.all([FakeHost.open(), FakeHost.open()]);
  onTestFinished(async () => {
    await Promise.all([docker.stop(), peer.close(), stranger.close()]);
  });
  const { engine, host } = docker;
  host.connect(peer, 'peer0', '203.0.113.1/25', '203.0.113.2/25');
  host.connect(stranger, 'stranger0', '203.0.113.129/25', '203.0.113.130/25');
  // Docker sets this policy itself only if it finds forwarding off, which a new namespace inherits from the machine.
  host.run('iptables', ['-P', 'FORWARD', 'DROP']);
  const flags = ['--published-port-sources', '203.0.113.2'];
  await docker.addAgent('mesos,docker', 'cpus:8;mem:4096;ports:[31000-31099]', flags);

  for (const [port, runtime] of [
    [31_000, []],
    [31_001, ['--runtime', 'docker', '--image', engine.image]],
  ] as const) {
    const { status, stderr } = await docker.run(
      'task',
      'launch',
      '-d',
      ...runtime,
      '--publish',
      `${port}:80`,
      '--',
      SERVER,
    );
    expect(status, stderr).toBe(0);
    await until(`the peer reaches port ${port}`, () => isAnswered(peer, '203.0.113.1', port));
    expect(isAnswered(stranger, '203.0.113.129', port)).toBe(false);
  }
  expect(host.run('iptables', ['-S', 'FORWARD'])).toMatch(/-i mesoctl0 -o docker0 .* -j RETURN/);
});
