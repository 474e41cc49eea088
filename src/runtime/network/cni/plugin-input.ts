/** Builds each plugin's input by adding container-specific fields to its configuration. Pure. */
import { isJsonObject } from '../../../base/json-object.js';
import * as mesos from '../../../wire/gen/mesos.js';
import { encodeJson } from '../../../wire/json/json.js';
import type { AttachedInterface, AttachRequest } from '../network.js';
import { MESOS_CNI_ARGS_KEY, type NetworkConfiguration } from './configuration.js';
import type { PluginConfiguration } from './plugin-configuration.js';

export function pluginInputs(
  { name, plugins }: NetworkConfiguration,
  version: string,
  request: Pick<AttachRequest, 'info' | 'portMappings'>,
): readonly PluginConfiguration[] {
  const addresses = wantedAddresses(request.info);
  const args = {
    [MESOS_CNI_ARGS_KEY]: { network_info: JSON.parse(encodeJson(mesos.NetworkInfo, request.info)) as unknown },
  };
  return plugins.map((plugin) => {
    const runtimeConfig = runtimeConfigOf(plugin, request.portMappings, addresses);
    return {
      ...plugin,
      name,
      cniVersion: version,
      args: { ...fieldsOf(plugin.args), ...args, ...ipsArgs(plugin, addresses) },
      ...(Object.keys(runtimeConfig).length === 0 ? {} : { runtimeConfig }),
    };
  });
}

export function canMapPorts({ plugins }: NetworkConfiguration): boolean {
  return plugins.some((plugin) => hasCapability(plugin, 'portMappings'));
}

/**
 * Describes a requested address that was not assigned, if any. A request for IPv4 is not enforced, because that is the
 * protocol's default value.
 */
export function describeUnassignedAddress(
  { ip_addresses: wanted = [] }: mesos.NetworkInfo,
  given: AttachedInterface['addresses'],
): string | undefined {
  const missing = wanted.find(({ ip_address: address = '', protocol }) =>
    address === ''
      ? protocol === 'IPv6' && !given.some(({ version }) => version === 6)
      : !given.some((other) => normalizeAddress(other.address) === normalizeAddress(address)),
  );
  return missing && (missing.ip_address ? `the address ${missing.ip_address}` : 'an IPv6 address');
}

/** Strips the prefix length and canonicalizes IPv6 notation. */
function normalizeAddress(text: string): string {
  const address = text.replace(/\/.*$/, '');
  const url = `http://[${address}]`;
  return URL.canParse(url) ? new URL(url).hostname : address;
}

function wantedAddresses({ ip_addresses: wanted = [] }: mesos.NetworkInfo): readonly string[] {
  return wanted.flatMap(({ ip_address: address = '' }) => (address === '' ? [] : [address]));
}

/** Builds `runtimeConfig` for the capabilities that the plugin declares. */
function runtimeConfigOf(
  plugin: PluginConfiguration,
  portMappings: AttachRequest['portMappings'],
  ips: readonly string[],
): Readonly<Record<string, unknown>> {
  const known = { portMappings, ips };
  return Object.fromEntries(
    Object.entries(known).filter(([name, values]) => values.length > 0 && hasCapability(plugin, name)),
  );
}

/** Builds the legacy `args` for requesting IP addresses, which host-local accepts without a capability. */
function ipsArgs({ args }: PluginConfiguration, ips: readonly string[]): Readonly<Record<string, unknown>> {
  return ips.length === 0 ? {} : { cni: { ...fieldsOf(fieldsOf(args).cni), ips } };
}

function hasCapability({ capabilities }: PluginConfiguration, name: string): boolean {
  return fieldsOf(capabilities)[name] === true;
}

function fieldsOf(value: unknown): Readonly<Record<string, unknown>> {
  return isJsonObject(value) ? value : {};
}
