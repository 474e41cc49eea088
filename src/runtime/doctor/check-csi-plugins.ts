/** Checks the plugin files of a directory, and calls each plugin as an agent would. */
import { getErrorMessage } from '../../base/error.js';
import { CsiError, callCsiPlugin } from '../../csi/call-plugin.js';
import { NodeGetCapabilities, Probe } from '../../csi/methods.js';
import { type CsiPlugin, readCsiPluginConfig, readCsiSecrets } from '../../csi/plugin-config.js';
import type { DoctorRow } from './doctor-report.js';

type PluginRow = Omit<DoctorRow, 'group'>;

const name = 'csi plugin';
/** A short timeout, because the command is interactive. */
const TIMEOUT_MS = 5000;

export async function checkCsiPlugins(directory: string): Promise<readonly PluginRow[]> {
  const { errors, plugins } = await readCsiPluginConfig(directory);
  const rows = [
    ...(await Promise.all([...plugins.values()].map(checkPlugin))),
    ...errors.map(({ message, path }): PluginRow => ({ name, state: 'missing', found: path, remedy: message })),
  ];
  const remedy = 'add a plugin file with a NODE_SERVICE endpoint';
  return rows.length > 0 ? rows : [{ name, state: 'warning', found: `none in ${directory}`, remedy }];
}

async function checkPlugin(plugin: CsiPlugin): Promise<PluginRow> {
  try {
    await readCsiSecrets(plugin);
    const { ready } = await callCsiPlugin(plugin, Probe, {}, TIMEOUT_MS);
    // A plugin that omits the field is ready.
    if (ready !== undefined && ready.value !== true)
      return {
        name,
        state: 'warning',
        found: `${plugin.type} is not ready`,
        remedy: "wait, or check the plugin's log",
      };
    await callCsiPlugin(plugin, NodeGetCapabilities, {}, TIMEOUT_MS);
    return { name, state: 'ok', found: plugin.type };
  } catch (error) {
    return error instanceof CsiError
      ? { name, state: 'missing', found: `${plugin.type}: ${error.reason}`, remedy: error.fix }
      : { name, state: 'missing', found: plugin.type, remedy: getErrorMessage(error) };
  }
}
