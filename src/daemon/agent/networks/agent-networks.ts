/** The named networks that tasks can request: configured CNI networks and the built-in bridge. */

import { existsSync } from 'node:fs';
import { resolve as absolute, join } from 'node:path';
import { getErrorMessage, MesoError } from '../../../base/error.js';
import type { Logger } from '../../../base/system/logger.js';
import { createBridgeNetwork } from '../../../runtime/network/bridge/bridge-network.js';
import type { BridgeProblem } from '../../../runtime/network/bridge/firewalls.js';
import { PortSourceFilter } from '../../../runtime/network/bridge/port-sources.js';
import { type CniNetworks, cniNetworks } from '../../../runtime/network/cni/cni-networks.js';
import { CNI_CONFIG_DIR, CNI_PLUGIN_DIRS } from '../../../runtime/network/cni-defaults.js';
import { enableContainerForwarding } from '../../../runtime/network/forwarding.js';
import { requireFreePorts } from '../../../runtime/network/free-ports.js';
import type { Network, NetworkLookup } from '../../../runtime/network/network.js';
import { PrivatePortStore } from '../../../runtime/network/private-port-store.js';
import { ScopeStore } from '../../../runtime/network/scope-store.js';
import type { AgentConfig } from '../../config/agent-config.js';
import { checkpointDirectory } from '../checkpoint/location.js';
import { networkCeilingsOf } from './network-limits.js';

export interface KnownNetwork {
  /** Undefined if the configuration file has no name. */
  readonly name: string | undefined;
  readonly kind: 'bridge' | 'CNI';
  /** Why the network is unusable. */
  readonly problem?: string | undefined;
}

export interface AgentNetworks extends NetworkLookup {
  /** Returns the firewall that dropped the traffic of containers at the last check. */
  readonly forwardingBlock?: () => BridgeProblem | undefined;
  /** Enforces --published-port-sources. It must be started before any container is recovered or launched. */
  readonly sourceFilter?: PortSourceFilter | undefined;
  /** Lists all networks, including unusable ones. */
  describe(): Promise<readonly KnownNetwork[]>;
  /** False if a CNI network has the name of the bridge. */
  hasBuiltInBridge(): Promise<boolean>;
}

type Settings = Pick<
  AgentConfig,
  | 'egressRateLimit'
  | 'ingressRateLimit'
  | 'networkBridgeSubnet'
  | 'networkCniConfigDir'
  | 'networkCniPluginsDirs'
  | 'publishedPortSources'
  | 'recover'
  | 'workDir'
>;

/** Returns undefined unless the agent runs as root, which container networking requires. Throws BAD_INPUT. */
export function createAgentNetworks(
  settings: Settings,
  logger: Logger,
  enforcesPrivatePorts = true,
): AgentNetworks | undefined {
  const { networkBridgeSubnet, networkCniConfigDir: given, publishedPortSources: sources, workDir } = settings;
  if (process.geteuid?.() !== 0) {
    if (sources === undefined) return undefined;
    throw new MesoError(
      'BAD_INPUT',
      "--published-port-sources needs root: run the agent as root, or remove the flag and use the host's firewall",
    );
  }
  const configDir = absolute(given ?? CNI_CONFIG_DIR);
  // Stores the bridge state in the checkpoint directory, because it must survive a reboot and be hidden from tasks.
  const stateDir = join(checkpointDirectory(absolute(workDir)), 'bridge');
  const pluginNetworks = cniNetworks({
    pluginDirs: settings.networkCniPluginsDirs ?? CNI_PLUGIN_DIRS,
    configDir,
    logger,
    async prepareHost({ portMappings }, needsForwarding) {
      await requireFreePorts(portMappings);
      if (!needsForwarding) return;
      // The launch continues, because CNI networks do not require ip and nft.
      await enableContainerForwarding(stateDir, logger).catch((error: unknown) =>
        logger.warn(
          { reason: getErrorMessage(error) },
          'cannot limit IP forwarding to containers; this host may route other traffic. Run mesoctl doctor',
        ),
      );
    },
  });
  const scopes = new ScopeStore(join(checkpointDirectory(absolute(workDir)), 'scopes'), logger);
  const isCleanup = settings.recover === 'cleanup';
  const sourceFilter = new PortSourceFilter({ isCleanup, sources, stateDir, logger });
  const privatePorts = new PrivatePortStore(
    join(checkpointDirectory(absolute(workDir)), 'private-ports.json'),
    logger,
    enforcesPrivatePorts,
  );
  let block: BridgeProblem | undefined;
  const bridge = createBridgeNetwork({
    onForwardingBlock: (found) => {
      block = found;
    },
    isCleanup,
    privatePorts,
    scopes,
    sourceFilter,
    subnet: networkBridgeSubnet,
    ceilings: networkCeilingsOf(settings),
    stateDir,
    logger,
  });
  // A missing default directory is not reported. It may appear while the agent runs.
  const hasPlugins = () => given !== undefined || existsSync(configDir);
  return {
    ...combineCniAndBridgeNetworks(pluginNetworks, bridge, hasPlugins),
    forwardingBlock: () => block,
    privatePorts,
    scopes,
    sourceFilter,
  };
}

/**
 * Combines the CNI networks with the bridge, which a CNI network of the same name overrides. `hasPlugins` returns
 * whether CNI is currently configured.
 */
export function combineCniAndBridgeNetworks(
  pluginNetworks: CniNetworks,
  bridge: Network,
  hasPlugins: () => boolean,
): AgentNetworks {
  const names = async (): Promise<readonly string[]> => (hasPlugins() ? pluginNetworks.names() : []);
  return {
    async find(name, plan) {
      const found = plan !== undefined || hasPlugins() ? await pluginNetworks.find(name, plan) : undefined;
      return found ?? (name === bridge.name ? bridge : undefined);
    },
    names: async () => [...new Set([bridge.name, ...(await names())])].sort(),
    hasBuiltInBridge: async () => !(await names()).includes(bridge.name),
    async describe() {
      const known = await names();
      const errors = hasPlugins() ? await pluginNetworks.errors() : [];
      return [
        ...(known.includes(bridge.name)
          ? []
          : [{ name: bridge.name, kind: 'bridge' as const, problem: await bridge.findProblem?.() }]),
        ...known.map((name) => ({ name, kind: 'CNI' as const })),
        ...errors.map(({ message, name, path }) => ({ name, kind: 'CNI' as const, problem: `${path}: ${message}` })),
      ];
    },
  };
}
