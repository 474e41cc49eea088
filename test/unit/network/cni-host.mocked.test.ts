/** What an agent does on its host before it runs CNI plugins. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { createAgentNetworks } from '../../../src/daemon/agent/networks/agent-networks.js';
import { enableContainerForwarding } from '../../../src/runtime/network/forwarding.js';
import { FakeCniPlugins } from './fake-cni-plugins.js';

vi.mock('../../../src/runtime/network/forwarding.js');
vi.mock('../../../src/net/port-use.js', () => ({ isPortInUse: async (_: string, port: number) => port === 31000 }));

test('the agent refuses a used host port, and only warns if it cannot limit forwarding', async () => {
  const plugins = new FakeCniPlugins();
  const geteuid = vi.spyOn(process as { geteuid(): number }, 'geteuid').mockReturnValue(0);
  onTestFinished(() => {
    geteuid.mockRestore();
    plugins.remove();
  });
  vi.mocked(enableContainerForwarding).mockRejectedValue(new Error('no nft'));
  plugins.write('ptp', 'echo {}');
  plugins.configure('web.conf', { name: 'web', type: 'ptp', capabilities: { portMappings: true } });
  const logger = { debug: vi.fn(), info: vi.fn(), warn: vi.fn(), error: vi.fn(), child: () => logger };
  const settings = {
    networkBridgeSubnet: undefined,
    networkCniConfigDir: plugins.configDir,
    networkCniPluginsDirs: [plugins.pluginDir],
    publishedPortSources: undefined,
    recover: 'reconnect' as const,
    workDir: plugins.pluginDir,
  };
  const network = await createAgentNetworks(settings, logger)?.find('web');
  const attach = async (hostPort: number) => {
    const portMappings = [{ hostPort, containerPort: 80, protocol: 'tcp' as const }];
    const request = { containerId: 'a', namespacePath: '/run/none', interfaceName: 'eth0', info: {}, portMappings };
    await network?.attach(request, await network.plan(request));
  };
  await expect(attach(31000)).rejects.toThrow('host port 31000/tcp is already in use');
  await attach(31001);
  expect(logger.warn).toHaveBeenCalledWith({ reason: 'no nft' }, expect.stringContaining('IP forwarding'));
});
