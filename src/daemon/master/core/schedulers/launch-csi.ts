/** Rejects a launch whose CSI volumes the agent cannot mount. */
import { csiPluginFeature } from '../../../../wire/agent-features.js';
import { csiVolumesOf } from '../../../../wire/csi-volumes.js';
import { quotedExcerpt } from '../../../../wire/decode-error.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import type { AcceptCallContext } from './accept-scope.js';

/** An agent before 0.5.0 reports no plugin, and would start some containers without their volume. */
export function validateCsiPlugins(
  { agent }: AcceptCallContext,
  owners: readonly (mesos.TaskInfo | mesos.ExecutorInfo)[],
): string | undefined {
  const volume = owners
    .flatMap((owner) => csiVolumesOf(owner.container))
    .find(({ plugin_name }) => agent.features[csiPluginFeature(plugin_name)] !== true);
  return (
    volume &&
    `agent ${agent.info.hostname} has no CSI plugin ${quotedExcerpt(volume.plugin_name)}: add the plugin's file to its --csi-plugin-config-dir and restart it, or use another agent`
  );
}
