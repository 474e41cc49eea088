/**
 * Fake Apache Mesos clusters with typical frameworks: the `/flags`, `/state` and `/slaves` responses of versions 1.0 to
 * 1.11, and a loopback server that serves them.
 */

import { createServer, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { csiContainer } from './csi-messages.js';

export type Json = Record<string, unknown>;

export interface OldCluster {
  readonly flags: Json;
  readonly state: Json;
  readonly slaves: Json;
  readonly quota?: Json;
  readonly weights?: readonly Json[];
  /** The flags that every agent reports. */
  readonly agentFlags: Json;
}

const ID = '5a0d2c6e-5c1c-4a0c-9f6e-3f0d7d9a1b2c';
const LEADER = '10.0.0.1:5050';

const AMOUNTS = { cpus: 1, gpus: 0, mem: 256, disk: 0 };

export function agent(number: number, more: Json = {}): Json {
  return {
    id: `${ID}-S${number}`,
    hostname: `node-${number}`,
    port: 5051,
    attributes: {},
    pid: `slave(1)@10.0.1.${number}:5051`,
    registered_time: 1_500_000_000.5,
    resources: { cpus: 8, gpus: 0, mem: 30_000, disk: 100_000, ports: '[31000-32000]' },
    used_resources: AMOUNTS,
    offered_resources: { cpus: 0, gpus: 0, mem: 0, disk: 0 },
    reserved_resources: {},
    unreserved_resources: { cpus: 8, gpus: 0, mem: 30_000, disk: 100_000, ports: '[31000-32000]' },
    active: true,
    version: '1.9.0',
    capabilities: ['MULTI_ROLE', 'HIERARCHICAL_ROLE', 'RESERVATION_REFINEMENT'],
    reserved_resources_full: {},
    ...more,
  };
}

export function task(framework: number, number: number, more: Json = {}): Json {
  const id = `task.${framework}.${number}`;
  return {
    id,
    name: id,
    framework_id: `${ID}-000${framework}`,
    executor_id: '',
    slave_id: `${ID}-S${1 + (number % 3)}`,
    state: 'TASK_RUNNING',
    resources: { ...AMOUNTS, ports: '[31001-31001]' },
    role: '*',
    statuses: [{ state: 'TASK_RUNNING', timestamp: 1_500_000_100.25, container_status: { network_infos: [] } }],
    ...more,
  };
}

/** Builds a framework entry. A `pid` in `more` marks a framework that uses the v0 driver. */
export function framework(number: number, name: string, tasks: readonly Json[], more: Json = {}): Json {
  return {
    id: `${ID}-000${number}`,
    name,
    used_resources: AMOUNTS,
    offered_resources: { cpus: 0, gpus: 0, mem: 0, disk: 0 },
    capabilities: [],
    hostname: 'scheduler.lan',
    webui_url: '',
    active: true,
    connected: true,
    recovered: false,
    user: 'root',
    failover_timeout: 604_800,
    checkpoint: true,
    registered_time: 1_500_000_000.5,
    unregistered_time: 0,
    role: '*',
    tasks,
    unreachable_tasks: [],
    completed_tasks: tasks.map((one) => ({ ...one, state: 'TASK_FINISHED' })),
    offers: [{ id: `${ID}-O1`, framework_id: `${ID}-000${number}`, slave_id: `${ID}-S1`, resources: AMOUNTS }],
    executors: [],
    ...more,
  };
}

export const oldDriver = (number: number): Json => ({ pid: `scheduler-${number}b2d7c1e@10.0.0.9:4100${number}` });

/** The ContainerInfo that Marathon sends for a Docker app. */
export const DOCKER_CONTAINER: Json = {
  type: 'DOCKER',
  volumes: [{ container_path: '/data', host_path: '/srv/data', mode: 'RW' }],
  docker: {
    image: 'registry.lan/shop/web:1.9',
    network: 'BRIDGE',
    port_mappings: [{ host_port: 31_001, container_port: 80, protocol: 'tcp' }],
    privileged: false,
    parameters: [{ key: 'shm-size', value: '1g' }],
    force_pull_image: false,
  },
};

export const HTTP_CHECK: Json = {
  type: 'HTTP',
  http: { port: 80, path: '/health', scheme: 'http' },
  delay_seconds: 15,
  interval_seconds: 10,
  timeout_seconds: 20,
  consecutive_failures: 3,
  grace_period_seconds: 300,
};

/** The default `/flags` of a master since Mesos 1.0. */
export const MASTER_DEFAULTS: Json = {
  agent_ping_timeout: '15secs',
  agent_reregister_timeout: '10mins',
  allocation_interval: '1secs',
  allocator: 'hierarchical',
  allocator_agent_recovery_factor: '0.8',
  allocator_recovery_timeout: '10mins',
  authenticate_agents: 'false',
  authenticate_frameworks: 'false',
  authenticate_http_frameworks: 'false',
  authenticate_http_readonly: 'false',
  authenticate_http_readwrite: 'false',
  authentication_v0_timeout: '15secs',
  authenticators: 'crammd5',
  authorizers: 'local',
  filter_gpu_resources: 'true',
  framework_sorter: 'drf',
  help: 'false',
  hostname_lookup: 'true',
  http_authenticators: 'basic',
  initialize_driver_logging: 'true',
  log_auto_initialize: 'true',
  logbufsecs: '0',
  logging_level: 'INFO',
  max_agent_ping_timeouts: '5',
  max_completed_frameworks: '50',
  max_completed_tasks_per_framework: '1000',
  max_operator_event_stream_subscribers: '1000',
  max_unreachable_tasks_per_framework: '1000',
  memory_profiling: 'false',
  min_allocatable_resources: 'cpus:0.01|mem:32',
  offer_constraints_re2_max_mem: '4KB',
  offer_constraints_re2_max_program_size: '100',
  port: '5050',
  publish_per_framework_metrics: 'true',
  quiet: 'false',
  recovery_agent_removal_limit: '100%',
  registry: 'replicated_log',
  registry_fetch_timeout: '1mins',
  registry_gc_interval: '15mins',
  registry_max_agent_age: '2weeks',
  registry_max_agent_count: '102400',
  registry_store_timeout: '20secs',
  registry_strict: 'false',
  require_agent_domain: 'false',
  role_sorter: 'drf',
  root_submissions: 'true',
  version: 'false',
  webui_dir: '/usr/share/mesos/webui',
  work_dir: '/var/lib/mesos',
  zk_session_timeout: '10secs',
};

export const AGENT_DEFAULTS: Json = {
  appc_simple_discovery_uri_prefix: 'http://',
  appc_store_dir: '/tmp/mesos/store/appc',
  authenticate_http_executors: 'false',
  authenticate_http_readonly: 'false',
  authenticate_http_readwrite: 'false',
  authenticatee: 'crammd5',
  authentication_backoff_factor: '1secs',
  authentication_timeout_max: '1mins',
  authentication_timeout_min: '5secs',
  authorizer: 'local',
  cgroups_cpu_enable_pids_and_tids_count: 'false',
  cgroups_destroy_timeout: '1mins',
  cgroups_enable_cfs: 'false',
  cgroups_hierarchy: '/sys/fs/cgroup',
  cgroups_limit_swap: 'false',
  cgroups_root: 'mesos',
  check_agent_port_range_only: 'false',
  container_disk_watch_interval: '15secs',
  container_ports_watch_interval: '30secs',
  containerizers: 'mesos',
  default_role: '*',
  disallow_sharing_agent_ipc_namespace: 'false',
  disallow_sharing_agent_pid_namespace: 'false',
  disk_watch_interval: '1mins',
  docker: 'docker',
  docker_ignore_runtime: 'false',
  docker_kill_orphans: 'true',
  docker_registry: 'https://registry-1.docker.io',
  docker_remove_delay: '6hrs',
  docker_socket: '/var/run/docker.sock',
  docker_stop_timeout: '0ns',
  docker_store_dir: '/tmp/mesos/store/docker',
  docker_volume_checkpoint_dir: '/var/run/mesos/isolators/docker/volume',
  docker_volume_chown: 'false',
  enforce_container_disk_quota: 'false',
  enforce_container_ports: 'false',
  executor_registration_timeout: '1mins',
  executor_reregistration_timeout: '2secs',
  executor_shutdown_grace_period: '5secs',
  fetcher_cache_dir: '/tmp/mesos/fetch',
  fetcher_cache_size: '2GB',
  fetcher_stall_timeout: '1mins',
  frameworks_home: '',
  gc_delay: '1weeks',
  gc_disk_headroom: '0.1',
  gc_non_executor_container_sandboxes: 'false',
  hadoop_home: '',
  help: 'false',
  hostname_lookup: 'true',
  http_command_executor: 'false',
  http_executor_domain_sockets: 'false',
  http_heartbeat_interval: '30secs',
  image_provisioner_backend: 'overlay',
  initialize_driver_logging: 'true',
  isolation: 'cgroups/cpu,cgroups/mem',
  launcher: 'linux',
  launcher_dir: '/usr/libexec/mesos',
  logbufsecs: '0',
  logging_level: 'INFO',
  master: 'zk://zk1:2181,zk2:2181/mesos',
  max_completed_executors_per_framework: '150',
  memory_profiling: 'false',
  network_cni_metrics: 'true',
  network_cni_root_dir_persist: 'false',
  oversubscribed_resources_interval: '15secs',
  perf_duration: '10secs',
  perf_interval: '1mins',
  port: '5051',
  qos_correction_interval_min: '0ns',
  quiet: 'false',
  reconfiguration_policy: 'equal',
  recover: 'reconnect',
  recovery_timeout: '15mins',
  registration_backoff_factor: '1secs',
  revocable_cpu_low_priority: 'true',
  runtime_dir: '/var/run/mesos',
  sandbox_directory: '/mnt/mesos/sandbox',
  strict: 'true',
  switch_user: 'true',
  systemd_enable_support: 'true',
  systemd_runtime_directory: '/run/systemd/system',
  version: 'false',
  work_dir: '/var/lib/mesos',
  xfs_kill_containers: 'false',
  xfs_project_range: '[5000-10000]',
  zk_session_timeout: '10secs',
};

export function cluster(
  version: string,
  frameworks: readonly Json[],
  more: Partial<OldCluster> & { readonly agents?: readonly Json[] } = {},
): OldCluster {
  const agents = (more.agents ?? [agent(1), agent(2), agent(3)]).map((one) => ({ ...one, version }));
  const flags = { ...MASTER_DEFAULTS, ...more.flags };
  return {
    flags,
    state: {
      version,
      git_sha: '0000000000000000000000000000000000000000',
      build_time: 1_500_000_000,
      start_time: 1_500_000_000.5,
      id: ID,
      pid: `master@${LEADER}`,
      hostname: 'm1.lan',
      activated_slaves: agents.length,
      leader: `master@${LEADER}`,
      flags,
      slaves: agents,
      recovered_slaves: [],
      frameworks,
      completed_frameworks: [framework(9, 'gone', [task(9, 1)], oldDriver(9))],
      orphan_tasks: [],
      unregistered_frameworks: [],
      ...more.state,
    },
    slaves: { slaves: agents, recovered_slaves: [] },
    agentFlags: { ...AGENT_DEFAULTS, ...more.agentFlags },
    ...(more.quota === undefined ? {} : { quota: more.quota }),
    ...(more.weights === undefined ? {} : { weights: more.weights }),
  };
}

const ids = (count: number) => Array.from({ length: count }, (_, at) => at);

/** A Mesos 1.0 cluster from 2016 with Marathon and Chronos, a password in the ZooKeeper URL, and "slave" flag names. */
export function clusterOf10(): OldCluster {
  const web = ids(6).map((n) => task(1, n, { container: DOCKER_CONTAINER }));
  const jobs = ids(2).map((n) => task(2, n));
  const { agent_ping_timeout, agent_reregister_timeout, max_agent_ping_timeouts, ...flags } = MASTER_DEFAULTS;
  const old = cluster(
    '1.0.4',
    [framework(1, 'marathon', web, oldDriver(1)), framework(2, 'chronos-2.4.0', jobs, oldDriver(2))],
    { agentFlags: { containerizers: 'docker,mesos', executor_registration_timeout: '5mins' } },
  );
  return {
    ...old,
    flags: {
      ...flags,
      allocator: 'HierarchicalDRF',
      max_slave_ping_timeouts: '10',
      slave_ping_timeout: '15secs',
      slave_reregister_timeout: '10mins',
      quorum: '2',
      zk: 'zk://admin:hunter2@zk1:2181,zk2:2181/mesos',
    },
    state: { ...old.state, flags: undefined },
  };
}

/** A Mesos 1.4 cluster with Singularity, which uses the HTTP API and a custom executor. */
export function clusterOf14(): OldCluster {
  const executors = ids(2).map((n) => ({
    executor_id: `deploy-${n}`,
    name: 'singularity',
    framework_id: `${ID}-0001`,
    command: {
      shell: true,
      value: '/usr/local/bin/singularity-executor',
      argv: [],
      uris: [{ value: 'http://files.lan/executor.tgz', executable: false }],
    },
    resources: AMOUNTS,
    slave_id: `${ID}-S1`,
  }));
  const tasks = ids(4).map((n) => task(1, n, { executor_id: `deploy-${n % 2}` }));
  return cluster('1.4.3', [
    framework(1, 'Singularity', tasks, {
      executors,
      capabilities: ['MULTI_ROLE'],
      role: undefined,
      roles: ['web', 'jobs'],
    }),
  ]);
}

/**
 * A Mesos 1.9 cluster with an HTTP framework that uses command tasks, task groups, images, networks, volumes, GPUs and
 * reservations.
 */
export function clusterOf19(): OldCluster {
  const containers: readonly Json[] = [
    { type: 'MESOS', mesos: { image: { type: 'DOCKER', docker: { name: 'python:3.12-slim' }, cached: true } } },
    { type: 'MESOS', network_infos: [{ name: 'overlay', port_mappings: [{ host_port: 31_001, container_port: 80 }] }] },
    {
      type: 'MESOS',
      volumes: [
        { container_path: '/models', host_path: '/srv/models', mode: 'RO' },
        {
          container_path: 'db',
          mode: 'RW',
          source: { type: 'DOCKER_VOLUME', docker_volume: { driver: 'rexray', name: 'db' } },
        },
      ],
      rlimit_info: { rlimits: [{ type: 'RLMT_NOFILE', soft: 1000, hard: 1000 }] },
    },
  ];
  const tasks = [
    ...containers.map((container, n) => task(1, n, { container, health_check: HTTP_CHECK })),
    task(1, 7, { resources: { ...AMOUNTS, gpus: 1 } }),
    task(1, 8, { executor_id: 'pod' }),
  ];
  const executors = [
    { executor_id: 'pod', framework_id: `${ID}-0001`, type: 'DEFAULT', resources: AMOUNTS, slave_id: `${ID}-S1` },
  ];
  const volume = {
    name: 'disk',
    type: 'SCALAR',
    scalar: { value: 1000 },
    role: 'eng',
    reservation: { principal: 'ops' },
    reservations: [{ type: 'DYNAMIC', role: 'eng', principal: 'ops' }],
    disk: { persistence: { id: 'db', principal: 'ops' }, volume: { container_path: 'db', mode: 'RW' } },
  };
  return cluster(
    '1.9.0',
    [
      framework(1, 'pods', tasks, {
        executors,
        capabilities: ['MULTI_ROLE', 'GPU_RESOURCES'],
        role: undefined,
        roles: ['eng'],
      }),
    ],
    {
      agents: [
        agent(1, { reserved_resources_full: { eng: [volume] }, resources: { cpus: 8, gpus: 2, mem: 30_000 } }),
        agent(2),
        agent(3),
      ],
      flags: { cluster: 'lab', offer_timeout: '5mins' },
      quota: {
        infos: [
          {
            role: 'eng',
            guarantee: [
              { name: 'cpus', type: 'SCALAR', scalar: { value: 8 }, role: '*' },
              { name: 'mem', type: 'SCALAR', scalar: { value: 4096 }, role: '*' },
            ],
          },
        ],
      },
      weights: [
        { role: 'eng', weight: 2.5 },
        { role: 'ops', weight: 1 },
      ],
    },
  );
}

/** A DC/OS cluster on Mesos 1.11 with modules, authentication and custom isolators, running Aurora and Spark. */
export function clusterOf111(): OldCluster {
  const container = csiContainer({ volume_capability: { block: {}, access_mode: { mode: 'SINGLE_NODE_WRITER' } } });
  return cluster(
    '1.11.0',
    [
      framework(1, 'aurora', [task(1, 1, { executor_id: 'thermos-1' })], { ...oldDriver(1), principal: 'aurora' }),
      framework(2, 'spark', [], { ...oldDriver(2), connected: false, active: false }),
      framework(3, 'hdfs', [task(3, 1, { container, limits: { mem: 512 } })]),
    ],
    {
      flags: {
        acls: '{"permissive": false}',
        authenticate_frameworks: 'true',
        credentials: '/run/dcos/etc/mesos/master_credentials',
        modules: '{"libraries": [{"modules": [{"parameters": [{"key": "password", "value": "hunter2"}]}]}]}',
        zk: 'zk://127.0.0.1:2181/mesos',
        quorum: '1',
      },
      agentFlags: {
        containerizers: 'docker,mesos',
        docker_config: '{"auths": {"registry.lan": {"auth": "aHVudGVyMg=="}}}',
        executor_environment_variables: '{"DB_PASSWORD": "hunter2"}',
        isolation:
          'cgroups/cpu,cgroups/mem,cgroups/blkio,disk/du,network/cni,filesystem/linux,docker/runtime,volume/csi,com_mesosphere_MetricsIsolatorModule,posix/rlimits',
        modules: '{"libraries": []}',
        port: '5051',
      },
    },
  );
}

/**
 * Serves a fake master and its agents. Their addresses are rewritten to these servers, so that clients contact no other
 * host.
 */
export class OldMesos {
  /** The method and path of each request to the master. */
  readonly asked: string[] = [];
  readonly #servers: readonly Server[];

  private constructor(readonly cluster: OldCluster) {
    const { agentFlags, flags, ...documents } = cluster;
    this.#servers = [
      createServer((request, response) => {
        const path = request.url ?? '';
        this.asked.push(`${request.method} ${path}`);
        answer(response, this.#withAddresses({ ...documents, flags: { flags } }[path.slice(1) as 'flags']));
      }),
      createServer((_, response) => answer(response, { flags: agentFlags })),
    ];
  }

  /** `masterPort`: for tests that later start a real master on the same port. */
  static async start(cluster: OldCluster, masterPort = 0): Promise<OldMesos> {
    const old = new OldMesos(cluster);
    for (const [index, server] of old.#servers.entries())
      await new Promise<void>((resolve) => void server.listen(index === 0 ? masterPort : 0, '127.0.0.1', resolve));
    return old;
  }

  get master(): string {
    return this.#addresses[0] as string;
  }

  async close(): Promise<void> {
    for (const server of this.#servers) {
      server.closeAllConnections();
      await new Promise((resolve) => void server.close(resolve));
    }
  }

  get #addresses(): readonly string[] {
    return this.#servers.map((server) => `127.0.0.1:${(server.address() as AddressInfo).port}`);
  }

  #withAddresses(document: unknown): unknown {
    const [master, agents] = this.#addresses;
    const text = JSON.stringify(document)?.replaceAll(/slave\(1\)@[\d.:]+/g, `slave(1)@${agents}`);
    return text === undefined ? undefined : JSON.parse(text.replaceAll(/master@[\d.:]+/g, `master@${master}`));
  }
}

function answer(response: ServerResponse, document: unknown): void {
  response.writeHead(document === undefined ? 404 : 200, { 'Content-Type': 'application/json' });
  response.end(document === undefined ? '' : JSON.stringify(document));
}
