/** Every key of `App` in Marathon's RAML, and our extensions. */

import { KEEP_PERIODS } from '../../../../src/wire/backup-task.js';
import {
  ALL_AGENTS,
  ARTIFACT,
  autoscaleKeys,
  CHECK_TIMES,
  CPUS,
  different,
  EMPTY_LINUX_INFO,
  extension,
  fileKeys,
  HEALTH_TIMES,
  INSTANCE_POLICIES,
  ignored,
  keys,
  LABELS,
  LIMITS,
  MOUNT_DISK,
  networkKeys,
  PERSISTENT,
  PLAIN_HTTP,
  PORT_LABELS,
  ROLE,
  readOnly,
  refused,
  rolloutKeys,
  routeKeys,
  SECCOMP,
  SECRET,
  SECRETS,
  SHARED_VOLUMES,
  secretSourceKeys,
  supported,
  UNREACHABLE,
  UPGRADE,
  VERSION,
} from './marathon-keys.js';
import type { Json, KeyRow } from './rows.js';

const APP = { id: '/web', cmd: 'serve' };
const SCALED = { ...APP, instances: 2, unreachableStrategy: UNREACHABLE };
const PORTS = { ...APP, portDefinitions: [{ name: 'http-api', port: 31_001 }, { name: 'admin' }] };
const DOCKER = { ...APP, container: { docker: { image: 'web', parameters: [{ key: 'label', value: 'a=b' }] } } };
const MESOS = { ...APP, container: { type: 'MESOS', linuxInfo: EMPTY_LINUX_INFO } };
const OWN_ADDRESS = { ...APP, ipAddress: { networkName: 'front', discovery: { ports: [{ name: 'http' }] } } };
const withVolume = (volume: Json) => ({
  ...APP,
  container: { type: 'MESOS', volumes: [{ containerPath: 'data', ...volume }] },
});
const BOTH_PROVIDERS = {
  'dvdi/driver': 'ebs',
  pluginName: 'disks',
  capability: { accessMode: 'SINGLE_NODE_WRITER', accessType: 'mount' },
};
const BACKED_UP = {
  ...withVolume({ persistent: { size: 10 } }),
  backup: { secret: 'restic', cron: '0 3 * * *', keep: { last: 1 } },
};
const AS_IN_MARATHON = 'Marathon 1.11 also ignores this setting.';

function mappingKeys(prefix: string, container: Json): KeyRow[] {
  const base = { ...APP, networks: [{ name: 'front' }], container };
  return [
    ...keys(base, prefix, { containerPort: 81, hostPort: 0, protocol: 'udp', name: 'http' }),
    ...keys({ ...base, networks: [{ name: 'front' }, { name: 'back' }] }, prefix, { networkNames: ['back'] }),
    ...keys(base, prefix, { servicePort: 9000 }, 'service ports'),
    ...keys(base, prefix, { labels: PORT_LABELS }),
  ];
}

export const APP_KEYS: readonly KeyRow[] = [
  ...keys({ id: '/web', args: ['serve'] }, '', { args: ['serve', '-v'] }),
  ...keys(APP, '', {
    cmd: 'other',
    instances: 2,
    mem: 64,
    disk: 10,
    gpus: 1,
    tty: true,
    taskKillGracePeriodSeconds: 7,
    id: different(
      '/other',
      'An ID can have at most 200 characters. If two apps get the same [DNS name](docs/operate/dns.md), only the first app is published in DNS.',
    ),
    cpus: CPUS,
    user: different(
      'www',
      'If `user` is empty, the task runs as the default user, and responses omit the key. If the image [runs the way Docker would run it](docs/reference/containers.md), the key names a user defined in the image.',
    ),
    role: ROLE,
    acceptedResourceRoles: different(
      ['shop'],
      "If the app does not set `role`, mesoctl takes the app's role from this list.",
    ),
    executor: supported(
      '/bin/executor',
      'Responses show the value `//cmd` as an empty string. The two values have the same meaning.',
    ),
    executorResources: ignored({ cpus: 1 }, 'A custom executor shares the resources of its task.'),
    labels: supported(
      LABELS,
      'mesoctl passes on labels that are meant for other programs, such as `HAPROXY_*` and `DCOS_*`, but does not act on them.',
    ),
    constraints: different(
      [['hostname', 'LIKE', '(?!a).*']],
      'Patterns use the RE2 syntax. mesoctl also accepts lookbehind, lookahead at the start of a pattern, the form `((?!X).)*`, and classes such as `\\p{Alpha}`.',
    ),
    env: supported(
      { MODE: 'live' },
      'mesoctl warns if a value or a command contains a DC/OS host name (`*.thisdcos.directory`). There is no warning for the name of a virtual IP that the app can resolve.',
    ),
    'env.*.secret': SECRET,
    uris: supported(['/a.tgz'], 'An empty URI is dropped with a warning.'),
    storeUrls: ignored(['/a'], AS_IN_MARATHON),
    residency: ignored({ taskLostBehavior: 'RELAUNCH_AFTER_TIMEOUT' }, AS_IN_MARATHON),
  }),
  ...keys({ ...APP, resourceLimits: {} }, 'resourceLimits.', LIMITS),
  ...keys({ ...APP, fetch: [{ uri: '/a.tgz' }] }, 'fetch[].', ARTIFACT),
  ...keys(APP, '', { backoffSeconds: 4, backoffFactor: 3, maxLaunchDelaySeconds: 0 }, 'failures'),
  ...keys(APP, '', { allAgents: ALL_AGENTS }, 'instances'),
  ...keys(SCALED, '', { dependencies: ['/data/db'], ...INSTANCE_POLICIES }, 'instances'),
  ...keys(SCALED, 'upgradeStrategy.', UPGRADE, 'update'),
  ...networkKeys(APP),
  ...keys(APP, '', { ports: [0, 0] }),
  ...keys(PORTS, '', { requirePorts: true }),
  ...keys(PORTS, 'portDefinitions[].', {
    name: 'http',
    protocol: 'udp',
    port: different(
      9000,
      'If an update sets the port to 0, the app keeps its current service port. Marathon may pick a new service port in that case.',
    ),
    labels: PORT_LABELS,
  }),
  ...keys(OWN_ADDRESS, 'ipAddress.', {
    labels: LABELS,
    networkName: different(
      'back',
      'The network name `mesos-bridge` has no special meaning. To join the bridge network, use the mode `container/bridge`.',
    ),
    groups: ignored(['web'], AS_IN_MARATHON),
  }),
  ...keys(OWN_ADDRESS, 'ipAddress.discovery.ports[].', {
    number: 80,
    name: 'web',
    protocol: 'udp',
    labels: PORT_LABELS,
  }),
  ...keys({ ...APP, container: { docker: { image: 'web' } } }, '', {
    'container.type': different(
      'MESOS',
      'An agent without a Docker Engine runs containers of type `DOCKER` [in its own containerizer](docs/reference/containers.md).',
    ),
    imageSemantics: extension('mesos'),
    hostUser: extension('www'),
  }),
  ...keys(DOCKER, 'container.docker.', {
    image: 'other',
    forcePullImage: true,
    network: 'BRIDGE',
    privileged: supported(true, 'A privileged container needs an agent with a Docker Engine.'),
    'parameters[].key': different(
      'env',
      'Some parameters need a Docker Engine, and [a few are refused](docs/reference/containers.md).',
    ),
    'parameters[].value': 'a=c',
    'pullConfig.secret': different(
      's',
      'mesoctl also accepts this key with the container type `DOCKER`. Marathon refuses that combination.',
      SECRETS,
    ),
    credential: refused({ principal: 'me' }, 'Marathon also refuses this key.'),
  }),
  ...mappingKeys('container.docker.portMappings[].', {
    type: 'MESOS',
    docker: { image: 'web', portMappings: [{ containerPort: 80 }] },
  }),
  ...mappingKeys('container.portMappings[].', { type: 'MESOS', portMappings: [{ containerPort: 80 }] }),
  ...keys(MESOS, 'container.linuxInfo.seccomp.', SECCOMP),
  ...keys(MESOS, 'container.linuxInfo.ipcInfo.', { mode: 'PRIVATE', shmSize: 16 }),
  ...keys(withVolume({ hostPath: '/a' }), 'container.volumes[].', {
    containerPath: '/data',
    hostPath: '/b',
    mode: 'RO',
  }),
  ...keys({ ...withVolume({ secret: 'a' }), secrets: { a: { source: '/a' } } }, 'container.volumes[].', {
    secret: supported(
      's',
      'python3-marathon cannot parse an app that has a secret volume. Use `files` if you depend on that client.',
      SECRETS,
    ),
  }),
  ...secretSourceKeys(APP, 'env'),
  ...fileKeys((fields) => ({ ...APP, ...fields }), '', {
    hostUser: 'root',
    container: { type: 'DOCKER', docker: { image: 'web:1' } },
  }),
  ...keys(withVolume({ persistent: MOUNT_DISK }), 'container.volumes[].persistent.', PERSISTENT),
  ...keys(
    withVolume({ external: { name: 'v', provider: 'dvdi', options: { 'dvdi/driver': 'ebs' } } }),
    'container.volumes[].external.',
    {
      name: 'w',
      size: 2,
      options: different(
        { 'dvdi/driver': 'nfs' },
        'mesoctl also passes options without the prefix `dvdi/` to the volume driver.',
      ),
      shared: ignored(
        false,
        'The scheduler does not limit a `dvdi` volume to one app or instance. The volume driver must enforce any such limit.',
      ),
    },
  ),
  ...keys(
    withVolume({ external: { name: 'v', provider: 'dvdi', options: BOTH_PROVIDERS } }),
    'container.volumes[].external.',
    {
      provider: different(
        'csi',
        'A [CSI volume](docs/reference/csi.md#apps) needs a container of type `MESOS` and the access type `mount`. With a single writer, an update stops the old task first, and an unreachable task is not replaced.',
      ),
    },
  ),
  ...keys({ ...APP, healthChecks: [{ protocol: 'COMMAND', command: { value: 'true' } }] }, 'healthChecks[].', {
    'command.value': supported(
      'false',
      'As in Marathon, only the first `COMMAND` or `MESOS_*` check runs. mesoctl warns about any further checks of those types.',
    ),
  }),
  ...keys({ ...PORTS, ...DOCKER, healthChecks: [{ protocol: 'MESOS_HTTP' }] }, 'healthChecks[].', {
    protocol: 'MESOS_TCP',
    path: '/health',
    ipProtocol: 'IPv6',
    ...HEALTH_TIMES,
    portIndex: supported(1, 'Responses include this key even if it has the default value, 0.'),
    port: different(80, 'On a bridge network, the number means [a port of the container](docs/apps/health-checks.md).'),
    ignoreHttp1xx: ignored(true, AS_IN_MARATHON),
  }),
  ...keys({ ...PORTS, check: { http: {} } }, 'check.', {
    ...CHECK_TIMES,
    'http.port': 80,
    'http.portIndex': 1,
    'http.path': '/up',
    'http.scheme': ignored('HTTPS', PLAIN_HTTP),
  }),
  ...keys({ ...PORTS, check: { tcp: {} } }, 'check.tcp.', { port: 80, portIndex: 1 }),
  ...keys({ ...APP, check: { exec: { command: { shell: 'true' } } } }, 'check.exec.', {
    command: supported({ argv: ['true'] }, 'The command has either `shell` or `argv`.'),
  }),
  ...keys(
    { ...PORTS, readinessChecks: [{}] },
    'readinessChecks[].',
    {
      name: 'migrated',
      protocol: 'HTTPS',
      path: '/ready',
      portName: 'admin',
      intervalSeconds: 40,
      timeoutSeconds: 20,
      httpStatusCodesForReady: [204],
      preserveLastResponse: true,
    },
    'readiness',
  ),
  ...autoscaleKeys(APP),
  ...keys(
    BACKED_UP,
    'backup.',
    {
      secret: extension('other'),
      cron: extension('0 4 * * *'),
      timezone: extension('Europe/Berlin'),
      max_pause: extension('1m'),
      exclude: extension(['data']),
    },
    'backup',
  ),
  ...keys(
    BACKED_UP,
    'backup.keep.',
    Object.fromEntries(KEEP_PERIODS.map((period) => [period, extension(7)])),
    'backup',
  ),
  ...rolloutKeys(SCALED),
  ...keys(APP, '', { priority: extension(80) }, 'labels'),
  ...routeKeys(PORTS),
  ...keys(APP, '', { restart: extension('never') }, 'failures'),
  ...keys(APP, '', { sharedVolumes: SHARED_VOLUMES, scope: extension('shop') }),
  ...keys({ ...APP, scope: 'shop' }, '', { aliases: extension(['www']) }, 'scope'),
  ...keys(APP, '', {
    version: readOnly(
      VERSION,
      'To restore an earlier version of the app, send a PUT request that contains only `version`.',
    ),
    ...Object.fromEntries(
      [
        'versionInfo',
        'tasks',
        'tasksStaged',
        'tasksRunning',
        'tasksHealthy',
        'tasksUnhealthy',
        'taskStats',
        'tasksStats',
        'deployments',
        'lastTaskFailure',
        'readinessCheckResults',
      ].map((key) => [key, readOnly(1)]),
    ),
  }),
];
