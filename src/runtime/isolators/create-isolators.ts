/** Creates the isolators that --isolation selects, and the built-in ones. */

import type { CsiVolumes } from '../volumes/csi/csi-volumes.js';
import type { VolumeDrivers } from '../volumes/drivers/volume-drivers.js';
import type { SecretFiles } from '../volumes/secret-files.js';
import type { ConfiguredIsolator, IsolatorContext, IsolatorHostDeps } from './definition.js';
import { ISOLATOR_DEFINITIONS, type IsolatorFlagValues } from './definitions.js';
import { dockerVolumeIsolator } from './docker-volume.js';
import * as factories from './factories.js';
import { filesystemLinuxIsolator } from './filesystem-linux.js';
import type { Isolator } from './isolator.js';
import { type NetworkSettings, networkCniIsolator, type RootlessNetworkSettings } from './network-cni.js';
import { volumeCsiIsolator } from './volume-csi.js';
import { volumeSecretIsolator } from './volume-secret.js';

/** The built-in isolators also use components that the containerizer owns. */
interface BuiltInIsolatorHost extends IsolatorHostDeps {
  readonly isAgentRoot: boolean;
  readonly volumeDrivers: VolumeDrivers;
  /** Undefined if the agent has no CSI plugins. */
  readonly csiVolumes?: CsiVolumes | undefined;
  readonly listNetworkMounts?: (() => readonly string[]) | undefined;
  readonly secretFiles: SecretFiles;
  /** If undefined, all containers use the host's network. */
  readonly ownNetworks?: NetworkSettings | RootlessNetworkSettings | undefined;
}

/**
 * Configures the enabled isolators and validates their settings, without changing the host. Throws BAD_INPUT or
 * ISOLATION_MISSING. The returned function creates all isolators, in preparation order.
 */
export async function configureIsolators(
  settings: IsolatorFlagValues & IsolatorContext,
): Promise<(host: BuiltInIsolatorHost) => readonly Isolator[]> {
  const { isolation } = settings;
  const selected: ConfiguredIsolator[] = [];
  for (const name of isolation) {
    const factory = ISOLATOR_DEFINITIONS[name].factory(factories);
    selected.push(await factory(settings));
  }
  return (host) => [
    // These come first because they mount files from directories that namespaces/mnt hides.
    filesystemLinuxIsolator({ isAgentRoot: host.isAgentRoot, hasIpc: isolation.includes('namespaces/ipc') }),
    networkCniIsolator(host.ownNetworks, isolation.includes('namespaces/mnt')),
    volumeSecretIsolator(host.secretFiles),
    ...selected.map((configured) => (typeof configured === 'function' ? configured(host) : configured)),
    // These come last because they can take minutes, and other isolators should reject a launch first.
    dockerVolumeIsolator(host.volumeDrivers),
    volumeCsiIsolator(host.csiVolumes, isolation.includes('namespaces/mnt'), host.listNetworkMounts),
  ];
}
