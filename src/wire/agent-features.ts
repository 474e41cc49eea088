/** What an agent's release and host can do. Only this file reads or writes the wire fields that report it. Pure. */
import { getOrInsert } from '../base/get-or-insert.js';
import type * as api from './gen/mesoctl-api.js';
import type * as link from './gen/mesoctl-link.js';

interface FeatureRow {
  /**
   * The field that implies the feature in a registration, and in the extension API. A new feature has neither, and is
   * listed by name in `features` or `missing_features`.
   */
  readonly link?: keyof link.Register & keyof link.Reregister;
  readonly api?: keyof api.Agent;
  readonly isIsolator?: boolean;
  /** An agent that does not report the feature would ignore the setting, so it counts as lacking the feature. */
  readonly mustBeReported?: boolean;
  /** What in a definition needs the feature. */
  readonly use?: string;
  /** How an agent gets the feature, by default with an upgrade. */
  readonly remedy?: string;
}

const ISOLATOR = {
  isIsolator: true,
  remedy: 'run "mesoctl doctor" on its host and restart it with that isolator in --isolation, or remove that setting',
};
const BRIDGE = { remedy: 'run a current version as root (locally: sudo mesoctl dev) with the built-in bridge' };
const SINCE_0_3 = {
  link: 'container_settings',
  api: 'container_settings',
  remedy: 'upgrade it to version 0.3.0 or later',
} as const;
/** The host's own architecture is present. Any other is unknown and never absent, because the host may emulate it. */
const ARCHITECTURE = { link: 'platform', api: 'platform' } as const;

const FEATURES = {
  'executor-exits': { link: 'tells_executor_ends' },
  resize: { link: 'resizes_tasks' },
  'time-limits': {},
  preemption: { link: 'preempts_tasks' },
  usage: { link: 'reports_usage' },
  teams: { link: 'supports_teams' },
  'image-resolution': { link: 'resolves_images' },
  'image-archives': { link: 'uses_image_archives' },
  docker: { link: 'containerizers', api: 'containerizers', remedy: 'start it with --containerizers mesos,docker' },
  'docker-semantics': { link: 'docker_semantics', api: 'docker_semantics', use: "an image's user and options" },
  secrets: { link: 'supports_secrets', api: 'supports_secrets', use: 'secrets and files' },
  scopes: { link: 'supports_scopes', api: 'supports_scopes', ...BRIDGE },
  'private-ports': { link: 'private_ports', api: 'supports_private_ports', ...BRIDGE },
  'container-settings': { ...SINCE_0_3, use: 'hosts, dns, sysctls, tmpfs, read_only and directories in files' },
  'cluster-images': { ...SINCE_0_3, link: 'resolves_images', use: 'pushed images' },
  'shared-volumes': SINCE_0_3,
  projects: SINCE_0_3,
  'file-owners': { mustBeReported: true, use: 'uid and gid in files', remedy: 'upgrade it to version 0.4.0 or later' },
  'linux/amd64': ARCHITECTURE,
  'linux/arm64': ARCHITECTURE,
  emulation: { use: 'images of other architectures' },
  'cgroups/cpu': { ...ISOLATOR, use: 'limits.cpus' },
  'cgroups/mem': { ...ISOLATOR, use: 'limits.mem' },
  'namespaces/pid': { ...ISOLATOR, use: 'images' },
  'namespaces/mnt': { ...ISOLATOR, use: 'files and mounts' },
  'nftables/private-ports': {
    use: 'private ports',
    remedy:
      'restart it with nftables 1.0 and a kernel with NF_TABLES_BRIDGE and NFT_SOCKET; or set "private: false" on a port or "private_ports: false" in a project (locally: mesoctl dev --no-private-ports)',
  },
  /** Absent if the agent advertises an IPv6 address, and otherwise unknown. */
  ipv4: {
    link: 'ip',
    api: 'ip',
    use: 'the ports of a scope',
    remedy: 'it advertises an IPv6 address, so restart it with an IPv4 address in --ip or --advertise-ip',
  },
  'reached-scopes': { mustBeReported: true, use: 'reaches', remedy: 'upgrade it and the masters to 0.4.0 or later' },
  'network-volumes': {
    mustBeReported: true,
    use: 'volumes with a class',
    remedy: 'run version 0.5.0 or later as root, with the plugin in its --csi-plugin-config-dir',
  },
  'backup-reads': { mustBeReported: true, use: 'listing and restoring backups in the web UI' },
  'network-limits': {
    mustBeReported: true,
    use: 'limits.net_out and limits.net_in',
    remedy:
      'run version 0.5.0 or later as root, with the built-in bridge, tc, and a kernel with ifb, tbf, u32 and mirred',
  },
  'disk-limits': {
    mustBeReported: true,
    use: 'limits.disk_read, limits.disk_write and limits.disk_iops',
    remedy: 'run version 0.5.0 or later with cgroups/io in --isolation, and with its --work-dir on a block device',
  },
} as const satisfies Record<string, FeatureRow>;

/** The agent has a file for the node service of this CSI plugin. The plugin itself may be down. */
type CsiPluginFeature = `csi/${string}`;
const CSI_PLUGIN: FeatureRow = {
  mustBeReported: true,
  use: 'volumes of that CSI plugin',
  remedy: "add the plugin's file to its --csi-plugin-config-dir and restart it",
};

export type AgentFeature = keyof typeof FEATURES | CsiPluginFeature;
/** A feature is present (true), absent (false) or unknown (undefined). Equal sets from the wire are one object. */
export type AgentFeatures = { readonly [Name in AgentFeature]?: boolean | undefined };

const ROWS = Object.entries(FEATURES) as readonly [AgentFeature, FeatureRow][];
const MAX_INTERNED = 1_000;
const interned = new Map<string, AgentFeatures>();
const apiFields = new WeakMap<AgentFeatures, Partial<api.Agent>>();

function isCsiPluginFeature(name: string): name is CsiPluginFeature {
  return name.startsWith('csi/');
}

/** Returns the fixed rows, followed by a row for each CSI plugin among `names`. */
function rowsWith(names: readonly string[]): readonly (readonly [AgentFeature, FeatureRow])[] {
  return [...ROWS, ...names.filter(isCsiPluginFeature).map((name) => [name, CSI_PLUGIN] as const)];
}

/** The name may come from a newer release. */
function rowOf(name: AgentFeature): FeatureRow {
  return isCsiPluginFeature(name) ? CSI_PLUGIN : (FEATURES[name] ?? {});
}

function intern(
  stateOf: (name: AgentFeature, row: FeatureRow) => boolean | undefined,
  reported: readonly string[] = [],
): AgentFeatures {
  const rows = rowsWith(reported);
  const states = rows.map(([name, row]) => stateOf(name, row));
  if (interned.size >= MAX_INTERNED) interned.clear();
  const key = [...states, ...reported.filter(isCsiPluginFeature)].join();
  return getOrInsert(interned, key, () => Object.fromEntries(rows.map(([name], i) => [name, states[i]])));
}

/** The features of an agent that has not registered with the current leader. */
export const UNKNOWN_FEATURES = intern(() => undefined);
export const NO_FEATURES = intern(() => false);

/** An IPv4 address that a dual-stack socket has mapped does not count. */
function isIpv6Only(ip = ''): boolean {
  return ip.includes(':') && !ip.startsWith('::ffff:');
}

function read(message: Partial<link.Register> | api.Agent, source: 'api' | 'link'): AgentFeatures {
  return intern((name, { [source]: field }) => {
    if (field === 'containerizers') return message.containerizers?.includes(name) === true;
    if (field === 'ip') return isIpv6Only(message.ip) ? false : undefined;
    if (field === 'platform') return message.platform === name || undefined;
    if (field !== undefined) return Boolean(Reflect.get(message, field));
    return message.missing_features?.includes(name) ? false : message.features?.includes(name) || undefined;
  }, message.features);
}

export function featuresOfRegistration(message: Partial<link.Register>): AgentFeatures {
  return read(message, 'link');
}

export function featuresOfApiAgent(agent: api.Agent): AgentFeatures {
  return agent.state === 'RECOVERED' || agent.state === 'UNREACHABLE' ? UNKNOWN_FEATURES : read(agent, 'api');
}

/** Returns the features that depend on the isolators of the built-in containerizer. */
export function featuresOfIsolation(isolation: readonly string[]): AgentFeatures {
  const rows = ROWS.filter(([, { isIsolator }]) => isIsolator);
  return Object.fromEntries(rows.map(([name]) => [name, isolation.includes(name)]));
}

export function csiPluginFeature(plugin: string): AgentFeature {
  return `csi/${plugin}`;
}

/** Returns the plugins among the names of an agent's features. */
export function csiPluginsAmong(names: readonly string[] = []): readonly string[] {
  return names.filter(isCsiPluginFeature).map((name) => name.slice('csi/'.length));
}

export function featuresOfCsiPlugins(plugins: readonly string[]): AgentFeatures {
  return Object.fromEntries(plugins.map((plugin) => [csiPluginFeature(plugin), true]));
}

/** Returns a feature without which the agent's tasks cannot connect to private ports. */
export function findMissingForPrivatePorts(features: AgentFeatures | undefined): AgentFeature | undefined {
  return (['private-ports', 'nftables/private-ports', 'ipv4'] as const).find((name) => features?.[name] === false);
}

export function architectureOf(features: AgentFeatures | undefined): AgentFeature | undefined {
  return ROWS.find(([name, row]) => row === ARCHITECTURE && features?.[name])?.[0];
}

export function lacksFeature(features: AgentFeatures | undefined, name: AgentFeature): boolean {
  if (features === undefined || features === UNKNOWN_FEATURES) return false;
  const { mustBeReported = false } = rowOf(name);
  return features[name] === undefined ? mustBeReported : !features[name];
}

/** Lists the features that are known to be present, or known to be absent. */
export function listFeatures(features: AgentFeatures, isPresent: boolean): AgentFeature[] {
  return rowsWith(Object.keys(features)).flatMap(([name]) => (features[name] === isPresent ? name : []));
}

/** The first row of a field decides its value. The caller sets the fields that carry more than a boolean. */
function write(features: AgentFeatures, target: 'api' | 'link'): object {
  const flags: Record<string, true | undefined> = {};
  const lists: Pick<api.Agent, 'features' | 'missing_features'> = {};
  for (const [name, { link: legacy, [target]: field }] of rowsWith(Object.keys(features))) {
    const list = features[name] ? 'features' : 'missing_features';
    if (legacy === undefined && features[name] !== undefined) lists[list] = [...(lists[list] ?? []), name];
    if (
      field !== undefined &&
      !['containerizers', 'ip', 'private_ports', 'platform'].includes(field) &&
      !(field in flags)
    )
      flags[field] = features[name] || undefined;
  }
  return { ...flags, features: lists.features, missing_features: lists.missing_features };
}

export function toRegistrationFields(features: AgentFeatures): Omit<link.Register, 'agent_info' | 'version'> {
  return write(features, 'link');
}

export function toApiAgentFields(features: AgentFeatures): Partial<api.Agent> {
  return getOrInsert(apiFields, features, () => write(features, 'api'));
}

/** Returns a phrase such as "cgroups/mem (for limits.mem)". */
export function describeFeature(name: AgentFeature): string {
  const { use } = rowOf(name);
  return use === undefined ? name : `${name} (for ${use})`;
}

export function describeFeatureRemedy(name: AgentFeature): string {
  const { remedy = 'upgrade it' } = rowOf(name);
  return `An agent lacks the feature ${describeFeature(name)}: ${remedy}.`;
}
