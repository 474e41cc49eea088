/** The keys of Marathon's apps, pods and groups, and the variables of their tasks, for docs/reference/marathon-compatibility.md. */
import { APP_KEYS } from './marathon-app-keys.js';
import { different, ignored, keys, supported, VERSION } from './marathon-keys.js';
import { POD_KEYS, podOf } from './marathon-pod-keys.js';
import type { Json, KeyRow, Row, Section } from './rows.js';

const APP = { id: 'web', cmd: 'serve' };

export const GROUP_KEYS: readonly KeyRow[] = [
  ...keys({ id: '/shop', apps: [APP] }, '', {
    id: '/other',
    apps: [],
    groups: [{ id: 'front', apps: [APP] }],
    dependencies: supported(
      ['../data'],
      "A relative ID is resolved from the group's own path. For example, `../data` refers to a sibling of the group.",
    ),
    enforceRole: supported(true, '`app deploy` ignores this key with a warning.'),
    pods: ignored(
      [podOf({})],
      'The API ignores the pods of a group, as Marathon does. `app deploy` and `app import` do read them.',
    ),
  }),
  ...keys({ id: '/data' }, '', {
    scaleBy: 2,
    version: different(
      VERSION,
      'A request that has only `version` restores that version. A request may combine the current version with other keys, so that a client can send a response back.',
    ),
  }),
];

const refusal = (name: string, example: Json, note: string) => ({ name, status: 'refused' as const, note, example });
const image = { image: 'web' };
const NEVER_STARTS = 'A task with this definition could never start.';

export const REFUSED_VALUES = [
  ...['(a)\\1', 'a++', 'a(?!b).'].map((pattern) =>
    refusal(
      `LIKE ${pattern}`,
      { ...APP, constraints: [['rack', 'LIKE', pattern]] },
      'These patterns need a backtracking regular expression engine. mesoctl does not use such an engine, because a single slow pattern could stall the scheduler.',
    ),
  ),
  refusal('MAX_PER -1', { ...APP, constraints: [['rack', 'MAX_PER', '-1']] }, NEVER_STARTS),
  refusal(
    'env with an empty name or a NUL byte',
    { ...APP, env: { '': '1' } },
    'A process cannot have such a variable.',
  ),
  refusal(
    'privileged with type MESOS',
    { ...APP, container: { type: 'MESOS', docker: { ...image, privileged: true } } },
    'A container of type `MESOS` would not get the requested privileges. Use the type `DOCKER` instead.',
  ),
  refusal(
    'linuxInfo with type DOCKER',
    { ...APP, container: { docker: image, linuxInfo: { seccomp: { unconfined: true } } } },
    'A Docker Engine would not apply these settings. Use `docker.parameters` instead.',
  ),
  refusal(
    'check with type DOCKER',
    { ...APP, container: { docker: image }, check: { tcp: {} } },
    'A container of type `DOCKER` supports `healthChecks`, but not `check`.',
  ),
  refusal(
    'a MESOS_* check of a port that the app lacks',
    { ...APP, healthChecks: [{ protocol: 'MESOS_TCP', portIndex: 3 }] },
    'The check could never pass.',
  ),
  refusal(
    'the same MESOS_* check twice',
    { ...APP, healthChecks: [{ protocol: 'MESOS_TCP' }, { protocol: 'MESOS_TCP' }] },
    'mesoctl does not merge identical health checks. Remove the duplicate.',
  ),
  refusal('more than 100,000 instances', { ...APP, instances: 100_001 }, 'See the [limits](docs/reference/limits.md).'),
  refusal('a pod container without exec or image', podOf({ exec: null }), NEVER_STARTS),
  refusal(
    'a pod check whose timeout is not below its interval',
    podOf({ check: { exec: { command: { shell: 'true' } }, intervalSeconds: 5 } }),
    'Marathon requires the timeout of a `healthCheck` to be shorter than its interval. mesoctl applies the same rule to `check`.',
  ),
  refusal(
    'a pod backoffFactor below 1',
    podOf({}, { scheduling: { backoff: { backoffFactor: 0.5 } } }),
    'With a factor below 1, the delay before a restart would shrink after each failure.',
  ),
];

const variables = (name: string, note: string, status: Row['status'] = 'supported'): Row => ({ name, status, note });

/** In a name, `*` stands for any suffix. */
export const VARIABLES: readonly Row[] = [
  variables(
    'HOST, MESOS_TASK_ID, MARATHON_APP_ID, MARATHON_APP_VERSION, MARATHON_APP_ENFORCE_GROUP_ROLE, MARATHON_APP_LABELS, MARATHON_APP_LABEL_*',
    'Apps and pods get these variables.',
  ),
  variables(
    'MARATHON_APP_RESOURCE_*, MARATHON_APP_DOCKER_IMAGE',
    'Apps get these variables. The variable for the image is set only for the container type `DOCKER`.',
  ),
  variables(
    'PORT0, PORT_*',
    "An app gets variables that hold each of its host ports. The variables are named after the port's index, number and name. If a port is not mapped to a host port, the variables hold the container port.",
  ),
  variables(
    'PORT, PORTS',
    'An app gets a list of its host ports, followed by the container ports that were chosen at launch. If an early version of mesoctl stored the app, the list [may contain more ports](docs/reference/earlier-releases.md).',
  ),
  variables(
    'MARATHON_CONTAINER_ID, MARATHON_CONTAINER_RESOURCE_*, ENDPOINT_*, EP_HOST_*, EP_CONTAINER_*, MESOS_CONTAINER_IP',
    'Pods get these variables. Pods also get `PORT_NAME`, which has the same value as `ENDPOINT_NAME`.',
  ),
  variables(
    'MESOS_SANDBOX, MESOS_EXECUTOR_ID, MESOS_ALLOCATION_ROLE, LIBPROCESS_IP',
    'Apps and pods get these variables.',
  ),
  variables(
    'MESOS_DIRECTORY, MESOS_FRAMEWORK_ID, MESOS_SLAVE_ID, MESOS_SLAVE_PID, MESOS_AGENT_ENDPOINT, MESOS_CHECKPOINT, MESOS_RECOVERY_TIMEOUT, MESOS_SUBSCRIPTION_BACKOFF_MAX, MESOS_EXECUTOR_SHUTDOWN_GRACE_PERIOD, MESOS_HTTP_COMMAND_EXECUTOR, LIBPROCESS_PORT',
    'Apps get these variables, which the command executor also sets in Mesos.',
  ),
  variables(
    'PATH, HOME',
    "The agent sets [defaults](docs/reference/protocol.md#task-environment). Nothing is inherited from the agent's own environment.",
    'different',
  ),
];

export const sections: readonly Section[] = [
  {
    title: 'Marathon apps',
    introduction: [
      'Enumeration values are case-insensitive. An unknown key, such as `maintainer`, is ignored with a warning. In a definition file, an unknown key that looks like a typo is an error.',
      'mesoctl also warns about a key that does not apply, such as `portMappings` on the host network.',
      "Validation errors have Marathon's format, but their messages and some of their field paths differ.",
    ].join('\n'),
    column: 'key',
    rows: APP_KEYS,
  },
  { title: 'Marathon pods', column: 'key', rows: POD_KEYS },
  { title: 'Marathon groups', column: 'key', rows: GROUP_KEYS },
  { title: 'Refused values of supported keys', column: 'value', rows: REFUSED_VALUES },
  { title: 'Task environment', column: 'variable', rows: VARIABLES },
];
