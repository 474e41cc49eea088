/**
 * An agent process that a test can kill: a containerizer driven by lines of JSON.
 *   argv[2]: JSON of {dir, cgroupsRoot, isolation, nvidiaRoot?, allowedDevices?, cgroupMount?, hasNetworks?, hasPlugins?, hasBridge?}; stdin: commands; stdout: events.
 */
import { createInterface } from 'node:readline';
import { systemClock } from '../../../src/base/system/clock.js';
import { createLogger } from '../../../src/base/system/logger.js';
import type { ContainerSpec, ContainerToRecover } from '../../../src/runtime/containerizer.js';
import { createLinuxContainerizer } from '../../../src/runtime/linux/linux-containerizer.js';
import { createBridgeNetwork } from '../../../src/runtime/network/bridge/bridge-network.js';
import { cniNetworks } from '../../../src/runtime/network/cni/cni-networks.js';
import type { NetworkLookup } from '../../../src/runtime/network/network.js';
import { testNetworks } from './test-network.js';

export type Command =
  | { readonly do: 'launch'; readonly spec: ContainerSpec; readonly hang?: boolean | undefined }
  | { readonly do: 'recover'; readonly checkpoints: readonly ContainerToRecover[] }
  | { readonly do: 'destroy'; readonly containerId: string }
  | { readonly do: 'status'; readonly containerId: string };

const settings = JSON.parse(process.argv[2] ?? '{}');
const logger = createLogger({ name: 'agent', level: 'error' });
const emitEvent = (event: object): void => void process.stdout.write(`${JSON.stringify(event)}\n`);

const containerizer = await createLinuxContainerizer({
  runtimeDir: `${settings.dir}/runtime`,
  cgroupsRoot: settings.cgroupsRoot,
  cgroupMount: settings.cgroupMount,
  isolation: settings.isolation,
  nvidiaRoot: settings.nvidiaRoot,
  allowedDevices: settings.allowedDevices,
  enableCfs: false,
  pidsLimit: 256,
  switchUser: true,
  maxLogSizeBytes: 1 << 20,
  maxLogFiles: 2,
  events: { onTerminated: (termination) => emitEvent({ event: 'terminated', termination }) },
  networks: networksOf(settings),
  clock: systemClock,
  logger,
});
emitEvent({ event: 'ready', launcherPid: containerizer.launcherPid });

function networksOf({ dir, hasBridge, hasNetworks, hasPlugins }: typeof settings): NetworkLookup | undefined {
  if (hasPlugins === true) return cniNetworks({ pluginDirs: ['/usr/lib/cni'], configDir: `${dir}/cni` });
  if (hasBridge === true) {
    const bridge = createBridgeNetwork({ stateDir: `${dir}/bridge`, logger });
    return { find: async (name) => (name === 'bridge' ? bridge : undefined), names: async () => ['bridge'] };
  }
  return hasNetworks === true ? testNetworks(`${dir}/networks`) : undefined;
}

async function handle(command: Command): Promise<void> {
  if (command.do === 'recover') {
    emitEvent({ event: 'recovered', recovered: await containerizer.recover(command.checkpoints) });
    return;
  }
  if (command.do === 'destroy') return containerizer.destroy(command.containerId);
  if (command.do === 'status') {
    emitEvent({ event: 'status', status: await containerizer.status(command.containerId) });
    return;
  }
  const launched = await containerizer.launch(command.spec, async (checkpoint) => {
    emitEvent({ event: 'starting', checkpoint });
    if (command.hang === true) await new Promise(() => undefined);
  });
  emitEvent({ event: 'launched', containerId: launched.containerId });
}

for await (const line of createInterface({ input: process.stdin }))
  handle(JSON.parse(line)).catch((error: Error) => emitEvent({ event: 'failed', message: error.message }));
await containerizer.close();
