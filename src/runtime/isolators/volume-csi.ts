/** The volume/csi isolator, which provides existing volumes through CSI plugins (volumes/csi). */

import type { Logger } from '../../base/system/logger.js';
import type { CsiPluginConfig } from '../../csi/plugin-config.js';
import type { ContainerStateStore } from '../state/container-state-store.js';
import { isAtOrBelow } from '../util/path-below.js';
import type { CsiVolumes } from '../volumes/csi/csi-volumes.js';
import { parseStoredVolumes } from '../volumes/drivers/shared-mounts.js';
import { createIsolator, type Isolator, launchFailedError } from './isolator.js';

/** Loads the CSI code, unless the agent has neither plugin files nor volumes that an earlier run mounted. */
export async function openCsiVolumes(
  store: ContainerStateStore,
  config: CsiPluginConfig | undefined,
  options: { readonly directory: string; readonly logger: Logger },
): Promise<CsiVolumes | undefined> {
  const stateStore = store.section('csi-volume', parseStoredVolumes);
  if (config === undefined && stateStore.all().size === 0) return undefined;
  const { CsiVolumes } = await import('../volumes/csi/csi-volumes.js');
  return new CsiVolumes({ ...options, stateStore, config: config ?? { plugins: new Map(), errors: [] } });
}

/**
 * `hasMounts` is whether containers have their own mount namespace. `listNetworkMounts` returns the directories of the
 * volumes with a class.
 */
export function volumeCsiIsolator(
  volumes: CsiVolumes | undefined,
  hasMounts: boolean,
  listNetworkMounts: () => readonly string[] = () => [],
): Isolator {
  return createIsolator('volume/csi', {
    async prepare({ containerId, containerInfo, volumes: persistent = [], within }, _cgroups, context) {
      const requested = (containerInfo?.volumes ?? []).filter(({ source }) => source?.type === 'CSI_VOLUME');
      if (volumes === undefined && requested.length > 0)
        throw launchFailedError(
          'cannot mount a CSI volume: this agent has no CSI plugins. Start it with --csi-plugin-config-dir',
        );
      if (context === undefined) return {};
      const requests = requested.flatMap((volume) => volumes?.parse(volume, context.owner) ?? []);
      const directories = (await volumes?.provide(containerId, requests, context.signal)) ?? [];
      const own = [...persistent, ...(within?.volumes ?? [])];
      const others = listNetworkMounts()
        .filter((directory) => !own.some(({ source }) => isAtOrBelow(source, directory)))
        .flatMap((directory) => [`${directory}/target`, `${directory}/staging`]);
      return {
        checkedDirectories: new Map(requested.map((volume, at) => [volume, directories[at] ?? ''])),
        // Inherited copies would keep these file systems mounted after their plugins have unmounted them.
        unmounts: hasMounts ? [...(volumes?.listOtherMountPoints(containerId) ?? []), ...others] : [],
      };
    },
    cleanup: async (containerId) => volumes?.release(containerId),
    close: async () => volumes?.close(),
  });
}
