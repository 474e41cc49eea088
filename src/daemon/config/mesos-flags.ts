/**
 * Mesos flags that mesoctl does not have, and what it does instead. Used by the daemons (ignored-flags.ts) and by
 * `migrate check`. Pure.
 */
import { isRejection } from '../../base/rejection.js';
import { parseDuration } from '../../base/text/duration.js';

export interface UnimplementedMesosFlag {
  /** Why the flag has no effect here. It follows the flag's name in messages. */
  readonly reason: string;
  /** Values that are safe to ignore: the defaults of Mesos 1.0 and later, and values that match mesoctl's behaviour. */
  readonly defaults: readonly string[];
  /** Whether values outside `defaults` are unsupported. Daemons reject them, and `migrate check` reports them. */
  readonly isUnsupported?: boolean;
  /** Whether ignoring a value outside `defaults` can break a cluster. `migrate check` reports it, but daemons only warn. */
  readonly needsAction?: boolean;
  /** Equivalent mesoctl flags. Unless one of them is set, daemons reject any value not in `defaults`. */
  readonly replacements?: readonly string[];
}

/** Keyed by flag name, as spelled in the `/flags` response. */
export type UnimplementedMesosFlagTable = Readonly<Record<string, UnimplementedMesosFlag>>;

const ignored = (reason: string, ...defaults: readonly string[]): UnimplementedMesosFlag => ({ reason, defaults });
const differs = (...args: Parameters<typeof ignored>) => ({ ...ignored(...args), needsAction: true });
const unsupported = (reason: string, ...defaults: readonly string[]): UnimplementedMesosFlag => ({
  reason,
  defaults,
  isUnsupported: true,
});

const AUTHENTICATION = 'agents authenticate with certificates: see "mesoctl help operate/certificates"';
const MODULES = 'Mesos modules are not supported';
const LOGS = 'logs are JSON on stderr; --external-log-file names the file where another program stores them';
const ELECTION = 'masters elect their leader without ZooKeeper: see "mesoctl help operate/masters"';
const REGISTRY = 'the cluster state is always stored in the work directory of each master';
const ALWAYS_ON = 'mesoctl always behaves as if it were true';
const FIXED_RATES = 'rates are fixed: use --egress-rate-limit-per-container and --ingress-rate-limit-per-container';
const PORT_MAPPING =
  'the isolator network/port_mapping is not supported; networks are "bridge" and those of --network-cni-config-dir';
const APPC = 'appc images are not supported';
const PERF = 'perf events are not collected';
const PROVIDERS = 'resource providers are not supported';
const NET_CLS = 'net_cls packet classification is not supported';
const IPV6 = "the status of a task on the host's network does not report this IPv6 address";
const SYSTEMD = 'tasks outlive their agent without help from systemd';
const EXECUTOR_TCP = 'executors connect to their agent by TCP';
const SUBSYSTEMS = "limit the agent's own resources in its systemd unit";

/**
 * Mesos defaults for flags whose mesoctl default depends on the cluster's security mode. `migrate check` omits these
 * values, because passing them on would disable authentication.
 */
export const MESOS_AUTH_DEFAULTS: Readonly<Record<string, string>> = {
  authenticate: 'false',
  authenticate_agents: 'false',
  authenticate_frameworks: 'false',
  authenticate_http: 'false',
  authenticate_http_executors: 'false',
  authenticate_http_frameworks: 'false',
  authenticate_http_readonly: 'false',
  authenticate_http_readwrite: 'false',
  authenticate_slaves: 'false',
  authenticators: 'crammd5',
  authorizer: 'local',
  authorizers: 'local',
  http_authenticators: 'basic',
  http_framework_authenticators: 'basic',
};

const SHARED: UnimplementedMesosFlagTable = {
  firewall_rules: unsupported('endpoints cannot be disabled; use a reverse proxy to block them'),
  help: ignored('run "mesoctl help" instead', 'false'),
  hooks: unsupported(MODULES),
  hostname_lookup: ignored(
    'machines are named by their address, not by DNS; set --hostname to keep their names',
    'false',
  ),
  initialize_driver_logging: ignored(LOGS, 'true'),
  ip_discovery_command: {
    ...ignored('--ip 0.0.0.0 advertises the first externally reachable address'),
    replacements: ['ip'],
  },
  log_dir: ignored(LOGS),
  logbufsecs: ignored(LOGS, '0'),
  master_detector: unsupported(ELECTION),
  memory_profiling: ignored("use Node's own profiler", 'false'),
  modules: unsupported(MODULES),
  modules_dir: unsupported(MODULES),
  quiet: ignored('use --logging-level silent', 'false'),
  version: unsupported('run "mesoctl --version" instead', 'false'),
};

export const UNIMPLEMENTED_MASTER_FLAGS: UnimplementedMesosFlagTable = {
  ...SHARED,
  allocator: unsupported(MODULES, 'hierarchical', 'HierarchicalDRF'),
  authentication_v0_timeout: ignored('the driver authentication timeout is fixed', '15secs'),
  log_auto_initialize: differs(
    'masters with empty work directories create a new cluster; use --join to prevent that',
    'true',
  ),
  master_contender: unsupported(ELECTION),
  max_executors_per_agent: unsupported(PORT_MAPPING),
  max_executors_per_slave: unsupported(PORT_MAPPING),
  // Simply ignoring --quorum would make each master bootstrap its own cluster.
  quorum: { ...ignored(ELECTION, '1'), replacements: ['peers', 'join'] },
  rate_limits: unsupported('framework rate limiting is not supported'),
  registry: ignored(REGISTRY, 'replicated_log'),
  registry_fetch_timeout: ignored(REGISTRY, '1mins'),
  registry_store_timeout: ignored(REGISTRY, '20secs'),
  registry_strict: ignored(REGISTRY, 'false', 'true'),
  webui_dir: ignored('the web UI is part of every master', '/usr/share/mesos/webui', '/usr/local/share/mesos/webui'),
};

export const UNIMPLEMENTED_AGENT_FLAGS: UnimplementedMesosFlagTable = {
  ...SHARED,
  agent_features: ignored('agent capabilities are not configurable'),
  agent_subsystems: unsupported(SUBSYSTEMS),
  appc_simple_discovery_uri_prefix: ignored(APPC, 'http://'),
  appc_store_dir: ignored(APPC, '/tmp/mesos/store/appc'),
  authenticatee: ignored(AUTHENTICATION, 'crammd5'),
  authentication_backoff_factor: ignored(AUTHENTICATION, '1secs'),
  authentication_timeout_max: ignored(AUTHENTICATION, '1mins'),
  authentication_timeout_min: ignored(AUTHENTICATION, '5secs'),
  cgroups_cpu_enable_pids_and_tids_count: ignored(ALWAYS_ON, 'false', 'true'),
  cgroups_destroy_timeout: ignored('the agent retries until a cgroup is removed', '1mins'),
  cgroups_hierarchy: ignored('the agent finds the cgroup v2 mount', '/sys/fs/cgroup'),
  cgroups_limit_swap: unsupported('swap limits are not supported', 'false'),
  cgroups_net_cls_primary_handle: unsupported(NET_CLS),
  cgroups_net_cls_secondary_handles: unsupported(NET_CLS),
  container_logger: unsupported(
    'task logs are always rotated in the sandbox: --max-log-size, --max-log-files',
    'org_apache_mesos_SandboxContainerLogger',
  ),
  credential: ignored(AUTHENTICATION),
  default_container_dns: unsupported('containers use the name servers of their network or of the machine'),
  default_container_info: unsupported('each task must describe its own container'),
  disk_profile_adaptor: unsupported(PROVIDERS),
  docker: differs('the agent runs no Docker command or wrapper; it uses --docker-socket', 'docker', '/usr/bin/docker'),
  docker_ignore_runtime: unsupported(
    "an image's command and environment apply unless the task overrides them",
    'false',
  ),
  docker_kill_orphans: ignored('an agent removes only its own containers', 'true'),
  docker_mesos_image: differs('executors are not moved into containers of their own; run the agent on the host'),
  docker_remove_delay: ignored('containers are removed when their task terminates', '6hrs'),
  docker_volume_checkpoint_dir: ignored(
    'Docker volume state is stored in the work directory',
    '/var/run/mesos/isolators/docker/volume',
  ),
  docker_volume_chown: differs("only an empty root-owned volume is chowned to the task's user", 'false'),
  domain_socket_location: ignored(EXECUTOR_TCP, '/var/run/mesos/agent.sock'),
  executor_reregistration_retry_interval: ignored('the agent reconnects to executors automatically'),
  gc_non_executor_container_sandboxes: ignored(ALWAYS_ON, 'false', 'true'),
  hadoop_home: differs('hdfs and s3 URIs fail unless --fetcher-commands names a command for their scheme'),
  http_command_executor: ignored('command tasks need no executor', 'false'),
  http_executor_domain_sockets: unsupported(EXECUTOR_TCP, 'false'),
  http_heartbeat_interval: ignored('the heartbeat interval is always 30 seconds', '30secs'),
  image_providers: differs('every agent runs Docker and OCI images, and no appc images', 'DOCKER', 'docker'),
  image_provisioner_backend: ignored('the agent chooses the backend', 'overlay', 'copy', 'aufs', 'bind'),
  ip6: differs(IPV6),
  ip6_discovery_command: differs(IPV6),
  launcher: ignored('there is only one launcher', 'linux', 'posix'),
  launcher_dir: ignored(
    'mesoctl does not use the Mesos helper binaries',
    '/usr/libexec/mesos',
    '/usr/local/libexec/mesos',
  ),
  max_completed_executors_per_framework: ignored('the number of completed executors has a fixed limit', '150'),
  network_cni_metrics: ignored(ALWAYS_ON, 'true'),
  network_cni_root_dir_persist: ignored(ALWAYS_ON, 'false', 'true'),
  perf_duration: ignored(PERF, '10secs'),
  perf_events: unsupported(PERF),
  perf_interval: ignored(PERF, '1mins'),
  resource_monitoring_interval: ignored('resource usage is measured on request', '1secs'),
  resource_provider_config_dir: unsupported(PROVIDERS),
  runtime_dir: ignored('the agent chooses its runtime directory', '/var/run/mesos'),
  sandbox_directory: unsupported('the sandbox is always at /mnt/mesos/sandbox', '/mnt/mesos/sandbox'),
  secret_resolver: unsupported('secrets must be given by value'),
  slave_subsystems: unsupported(SUBSYSTEMS),
  strict: ignored('a damaged work directory is always reported', 'true'),
  systemd_enable_support: ignored(SYSTEMD, 'true'),
  systemd_runtime_directory: ignored(SYSTEMD, '/run/systemd/system'),
  volume_gid_range: unsupported("an empty root-owned volume is chowned to the task's user, not to a group"),
  xfs_quota_headroom: ignored('with --xfs-kill-containers, a task that reaches its quota is killed at once', '10MB'),
  zk_session_timeout: ignored('agents do not use ZooKeeper', '10secs'),

  // Bandwidth limits.
  ...rows(unsupported(FIXED_RATES), [
    ...['egress_burst', 'egress_ceil_limit', 'egress_rate_per_cpu'],
    ...['ingress_burst', 'ingress_ceil_limit', 'ingress_rate_per_cpu'],
    ...['maximum_egress_rate_limit', 'maximum_ingress_rate_limit'],
    ...['minimum_egress_rate_limit', 'minimum_ingress_rate_limit'],
  ]),
  // These flags only tune the port mapping isolator, which --isolation rejects.
  egress_flow_classifier_parent: ignored(PORT_MAPPING, 'root'),
  ephemeral_ports_per_container: ignored(PORT_MAPPING, '1024'),
  ...rows(ignored(PORT_MAPPING), [
    ...['eth0_name', 'lo_name', 'network_link_speed'],
    ...['network_rate_statistics_interval', 'network_rate_statistics_window'],
  ]),
  ...rows(ignored(PORT_MAPPING, 'false', 'true'), [
    ...['egress_unique_flow_per_container', 'ingress_isolate_existing_containers'],
    ...['network_enable_rate_statistics', 'network_enable_snmp_statistics'],
    ...['network_enable_socket_statistics_details', 'network_enable_socket_statistics_summary'],
  ]),
};

function rows(flag: UnimplementedMesosFlag, names: readonly string[]): UnimplementedMesosFlagTable {
  return Object.fromEntries(names.map((name) => [name, flag]));
}

/** Looks up an unimplemented Mesos flag. `name` may use dashes or underscores. */
export function findUnimplementedMesosFlag(
  table: UnimplementedMesosFlagTable,
  name: string,
): UnimplementedMesosFlag | undefined {
  const key = name.replaceAll('-', '_');
  return Object.hasOwn(table, key) ? table[key] : undefined;
}

/** Returns whether the flag is boolean, meaning that it needs no value and has a `--no-` form. */
export function isBooleanFlag({ defaults }: UnimplementedMesosFlag): boolean {
  return defaults.includes('true') || defaults.includes('false');
}

/** An empty value is also a default. Durations and booleans are compared by their meaning. */
export function isMesosDefaultValue(flag: UnimplementedMesosFlag, text: string): boolean {
  const value = isBooleanFlag(flag) ? text.replace(/^0$/, 'false').replace(/^1$/, 'true') : text;
  const duration = parseDuration(value);
  return (
    value === '' ||
    flag.defaults.some(
      (defaults) => defaults === value || (!isRejection(duration) && parseDuration(defaults) === duration),
    )
  );
}
