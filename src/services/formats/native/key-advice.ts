/**
 * Builds error messages for unsupported keys in a native document. A message suggests the native equivalent of another
 * format's key, or explains why the document's kind does not support the key. Pure.
 */
import { likelyMeant, unknownKey } from '../../spec/schemas/schema.js';

/** Maps each native key to its space-separated equivalents in Marathon, Metronome, Compose and Kubernetes. */
const SPELLINGS: Readonly<Record<string, string>> = {
  name: 'id',
  image: 'container docker ucr',
  'image.pull_secret': 'pull_secret pullConfig',
  'image.pull': 'forcePullImage forcePull pull_policy',
  pull_secret: 'pullConfig',
  pull: 'forcePullImage forcePull',
  cmd: 'command exec',
  workdir: 'working_dir workingDir',
  groups: 'group_add',
  mem: 'memory',
  limits: 'resourceLimits',
  env: 'environment',
  volumes: 'volumeMounts',
  ports: 'portDefinitions portMappings endpoints expose',
  container: 'containerPort target port',
  host: 'hostPort hostPath published',
  size: 'persistent',
  driver: 'external',
  read_only: 'readOnly mode',
  health: 'healthChecks healthCheck healthcheck livenessProbe',
  http: 'path protocol',
  port: 'portIndex endpoint',
  failures: 'maxConsecutiveFailures retries',
  grace: 'taskKillGracePeriodSeconds gracePeriodSeconds lifecycle stop_grace_period start_period',
  fetch: 'uris artifacts',
  url: 'uri',
  path: 'destPath',
  network: 'networks network_mode ipAddress',
  host_user: 'hostUser',
  hosts: 'extra_hosts hostAliases',
  'dns.search': 'dns_search',
  'dns.options': 'dns_opt',
  where: 'constraints placement',
  instances: 'replicas count scaling allAgents autoscale autoscaling',
  rollout: 'upgradeStrategy',
  min_ready: 'minimumHealthCapacity',
  max_extra: 'maximumOverCapacity',
  min_healthy: 'minHealthySeconds',
  schedule: 'schedules cron',
  overlap: 'concurrencyPolicy',
  catch_up: 'startingDeadlineSeconds',
  after: 'dependencies parents depends_on',
  wait: 'maxLaunchDelay',
};

const NATIVE_KEYS = Object.entries(SPELLINGS).map(([key, others]) => ({ key, others: others.split(' ') }));

/** Error messages for refused keys. An entry can cover several keys, separated by spaces. */
export type Refusals = Readonly<Record<string, string>>;

/**
 * Returns the native key that was probably meant by `key`: an entry of `known`, or a nested path such as `image.pull`.
 */
export function nativeKeyMeant(key: string, known: readonly string[]): string | undefined {
  const spelled = NATIVE_KEYS.find((one) => one.others.includes(key) && known.includes(one.key.split('.')[0] ?? ''));
  return spelled?.key ?? likelyMeant(key, known);
}

export function adviseOnKey(key: string, known: readonly string[], refusals: Refusals = {}): string {
  const [, reason] = Object.entries(refusals).find(([keys]) => keys.split(' ').includes(key)) ?? [];
  return reason ?? unknownKey(key, nativeKeyMeant(key, known), known);
}

const OF_ALL_KINDS: Refusals = {
  secrets: 'secrets need no declaration: write {secret: NAME} in "env" or "files"',
  resources: 'resources are separate keys: write "cpus", "mem", "disk" and "gpus"',
  tmpfs: 'a tmpfs is a volume: write "volumes: {/tmp: {tmpfs: true}}"',
};

const OF_APPS_AND_PODS: Refusals = {
  ...OF_ALL_KINDS,
  'schedule after retries timeout requeue wait array max_failures nodes preemptible run':
    'only a job has this key, because apps and pods run until they are stopped: use "kind: job"',
  metronome: 'only a job has this key: use "marathon"',
};

export const APP_REFUSALS: Refusals = {
  ...OF_APPS_AND_PODS,
  'executor imageSemantics acceptedResourceRoles requirePorts check readinessChecks dependencies backoffSeconds backoffFactor maxLaunchDelaySeconds killSelection unreachableStrategy':
    'this setting has no native key: move it below "marathon"',
  containers: 'an app has one container, whose keys are at the top level: for several, use "kind: pod"',
};

export const POD_REFUSALS: Refusals = {
  ...OF_APPS_AND_PODS,
  'scheduling dependencies executorResources legacySharedCgroups':
    'this setting has no native key: move it below "marathon"',
  backup: 'only apps and projects have this key: make the pod a service of a project',
  'scope reaches aliases members leader': 'a pod cannot join a scope: deploy its containers as apps',
  'hosts dns sysctls image_check':
    'a pod does not support the options of "docker run": remove this key, or use "kind: app"',
  hostname: 'the host name of a pod cannot be set: remove this key, or use "kind: app"',
  host_user: 'the containers of a pod run as users of the host: set "user" in each container',
};

export const POD_CONTAINER_REFUSALS: Refusals = {
  ...OF_ALL_KINDS,
  name: 'a container takes its name from its key in "containers": remove this key',
  'workdir groups init stop_signal shm_size ulimits cap_add cap_drop read_only hosts dns sysctls image_check':
    'the containers of a pod do not support the options of "docker run": remove this key, or use "kind: app"',
};

export const JOB_REFUSALS: Refusals = {
  ...OF_ALL_KINDS,
  'description suspended': 'this setting has no native key: move it below "metronome"',
  'ports routes request_check aliases':
    'a job has no ports, so it cannot be reached: remove this key, or use "kind: app"',
  'health image_check': 'a job has no health check: limit its duration with "timeout"',
  backup: 'a job has no volumes of its own: set this key in the project whose volumes it mounts',
  tty: 'a job has no terminal: remove this key',
  'instances members leader': 'a job has no instances: use "array" or "nodes" for several tasks',
  rollout: 'a job has no rollout, because each run uses the current definition: remove this key',
  containers: 'a job has one container, whose keys are at the top level',
  run: 'a job has its keys at the top level: move them out of "run"',
  marathon: 'only apps and pods have this key: use "metronome"',
  restart: 'the task of a job is restarted only after a failure: use "retries"',
};

export const STANDALONE_REFUSALS: Refusals = {
  'needs irreversible services': 'only a project and its services have this key: use "kind: project"',
};

export const SERVICE_REFUSALS: Refusals = {
  name: 'a service takes its name from its key in "services": remove this key',
  role: 'all services have the role of their project: move this key to the top level',
  backup: 'a project backs up all of its volumes: move this key to the top level',
  depends_on: 'write "needs", as in needs: {db: ready}',
  irreversible: 'only a job can be irreversible: remove this key, or use "kind: job"',
};
