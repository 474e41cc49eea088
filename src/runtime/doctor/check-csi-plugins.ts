/** Checks the plugin files of a directory, and calls each plugin as an agent or a master would. */
import { getErrorMessage } from '../../base/error.js';
import { readCapabilities } from '../../csi/call-controller.js';
import { CsiError, callCsiPlugin } from '../../csi/call-plugin.js';
import { NodeGetCapabilities, Probe } from '../../csi/methods.js';
import { type CsiController, type CsiPlugin, readCsiPluginConfig, readCsiSecrets } from '../../csi/plugin-config.js';
import type { DoctorRow } from './doctor-report.js';

type PluginRow = Omit<DoctorRow, 'group'>;

const name = 'csi plugin';
/** A short timeout, because the command is interactive. */
const TIMEOUT_MS = 5000;

export async function checkCsiPlugins(directory: string): Promise<readonly PluginRow[]> {
  const { controllers, errors, plugins } = await readCsiPluginConfig(directory);
  const rows = [
    ...(await Promise.all([...plugins.values(), ...controllers.values()].map(checkPlugin))),
    ...errors.map(({ message, path }): PluginRow => ({ name, state: 'missing', found: path, remedy: message })),
  ];
  const remedy =
    'add a plugin file with a NODE_SERVICE endpoint for an agent, or a CONTROLLER_SERVICE endpoint for a master';
  return rows.length > 0 ? rows : [{ name, state: 'warning', found: `none in ${directory}`, remedy }];
}

async function checkPlugin(plugin: CsiController | CsiPlugin): Promise<PluginRow> {
  const isNode = 'nodeSocket' in plugin;
  const label = isNode ? plugin.type : `${plugin.type} (controller)`;
  try {
    await readCsiSecrets(plugin);
    const { ready } = await callCsiPlugin(plugin, Probe, {}, TIMEOUT_MS);
    // A plugin that omits the field is ready.
    if (ready !== undefined && ready.value !== true)
      return { name, state: 'warning', found: `${label} is not ready`, remedy: "wait, or check the plugin's log" };
    if (isNode) await callCsiPlugin(plugin, NodeGetCapabilities, {}, TIMEOUT_MS);
    else await readCapabilities(plugin, undefined, TIMEOUT_MS);
    return { name, state: 'ok', found: label };
  } catch (error) {
    return error instanceof CsiError
      ? { name, state: 'missing', found: `${label}: ${error.reason}`, remedy: error.fix }
      : { name, state: 'missing', found: label, remedy: getErrorMessage(error) };
  }
}
