/**
 * Builds the complete environment of a task or executor. Nothing is inherited from the agent. Later sources override
 * earlier ones: defaults, --executor-environment-variables, the image, the MESOS_* variables, the task's variables, and
 * finally the role, which a task must not forge. See docs/reference/protocol.md#task-environment.
 */
import { mergeDictionaries } from '../../../base/merged.js';
import { formatDuration } from '../../../base/text/duration.js';
import { splitAddress } from '../../../net/address.js';
import { SANDBOX_PATH_IN_CONTAINER } from '../../../runtime/containerizer.js';
import { usesDockerDaemon } from '../../../runtime/containerizer-names.js';
import { launchesWithDockerSemantics, parseDockerRunOptions } from '../../../runtime/docker-semantics/run-options.js';
import type { ImageRuntimeConfig } from '../../../runtime/provision/images.js';
import { isValidEnvVarName } from '../../../runtime/validation/effective-task.js';
import { usesHostNetwork } from '../../../runtime/validation/own-networks.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import type { AgentConfig } from '../../config/agent-config.js';
import { durationMs } from '../core/tasks/durations.js';
import { AGENT_PROCESS_NAME } from '../drivers/process-names.js';

export const DEFAULT_PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';
/** The margin that Mesos adds to a task's grace period for its executor. */
const EXECUTOR_MARGIN_MS = 2_000;

export interface TaskEnvironmentOptions {
  readonly config: Pick<
    AgentConfig,
    | 'executorEnvironmentVariables'
    | 'executorShutdownGracePeriodMs'
    | 'executorReregistrationTimeoutMs'
    | 'nativeJavaLibrary'
    | 'recoveryTimeoutMs'
  >;
  readonly agentId: string;
  /** The HOST:PORT of the agent's HTTP server. */
  readonly endpoint: string;
  readonly framework: mesos.FrameworkInfo;
  readonly task: mesos.TaskInfo;
  /** The custom executor being launched. Undefined for a task's own command. */
  readonly executor?: mesos.ExecutorInfo | undefined;
  /** Set for a task in a group. */
  readonly within?: object | undefined;
  readonly sandboxDir: string;
  /** The executor's authentication token, if any. */
  readonly token?: string | undefined;
  /** The agent's process name in MESOS_SLAVE_PID. Defaults to `slave(1)`. */
  readonly processName?: string | undefined;
  /** LIBPROCESS_IP for a container on the host network. If undefined, the variable is not set. */
  readonly machineIp?: string | undefined;
  /** The runtime configuration of the container's image, if any. */
  readonly image?: ImageRuntimeConfig | undefined;
}

export function taskEnvironment(options: TaskEnvironmentOptions): Record<string, string> {
  const { executor, framework, task, within } = options;
  return mergeDictionaries(
    common(options),
    within === undefined ? mesosVariables(options) : groupTaskVariables(options),
    commandEnvironment((executor ?? task).command),
    parseDockerRunOptions(options)?.environment,
    within && { MESOS_CONTAINER_IP: splitAddress(options.endpoint)?.host ?? '' },
    // An executor may have tasks of several roles.
    executor === undefined ? { MESOS_ALLOCATION_ROLE: allocationRole(framework, task) } : undefined,
  );
}

/**
 * Returns the defaults, overridden by the image's variables. Docker Engine tasks get no defaults, which would override
 * their image.
 */
function common(options: TaskEnvironmentOptions): Record<string, string> {
  const { config, executor, image, task } = options;
  const forAll = { ...forDrivers(options), ...config.executorEnvironmentVariables };
  if (usesDockerDaemon((executor ?? task).container)) return executor === undefined ? {} : { ...forAll };
  // With Docker semantics the containerizer takes HOME from the image's user.
  const home = launchesWithDockerSemantics(options) ? undefined : { HOME: sandboxInContainer(options) };
  return { PATH: DEFAULT_PATH, ...home, ...forAll, ...image?.environment };
}

/**
 * Returns the variables for v0 drivers. Without LIBPROCESS_IP, libprocess resolves the hostname, which is correct only
 * in a container network. Host library paths do not exist in an image.
 */
function forDrivers({ config, executor, image, machineIp, task }: TaskEnvironmentOptions): Record<string, string> {
  const { container } = executor ?? task;
  const library = image === undefined && !usesDockerDaemon(container) ? config.nativeJavaLibrary : undefined;
  return {
    ...(machineIp === undefined ? {} : { LIBPROCESS_IP: usesHostNetwork(container) ? machineIp : '0.0.0.0' }),
    ...(library === undefined ? {} : { MESOS_NATIVE_JAVA_LIBRARY: library, MESOS_NATIVE_LIBRARY: library }),
  };
}

/** Returns the sandbox path inside the container. */
function sandboxInContainer({ executor, image, sandboxDir, task }: TaskEnvironmentOptions): string {
  return image === undefined && !usesDockerDaemon((executor ?? task).container)
    ? sandboxDir
    : SANDBOX_PATH_IN_CONTAINER;
}

/** Returns the MESOS_* variables of a group task, which is not an executor and needs none for finding the agent. */
function groupTaskVariables(options: TaskEnvironmentOptions): Record<string, string> {
  return { MESOS_SANDBOX: sandboxInContainer(options), MESOS_TASK_ID: options.task.task_id.value };
}

function allocationRole(framework: mesos.FrameworkInfo, { resources }: mesos.TaskInfo): string {
  const role = resources?.find((resource) => resource.allocation_info?.role !== undefined)?.allocation_info?.role;
  return role ?? framework.roles?.[0] ?? framework.role ?? '*';
}

function mesosVariables(options: TaskEnvironmentOptions): Record<string, string> {
  const { agentId, config, endpoint, executor, framework, sandboxDir, task, token } = options;
  return {
    MESOS_SANDBOX: sandboxInContainer(options),
    MESOS_DIRECTORY: sandboxDir,
    MESOS_FRAMEWORK_ID: framework.id?.value ?? '',
    // A command task is its own executor.
    MESOS_EXECUTOR_ID: (executor?.executor_id ?? task.task_id).value,
    ...(executor === undefined ? { MESOS_TASK_ID: task.task_id.value } : {}),
    MESOS_SLAVE_ID: agentId,
    MESOS_SLAVE_PID: `${options.processName ?? AGENT_PROCESS_NAME}@${endpoint}`,
    MESOS_AGENT_ENDPOINT: endpoint,
    MESOS_CHECKPOINT: isCheckpointed(options) ? '1' : '0',
    MESOS_EXECUTOR_SHUTDOWN_GRACE_PERIOD: formatDuration(shutdownGraceMs(options)),
    MESOS_HTTP_COMMAND_EXECUTOR: '0',
    ...(token === undefined ? {} : { MESOS_EXECUTOR_AUTHENTICATION_TOKEN: token }),
    LIBPROCESS_PORT: '0',
    ...(isCheckpointed(options) ? recoveryVariables(config) : {}),
  };
}

/**
 * Returns the value of MESOS_CHECKPOINT. It is always true for an executor, so that the executor waits for a restarted
 * agent. The agent then decides whether the executor may continue (`destroyIfUnrecoverable`).
 */
function isCheckpointed({ executor, framework }: TaskEnvironmentOptions): boolean {
  return executor !== undefined || framework.checkpoint === true;
}

function shutdownGraceMs({ config, executor, task }: TaskEnvironmentOptions): number {
  const flagMs = config.executorShutdownGracePeriodMs;
  if (executor !== undefined) return durationMs(executor.shutdown_grace_period) ?? flagMs;
  const ownGraceMs = durationMs(task.kill_policy?.grace_period);
  return ownGraceMs === undefined ? flagMs : ownGraceMs + EXECUTOR_MARGIN_MS;
}

function recoveryVariables(config: TaskEnvironmentOptions['config']): Record<string, string> {
  return {
    MESOS_RECOVERY_TIMEOUT: formatDuration(config.recoveryTimeoutMs),
    MESOS_SUBSCRIPTION_BACKOFF_MAX: formatDuration(config.executorReregistrationTimeoutMs),
  };
}

/**
 * Returns a command's environment variables. As in Mesos, each is parsed as the C string `NAME=VALUE`: the name ends at
 * the first "=", and the value at the first NUL. A secret whose value was lost is left unset instead of empty.
 */
export function commandEnvironment(command: mesos.CommandInfo | undefined): Record<string, string> {
  const environment: Record<string, string> = Object.create(null);
  for (const { name, secret, value } of command?.environment?.variables ?? []) {
    if (!isValidEnvVarName(name) || (secret !== undefined && secret.value === undefined)) continue;
    const text = upToNul(value ?? textOf(secret));
    const equals = name.indexOf('=');
    if (equals < 0) environment[name] = text;
    else environment[name.slice(0, equals)] = `${name.slice(equals + 1)}=${text}`;
  }
  return environment;
}

function upToNul(text: string): string {
  const end = text.indexOf('\0');
  return end < 0 ? text : text.slice(0, end);
}

function textOf(secret: mesos.Secret | undefined): string {
  return Buffer.from(secret?.value?.data ?? []).toString();
}
