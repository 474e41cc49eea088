import { expect, test, vi } from 'vitest';
import { createDaemonLogger } from '../../../src/cli/cluster/daemon/terminal-logger.js';
import { startDevCluster } from '../../../src/daemon/dev/dev-cluster.js';
import { DevAgent, DevMaster } from '../../../src/daemon/dev/dev-daemons.js';

vi.mock('../../../src/daemon/dev/dev-daemons.js', () => ({
  DevAgent: { start: vi.fn() },
  DevMaster: { start: vi.fn() },
}));
vi.mock('../../../src/runtime/isolators/requirements.js', async (importOriginal) => ({
  ...(await importOriginal<object>()),
  findStrongestIsolation: async () => ({ isolation: ['namespaces/mnt', 'namespaces/pid'] }),
}));

test('dev passes --docker-registry to its agents', async () => {
  const master = { address: { ip: '127.0.0.1', port: 1 }, stop: vi.fn() };
  vi.mocked(DevMaster.start).mockResolvedValue(master as unknown as DevMaster);
  vi.mocked(DevAgent.start).mockRejectedValue(new Error('stopped by the test'));
  await expect(
    startDevCluster({ agents: 1, port: 0, logger: createDaemonLogger('dev', 'error'), dockerRegistry: '/images' }),
  ).rejects.toThrow('stopped by the test');
  expect(vi.mocked(DevAgent.start).mock.calls[0]?.[1]).toMatchObject({ dockerRegistry: '/images' });
});
