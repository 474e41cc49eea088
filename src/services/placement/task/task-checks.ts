/**
 * Builds the checks that the agent runs: a health check, which can kill the task, and a general check, which only
 * reports.
 */
import type * as mesos from '../../../wire/gen/mesos.js';
import type { AppCheck, HealthCheck, TaskTemplate } from '../../spec/app-spec.js';
import { isSchedulerCheck } from '../../spec/app-traits.js';
import { findCheckDelegatedToAgent } from './check-targets.js';
import type { TaskPort } from './task-ports.js';

/** The failure threshold for "never kill". An agent would read 0 as "kill at the first failure". */
const NEVER = 2 ** 32 - 1;

export function buildMesosHealthCheck(
  spec: TaskTemplate,
  ports: readonly TaskPort[],
  hasDelegatedCheck?: true,
): mesos.HealthCheck | undefined {
  const check =
    spec.healthChecks.find((one) => !isSchedulerCheck(one)) ?? delegatedAsAgentCheck(spec, ports, hasDelegatedCheck);
  if (check === undefined) return undefined;
  return {
    delay_seconds: check.delaySeconds,
    interval_seconds: check.intervalSeconds,
    timeout_seconds: check.timeoutSeconds,
    consecutive_failures: check.maxConsecutiveFailures || NEVER,
    grace_period_seconds: check.gracePeriodSeconds,
    ...probeOf(check, ports),
  };
}

/**
 * Converts the delegated health check, if any, to an agent check. It starts immediately, because `delaySeconds` does
 * not apply to scheduler protocols.
 */
function delegatedAsAgentCheck(
  spec: TaskTemplate,
  ports: readonly TaskPort[],
  hasDelegatedCheck?: true,
): HealthCheck | undefined {
  const hostPorts = ports.map(({ hostPort }) => hostPort ?? null);
  const check = findCheckDelegatedToAgent(spec, { hasDelegatedCheck, ports: hostPorts });
  return check && { ...check, protocol: `MESOS_${check.protocol}` as HealthCheck['protocol'], delaySeconds: 0 };
}

function probeOf(check: HealthCheck, ports: readonly TaskPort[]): Partial<mesos.HealthCheck> {
  const { command, ipProtocol, path, protocol } = check;
  if (protocol === 'COMMAND') return { type: 'COMMAND', command: { shell: true, value: command?.value ?? '' } };
  const target = { port: portOf(check, ports), ...(ipProtocol === 'IPv6' ? { protocol: ipProtocol } : {}) };
  if (protocol === 'MESOS_TCP') return { type: 'TCP', tcp: target };
  const scheme = protocol === 'MESOS_HTTPS' ? 'https' : 'http';
  return { type: 'HTTP', http: { ...target, scheme, path: absolutePath(path) } };
}

export function buildMesosCheckInfo({ check }: TaskTemplate, ports: readonly TaskPort[]): mesos.CheckInfo | undefined {
  if (check === undefined) return undefined;
  return {
    delay_seconds: check.delaySeconds,
    interval_seconds: check.intervalSeconds,
    timeout_seconds: check.timeoutSeconds,
    ...checkProbeOf(check, ports),
  };
}

function checkProbeOf({ exec, http, tcp }: AppCheck, ports: readonly TaskPort[]): Partial<mesos.CheckInfo> {
  if (http !== undefined) return { type: 'HTTP', http: { port: portOf(http, ports), path: absolutePath(http.path) } };
  if (tcp !== undefined) return { type: 'TCP', tcp: { port: portOf(tcp, ports) } };
  return { type: 'COMMAND', command: { command: buildCheckCommandInfo(exec?.command ?? {}) } };
}

/** Adds a leading slash if missing, because the master rejects paths without one. */
function absolutePath(path = ''): string {
  return path.startsWith('/') ? path : `/${path}`;
}

/** Builds a CommandInfo from `{shell}`, `{argv}` or the health check form `{value}`. */
export function buildCheckCommandInfo({ argv, shell, value }: Readonly<Record<string, unknown>>): mesos.CommandInfo {
  if (Array.isArray(argv)) return { shell: false, value: String(argv[0]), arguments: argv.map(String) };
  return { shell: true, value: String(shell ?? value ?? '') };
}

/** Returns the port that the program listens on, because the agent probes from inside the task's network. */
function portOf(
  { port, portIndex = 0 }: { readonly port?: number | undefined; readonly portIndex?: number | undefined },
  ports: readonly TaskPort[],
): number {
  return port ?? ports[portIndex]?.ownPort ?? 0;
}
