/** Rejects a launch whose CSI volumes the agent cannot mount, or belong to a storage class. */
import { csiPluginFeature } from '../../../../wire/agent-features.js';
import { csiVolumesOf } from '../../../../wire/csi-volumes.js';
import { quotedExcerpt } from '../../../../wire/decode-error.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import type { AcceptCallContext } from './accept-scope.js';

/** An agent before 0.5.0 reports no plugin, and would start some containers without their volume. */
export function validateCsiPlugins(
  { agent, context }: AcceptCallContext,
  owners: readonly (mesos.TaskInfo | mesos.ExecutorInfo)[],
): string | undefined {
  for (const { plugin_name, static_provisioning } of owners.flatMap((owner) => csiVolumesOf(owner.container))) {
    if (agent.features[csiPluginFeature(plugin_name)] !== true)
      return `agent ${agent.info.hostname} has no CSI plugin ${quotedExcerpt(plugin_name)}: add the plugin's file to its --csi-plugin-config-dir and restart it, or use another agent`;
    const id = static_provisioning?.volume_id ?? '';
    for (const { volumeIdentities } of context.state.agents.values())
      if (volumeIdentities?.mounts?.some(({ plugin, provider_id }) => plugin === plugin_name && provider_id === id))
        return `the CSI volume ${quotedExcerpt(id)} belongs to a storage class, and a second mount could corrupt it: use another volume`;
  }
  return undefined;
}
