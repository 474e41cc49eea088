/** Parses a CNI network configuration with a single plugin or a plugin list. Pure. */
import { isJsonObject } from '../../../base/json-object.js';
import { type Rejection, reject } from '../../../base/rejection.js';
import { type JsonObject, type PluginConfiguration, requiredPluginExecutables } from './plugin-configuration.js';

const PORT_MAPPER = 'mesos-cni-port-mapper';

export interface NetworkConfiguration {
  readonly name: string;
  /** The CNI versions that the file names. */
  readonly versions: readonly string[];
  readonly plugins: readonly PluginConfiguration[];
  readonly isCheckDisabled: boolean;
}

/** The key in `args` under which plugins receive the task's `NetworkInfo`. */
export const MESOS_CNI_ARGS_KEY = 'org.apache.mesos';

const NETWORK_NAME = /^[A-Za-z0-9][A-Za-z0-9_.-]*$/;

/** Validates the parsed JSON of a configuration file. */
export function parseConfiguration(fields: unknown): NetworkConfiguration | Rejection {
  if (!isJsonObject(fields)) return invalid('the configuration is not a JSON object');
  const { name, plugins: written = [fields] } = fields;
  if (typeof name !== 'string' || !NETWORK_NAME.test(name))
    return invalid('`name` must be letters, digits, `_`, `.` and `-`, and begin with a letter or digit');
  if (!Array.isArray(written) || written.length === 0)
    return invalid('`plugins` must be a list of at least one plugin');
  const plugins = written.flatMap((plugin: unknown) => (isPlugin(plugin) ? expandMesosPortMapper(plugin) : plugin));
  const configError = plugins.map(validatePlugin).find((text) => text !== undefined);
  const versions = versionsOf(fields);
  if (configError !== undefined) return invalid(configError);
  if (versions === undefined) return invalid('`cniVersion` must be a version such as 1.0.0');
  return { name, versions, plugins: plugins.filter(isPlugin), isCheckDisabled: String(fields.disableCheck) === 'true' };
}

function isPlugin(plugin: unknown): plugin is PluginConfiguration {
  return isJsonObject(plugin) && typeof plugin.type === 'string' && plugin.type !== '';
}

function validatePlugin(plugin: unknown): string | undefined {
  if (!isPlugin(plugin)) return 'a plugin has no `type`';
  const paths = requiredPluginExecutables(plugin).filter((program) => program.includes('/'));
  if (paths.length > 0) return `\`type\` must be the name of a program, not a path: ${paths.join(', ')}`;
  if (isJsonObject(plugin.args) && MESOS_CNI_ARGS_KEY in plugin.args)
    return `\`args\` must not contain ${MESOS_CNI_ARGS_KEY}, which the agent sets`;
  return undefined;
}

function versionsOf({ cniVersion, cniVersions }: JsonObject): readonly string[] | undefined {
  const named = [cniVersion ?? [], cniVersions ?? []].flat();
  return named.every((version) => typeof version === 'string' && /^\d+(\.\d+){0,2}$/.test(version))
    ? (named as string[])
    : undefined;
}

function invalid(configError: string): Rejection {
  return reject('invalid', configError);
}

/**
 * Expands `mesos-cni-port-mapper` into its delegate plugin followed by `portmap`, so that existing files keep working,
 * and returns other plugins unchanged. The iptables chain names become those of `portmap`.
 */
function expandMesosPortMapper(plugin: PluginConfiguration): readonly unknown[] {
  if (plugin.type !== PORT_MAPPER) return [plugin];
  const { delegate, excludeDevices = [] } = plugin;
  // Mesos honored only the last device, as an iptables rule does.
  const device = Array.isArray(excludeDevices) ? excludeDevices.at(-1) : undefined;
  const conditions = typeof device === 'string' ? ['!', '-i', device] : undefined;
  const excluding = conditions && { conditionsV4: conditions, conditionsV6: conditions };
  return [delegate, { type: 'portmap', capabilities: { portMappings: true }, ...excluding }];
}
