/** The harness leaves the network of a machine as it found it. */
import { expect, onTestFinished, test } from 'vitest';
import { startCluster } from '../harness/cluster.mjs';
import { FakeHost } from '../harness/fake-host.js';
import { mesoctlPath } from '../harness/process.mjs';

const SWEEP = `import('./test/harness/process.mjs').then(({ sweep }) => sweep(process.argv[1]))`;
const FORWARDING = '/proc/sys/net/ipv4/ip_forward';

test('sweep removes the bridge, the tables and the container namespaces of a killed agent', async () => {
  const host = await FakeHost.open();
  onTestFinished(() => host.close());
  host.shell(`echo 0 >${FORWARDING}`);
  const { launcher } = host;
  const cluster = await startCluster({ master: { launcher }, agent: { launcher } });
  onTestFinished(() => cluster.stop());
  const readState = () => host.shell(`ip -brief link show type bridge; nft list tables; cat ${FORWARDING}`);
  const launch = ['task', 'launch', '--master', cluster.master.address, '-d', '--network', 'bridge'];
  host.run(process.execPath, [mesoctlPath, ...launch, '--', 'sleep 600']);
  await expect.poll(readState, { interval: 500 }).toMatch(/^mesoctl0 +UP.*table ip mesoctl0\n.*1\n$/s);

  host.run(process.execPath, ['-e', SWEEP, cluster.scratchDir]);
  expect(readState()).toBe('0\n');
  // The kernel deletes the veth pair with the container's namespace.
  await expect.poll(() => host.shell('ip link show type veth'), { interval: 500 }).toBe('');
});
