/** An agent's ceilings for network rates, and the launches that it refuses because it could not enforce their limits. */
import { expect, it } from 'vitest';
import { createLogger } from '../../../src/base/system/logger.js';
import { networkCeilingsOf, probeNetworkLimits } from '../../../src/daemon/agent/networks/network-limits.js';
import { loadAgentConfig } from '../../../src/daemon/config/load-config.js';
import { networkCniIsolator } from '../../../src/runtime/isolators/network-cni.js';
import { attachInterfaces } from '../../../src/runtime/network/interfaces.js';

const load = (flags: Record<string, string>) =>
  loadAgentConfig({ flags: { master: '127.0.0.1:5050', 'work-dir': '/tmp/none', ...flags }, env: {} }).config;
const EGRESS = 'egress-rate-limit-per-container';

it.each([
  ['1MB', { net_out: 2 ** 20 }],
  ['125000', { net_out: 125_000 }],
  ['0B', undefined],
])('reads the ceiling %s in bytes per second', (text, ceilings) => {
  expect(networkCeilingsOf(load({ [EGRESS]: text }))).toEqual(ceilings);
});

it.each(['10Mbit', '999B', '12GB'])('rejects the ceiling %s', (text) => {
  expect(() => load({ [EGRESS]: text })).toThrow('bytes per second');
});

it('refuses to start with a ceiling but without the bridge', async () => {
  const logger = createLogger({ name: 'test', level: 'silent' });
  expect(await probeNetworkLimits(load({}), false, logger)).toBe(false);
  await expect(probeNetworkLimits(load({ [EGRESS]: '1MB' }), false, logger)).rejects.toThrow(
    `cannot enforce --${EGRESS}`,
  );
});

it.each([
  ['the host network', undefined],
  ['a rootless network', { rootless: {}, directory: '' }],
])('fails a launch with a network limit on %s', async (_, settings) => {
  const prepare = (rateLimits: object) => networkCniIsolator(settings as never, true).prepare({ rateLimits } as never);
  await expect(prepare({ net_in: 1e6 })).rejects.toThrow('cannot enforce the network limits');
  await expect(prepare({ disk_iops: 50 })).resolves.toBeDefined();
});

it('fails a launch with a network limit on a CNI network that is named bridge', async () => {
  const wanted = [{ network: { name: 'bridge' } as never, info: {}, interfaceName: 'eth0', portMappings: [] }];
  const target = { containerId: 'c', namespacePath: '/none', limits: { net_in: 1e6 } };
  await expect(attachInterfaces(wanted, target, async () => undefined)).rejects.toThrow(
    'cannot enforce network limits',
  );
});
