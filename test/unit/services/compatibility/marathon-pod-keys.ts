/** Every key of `Pod` in Marathon's RAML, and our extensions. */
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
  secretSourceKeys,
  supported,
  UNREACHABLE,
  UPGRADE,
  VERSION,
} from './marathon-keys.js';
import type { Json, KeyRow } from './rows.js';

export const podOf = (container: Json, others: Json = {}): Json => ({
  id: '/web',
  containers: [{ name: 'main', resources: {}, exec: { command: { shell: 'serve' } }, ...container }],
  ...others,
});

const POD = podOf({ linuxInfo: EMPTY_LINUX_INFO });
const endpoints = [{ name: 'http' }, { name: 'admin' }];
const SCALED = podOf({ endpoints }, { instances: 2, scheduling: { unreachableStrategy: UNREACHABLE } });
const mounts = (...names: string[]) => ({ volumeMounts: names.map((name, i) => ({ name, mountPath: `/m${i}` })) });
const VOLUMES = podOf(mounts('a', 'a', 'b'), { volumes: [{ name: 'a' }, { name: 'b' }] });
const inNetworks = (...names: string[]) =>
  podOf({ endpoints: [{ name: 'http', containerPort: 80 }] }, { networks: names.map((name) => ({ name })) });
const NO_SCOPE = 'These keys are mesoctl extensions, and pods do not support them.';
const NO_IPC = 'The containers of a pod do not share an IPC namespace';

function checkRows(key: string, times: Json, scheme: unknown): KeyRow[] {
  const rows = (check: Json, values: Json) => keys(podOf({ endpoints, [key]: check }), `containers[].${key}.`, values);
  return [
    ...rows(
      { http: { endpoint: 'http' } },
      { ...times, 'http.endpoint': 'admin', 'http.path': '/up', 'http.scheme': scheme },
    ),
    ...rows({ tcp: { endpoint: 'http' } }, { 'tcp.endpoint': 'admin' }),
    ...rows({ exec: { command: { shell: 'true' } } }, { 'exec.command.shell': 'false' }),
    ...rows({ exec: { command: { argv: ['true'] } } }, { 'exec.command.argv': ['false'] }),
  ];
}

export const POD_KEYS: readonly KeyRow[] = [
  ...keys(POD, '', {
    id: '/other',
    labels: LABELS,
    user: 'www',
    legacySharedCgroups: true,
    environment: { MODE: 'live' },
    'environment.*.secret': SECRET,
    role: ROLE,
    linuxInfo: refused({ ipcInfo: { mode: 'PRIVATE' } }, `${NO_IPC}. Set \`linuxInfo\` on each container instead.`),
    version: readOnly(VERSION),
    'scaling.instances': 2,
    'scaling.kind': readOnly('fixed', 'The value is always `fixed`.'),
  }),
  ...keys(POD, 'executorResources.', { cpus: 0.05, mem: 64, disk: 20 }),
  ...networkKeys(POD),
  ...secretSourceKeys(POD, 'environment'),
  ...fileKeys((fields) => podOf({}, fields)),
  ...fileKeys(podOf, 'containers[].'),
  ...keys(VOLUMES, 'volumes[].', {
    name: supported('c', undefined, podOf(mounts('c', 'c', 'b'))),
    host: '/srv',
    secret: SECRET,
  }),
  ...keys(
    podOf(mounts('a'), { volumes: [{ name: 'a', persistent: MOUNT_DISK }] }),
    'volumes[].persistent.',
    PERSISTENT,
  ),
  ...keys(POD, 'scheduling.backoff.', { backoff: 4, backoffFactor: 3, maxLaunchDelay: 0 }, 'failures'),
  ...keys(SCALED, 'scheduling.upgrade.', UPGRADE, 'update'),
  ...keys(SCALED, 'scheduling.', { ...INSTANCE_POLICIES, unreachableStrategy: 'disabled' }, 'instances'),
  ...keys(
    podOf(
      {},
      {
        role: 'shop',
        scheduling: { placement: { constraints: [{ fieldName: 'hostname', operator: 'LIKE', value: 'a.*' }] } },
      },
    ),
    'scheduling.placement.',
    {
      acceptedResourceRoles: ['shop'],
      'constraints[].fieldName': 'rack',
      'constraints[].operator': 'UNLIKE',
      'constraints[].value': different('b.*', 'Patterns use the same syntax as in the constraints of apps.'),
    },
  ),
  ...keys(POD, 'containers[].', {
    name: 'other',
    user: 'www',
    labels: LABELS,
    tty: true,
    environment: { MODE: 'live' },
    'environment.*.secret': SECRET,
    'lifecycle.killGracePeriodSeconds': 7,
    'exec.command.shell': 'other',
  }),
  ...keys(podOf({ image: { id: 'web' }, exec: { command: { argv: ['serve'] } } }), 'containers[].', {
    'exec.command.argv': ['other'],
    'exec.overrideEntrypoint': true,
    'image.id': 'other',
    'image.forcePull': true,
    'image.kind': readOnly('DOCKER', 'The value is always `DOCKER`.'),
    'image.labels': ignored(LABELS, 'Marathon 1.11 also ignores image labels.'),
    'image.pullConfig.secret': SECRET,
  }),
  ...keys(POD, 'containers[].resources.', { cpus: CPUS, mem: 64, disk: 10, gpus: 1 }),
  ...keys(podOf({ resourceLimits: {} }), 'containers[].resourceLimits.', LIMITS),
  ...keys(inNetworks('front', 'back'), 'containers[].endpoints[].', { networkNames: ['back'] }),
  ...keys(inNetworks('front'), 'containers[].endpoints[].', {
    name: 'web',
    hostPort: 0,
    containerPort: supported(81, 'In a pod without `networks`, the container port is dropped with a warning.'),
    protocol: different(
      ['http'],
      'mesoctl accepts any protocol name and publishes it with the task. The default is `tcp`. Port mappings and DNS treat every protocol except `udp` as TCP.',
    ),
    labels: PORT_LABELS,
  }),
  ...keys(VOLUMES, 'containers[].volumeMounts[].', { name: 'b', mountPath: '/data', readOnly: true }),
  ...keys(podOf({ artifacts: [{ uri: '/a.tgz' }] }), 'containers[].artifacts[].', ARTIFACT),
  ...checkRows('healthCheck', HEALTH_TIMES, 'HTTPS'),
  ...checkRows('check', CHECK_TIMES, ignored('HTTPS', PLAIN_HTTP)),
  ...keys(POD, 'containers[].linuxInfo.seccomp.', SECCOMP),
  ...keys(POD, 'containers[].linuxInfo.ipcInfo.', {
    shmSize: 16,
    mode: different('PRIVATE', `${NO_IPC}, so \`SHARE_PARENT\` is refused.`),
  }),
  ...keys(podOf({ endpoints }), '', { allAgents: ALL_AGENTS }, 'instances'),
  ...keys(SCALED, '', { instances: extension(3), dependencies: extension(['/data/db']) }, 'instances'),
  ...autoscaleKeys(POD),
  ...rolloutKeys(SCALED),
  ...keys(POD, '', { priority: extension(80) }, 'labels'),
  ...keys(POD, '', { restart: extension('never') }, 'failures'),
  ...routeKeys(SCALED),
  ...keys(POD, '', { scope: refused('shop', NO_SCOPE), aliases: refused(['www'], NO_SCOPE) }),
];
