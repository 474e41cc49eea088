/**
 * Marathon 1.10.26 (mesosphere/marathon), on libmesos 1.5 or newer with explicit acknowledgements.
 *
 * Sources in src/main/scala/mesosphere: marathon/{MarathonSchedulerDriver,MarathonScheduler,MarathonSchedulerActor},
 * marathon/core/heartbeat/MesosHeartbeatMonitor, marathon/core/launchqueue/impl/ReviveOffersActor,
 * marathon/core/launcher/{InstanceOp,impl/TaskLabels}, marathon/core/health/HealthCheck,
 * marathon/core/matcher/base/util/OfferOperationFactory, marathon/api/serialization/ContainerSerializer,
 * mesos/{LibMesos,TaskBuilder,TaskGroupBuilder}.
 */
import type * as mesos from '../../../src/wire/gen/mesos.js';
import type * as scheduler from '../../../src/wire/gen/scheduler.js';
import { environment, firstPort, labels, portResource, scalars } from './builders.js';

/**
 * `--mesos_role` and `--mesos_authentication_principal`, which Marathon needs to create volumes. mesoctl's own apps
 * with volumes use the same role.
 */
export const ROLE = 'marathon';
const PRINCIPAL = 'marathon';
const UUID = '5e1c7a52-0b1c-11eb-8f3a-0242ac110002';

export const INFO: mesos.FrameworkInfo = {
  name: 'marathon',
  user: 'root',
  hostname: 'scheduler-1',
  webui_url: 'http://scheduler-1:8080',
  failover_timeout: 7 * 24 * 3600,
  checkpoint: true,
  principal: PRINCIPAL,
  roles: [ROLE],
  capabilities: [{ type: 'PARTITION_AWARE' }, { type: 'REGION_AWARE' }, { type: 'MULTI_ROLE' }],
};

/** Returns true if Marathon supports this Mesos version. Marathon exits on any other. */
export function supportsVersion(version = ''): boolean {
  const [, major = 0, minor = 0] = (/^(\d+)\.(\d+)\.\d+/.exec(version) ?? []).map(Number);
  return major > 1 || (major === 1 && minor >= 5);
}

/** Builds the call with which Marathon revives or suppresses offers. Marathon never sends SUPPRESS. */
export function wantOffers(id: mesos.FrameworkID, isWanted: boolean): scheduler.Call {
  const update_framework = { framework_info: { ...INFO, id }, suppressed_roles: isWanted ? [] : [ROLE] };
  return { type: 'UPDATE_FRAMEWORK', update_framework };
}

/**
 * The fake task that Marathon reconciles after 15 s of silence. After five missed responses, it considers the master
 * lost.
 */
export const HEARTBEAT_TASK = {
  task_id: { value: `fake-marathon-pacemaker-task-${UUID}` },
  agent_id: { value: `fake-marathon-pacemaker-agent-${UUID}` },
};

/** The fields by which Marathon distinguishes the heartbeat response from a task's status update. */
export const HEARTBEAT_RESPONSE = { ...HEARTBEAT_TASK, source: 'SOURCE_MASTER', reason: 'REASON_RECONCILIATION' };

export const instanceOf = (name: string, uuid = UUID): string => `${name}.instance-${uuid}`;

/** An app with one port, and a health check of the protocol MESOS_HTTP. */
export function app(offer: mesos.Offer, cmd: string): mesos.TaskInfo {
  const id = `${instanceOf('shop_web')}._app.1`;
  const port = firstPort(offer);
  const variables = { MESOS_TASK_ID: id, MARATHON_APP_ID: '/shop/web', HOST: offer.hostname, PORT: port, PORT0: port };
  return {
    name: 'web.shop',
    task_id: { value: id },
    agent_id: offer.agent_id,
    // Marathon omits the role that the resources were allocated to.
    resources: [...scalars({ cpus: 1, mem: 128 }, '*'), portResource(port, '*')],
    command: { value: cmd, environment: environment(variables) },
    labels: labels({ HAPROXY_GROUP: 'external' }),
    discovery: {
      name: 'web.shop',
      visibility: 'FRAMEWORK',
      ports: { ports: [{ number: port, name: 'default', protocol: 'tcp' }] },
    },
    kill_policy: { grace_period: { nanoseconds: 10e9 } },
    health_check: {
      type: 'HTTP',
      http: { scheme: 'http', port, path: '/', protocol: 'IPv4' },
      delay_seconds: 0,
      interval_seconds: 1,
      timeout_seconds: 20,
      grace_period_seconds: 300,
      consecutive_failures: 3,
    },
  };
}

/**
 * Builds the operations of one ACCEPT for an app with the persistent volume `data`. Marathon launches the task on a
 * later offer that contains all of these resources.
 */
export function reserve(
  frameworkId: mesos.FrameworkID,
  name = 'db',
  uuid = UUID,
  ports: readonly number[] = [],
): mesos.Offer_Operation[] {
  const marks = labels({ marathon_framework_id: frameworkId.value, marathon_task_id: instanceOf(name, uuid) });
  const reserved = (amounts: Readonly<Record<string, number>>, fixed: readonly number[] = []) =>
    [...scalars(amounts, ROLE), ...fixed.map((port) => portResource(port, ROLE))].map((one) => ({
      ...one,
      reservation: { principal: PRINCIPAL, labels: marks },
    }));
  const disk: mesos.Resource_DiskInfo = {
    persistence: { id: `${name}#data#${uuid}`, principal: PRINCIPAL },
    volume: { container_path: 'data', mode: 'RW' },
  };
  return [
    { type: 'RESERVE', reserve: { resources: reserved({ cpus: 1, mem: 128, disk: 10 }, ports) } },
    { type: 'CREATE', create: { volumes: reserved({ disk: 10 }).map((one) => ({ ...one, disk })) } },
  ];
}

/** Finds Marathon's reservations by their labels, in the format that predates reservation refinement. */
export function reservedIn({ framework_id, resources = [] }: mesos.Offer): mesos.Resource[] {
  const isOurs = ({ key, value }: mesos.Label) => key === 'marathon_framework_id' && value === framework_id.value;
  return resources.filter(({ reservation, role }) => role === ROLE && reservation?.labels?.labels?.some(isOurs));
}

export function residentApp(offer: mesos.Offer, incarnation: number, cmd: string): mesos.TaskInfo {
  return {
    name: 'db',
    task_id: { value: `${instanceOf('db')}._app.${incarnation}` },
    agent_id: offer.agent_id,
    resources: reservedIn(offer),
    command: { value: cmd },
    container: { type: 'MESOS', mesos: {} },
  };
}

export function unreserve(offer: mesos.Offer): mesos.Offer_Operation[] {
  const resources = reservedIn(offer);
  return [
    { type: 'DESTROY', destroy: { volumes: resources.filter(({ disk }) => disk !== undefined) } },
    { type: 'UNRESERVE', unreserve: { resources: resources.map((one) => ({ ...one, disk: undefined })) } },
  ];
}

export const memberId = (container: string): string => `${instanceOf('pod')}.${container}.1`;

/** Builds a pod with host networking and the ephemeral volume `shared`. `commands` maps container names to commands. */
export function pod(offer: mesos.Offer, commands: Readonly<Record<string, string>>): mesos.Offer_Operation {
  const executorId = `instance-pod.${UUID}`;
  const linux_info = { share_cgroups: false };
  const source: mesos.Volume_Source = {
    type: 'SANDBOX_PATH',
    sandbox_path: { type: 'PARENT', path: 'volumes/shared' },
  };
  const tasks = Object.entries(commands).map(
    ([name, value]): mesos.TaskInfo => ({
      name,
      task_id: { value: memberId(name) },
      agent_id: offer.agent_id,
      resources: scalars({ cpus: 0.1, mem: 32 }, '*'),
      command: {
        shell: true,
        value,
        environment: environment({ MESOS_TASK_ID: memberId(name), MESOS_EXECUTOR_ID: executorId }),
      },
      container: { type: 'MESOS', linux_info, volumes: [{ container_path: 'shared', mode: 'RW', source }] },
      discovery: { name: 'pod', visibility: 'FRAMEWORK', ports: {} },
    }),
  );
  const executor: mesos.ExecutorInfo = {
    type: 'DEFAULT',
    executor_id: { value: executorId },
    framework_id: offer.framework_id,
    resources: [...scalars({ cpus: 0.1, mem: 32, disk: 10 }, '*'), portResource(firstPort(offer), '*')],
    container: { type: 'MESOS', linux_info },
    labels: {},
  };
  return { type: 'LAUNCH_GROUP', launch_group: { executor, task_group: { tasks } } };
}

const MAPPING = { host_port: 31_000, container_port: 80, protocol: 'tcp' };

export const CONTAINERS: Readonly<Record<string, mesos.ContainerInfo>> = {
  'Docker, container/bridge': {
    type: 'DOCKER',
    docker: {
      image: 'nginx',
      network: 'BRIDGE',
      port_mappings: [MAPPING],
      privileged: false,
      force_pull_image: false,
      parameters: [{ key: 'label', value: `MESOS_TASK_ID=${instanceOf('shop_web')}._app.1` }],
    },
    volumes: [{ container_path: '/etc/nginx', host_path: '/srv/nginx', mode: 'RO' }],
  },
  'Docker, a named network': {
    type: 'DOCKER',
    docker: { image: 'nginx', network: 'USER', port_mappings: [MAPPING], privileged: false, force_pull_image: true },
    network_infos: [{ name: 'shop' }],
  },
  'an image, container/bridge with --mesos_bridge_name bridge': {
    type: 'MESOS',
    mesos: { image: { type: 'DOCKER', docker: { name: 'nginx' }, cached: true } },
    network_infos: [{ name: 'bridge', ip_addresses: [{}], labels: {}, port_mappings: [MAPPING] }],
  },
};
