/**
 * Decides which port a health or readiness check probes, and whether the scheduler or the agent runs it. Pure.
 *
 * The scheduler runs HTTP, HTTPS and TCP checks. It cannot reach a port on an agent-local network that has no host port, so it delegates such a
 * check to the agent, which probes from inside the task's network. An agent runs one health check per task.
 * A busy scheduler also delegates the checks that it could reach. The task's placement records that choice.
 */

import { effectiveHealthChecks, type InstancePlacement } from '../../records/instances.js';
import type { HealthCheck, TaskTemplate } from '../../spec/app-spec.js';
import { isOnHostNetwork, isResidentApp, isSchedulerCheck } from '../../spec/app-traits.js';
import { hostPortRequirements } from '../host-ports.js';
import { isOnAgentLocalNetwork } from './task-addresses.js';

/** Host ports, in the order of the app's ports. Null for a mapping without a host port. */
type HostPorts = InstancePlacement['ports'];

export interface CheckTarget {
  readonly on: 'agent' | 'task';
  /** Port to probe. For a task target, 0 means that the port was picked at launch and is unknown to the scheduler. */
  readonly port: number;
}

/**
 * Resolves the target and port of a check. If `isAgentLocal` is set, the task has no routable address, so a port number
 * is translated to its mapped host port. In `container/bridge` mode, a number that matches one of the task's host ports
 * is used as is, because Marathon probes the agent in that mode.
 */
export function resolveCheckTarget(
  spec: TaskTemplate,
  hostPorts: HostPorts,
  { port, portIndex = 0 }: Pick<HealthCheck, 'port' | 'portIndex'>,
  isAgentLocal: boolean,
): CheckTarget {
  const mappings = spec.container?.portMappings ?? [];
  const viaHostPort = (index: number, containerPort: number): CheckTarget => {
    const hostPort = hostPorts[index] ?? undefined;
    return hostPort === undefined ? { on: 'task', port: containerPort } : { on: 'agent', port: hostPort };
  };
  if (port === undefined) return viaHostPort(portIndex, mappings[portIndex]?.containerPort ?? 0);
  if (isOnHostNetwork(spec)) return { on: 'agent', port };
  if (!isAgentLocal) {
    // Earlier releases probed the agent, so their apps may name a host port that leads to another port of the task.
    const taskPorts = mappings.map(({ containerPort }, i) => containerPort || hostPorts[i]);
    return { on: hostPorts.includes(port) && !taskPorts.includes(port) ? 'agent' : 'task', port };
  }
  const index = mappings.findIndex(
    ({ containerPort, protocol }, i) => containerPort === port && protocol !== 'udp' && hostPorts[i] !== null,
  );
  const isBridgeMode = spec.networks[0]?.mode === 'container/bridge';
  return hostPorts.includes(port) && (isBridgeMode || index === -1) ? { on: 'agent', port } : viaHostPort(index, port);
}

/**
 * Returns the ports on the host network that the scheduler picked and that a health check probes. No other process can be
 * meant to answer there. A resident instance keeps its ports, so its previous task may have left a listener on purpose.
 */
export function findDynamicCheckedPorts(spec: TaskTemplate, hostPorts: HostPorts): readonly number[] {
  if (spec.healthChecks.length === 0 || !isOnHostNetwork(spec) || isResidentApp(spec)) return [];
  const isChecked = (index: number) =>
    spec.healthChecks.some(
      ({ port, portIndex = 0, protocol }) => protocol !== 'COMMAND' && port === undefined && portIndex === index,
    );
  return hostPortRequirements(spec).flatMap((fixed, i) =>
    fixed === undefined && isChecked(i) ? (hostPorts[i] ?? []) : [],
  );
}

/** Returns the health check that a task delegates to its agent, if any. */
export function findCheckDelegatedToAgent(
  spec: TaskTemplate,
  { hasDelegatedCheck, ports }: Pick<InstancePlacement, 'hasDelegatedCheck' | 'ports'>,
): HealthCheck | undefined {
  return findUnreachableCheck(spec, ports) ?? (hasDelegatedCheck && findDelegableCheck(spec));
}

/**
 * Returns the health check that a busy scheduler can delegate to the agent, if any. Excludes apps that already have an
 * agent check, apps with a custom executor (it may not run checks), and apps with volumes (the agent would kill a task
 * that cannot restart). Also excludes checks with `ignoreHttp1xx`, or with an explicit port outside the host network
 * (it may be a host port).
 */
export function findDelegableCheck(spec: TaskTemplate): HealthCheck | undefined {
  if (spec.executor !== '' || isResidentApp(spec) || !spec.healthChecks.every(isSchedulerCheck)) return undefined;
  return spec.healthChecks.find(
    ({ ignoreHttp1xx, port }) => !ignoreHttp1xx && (port === undefined || isOnHostNetwork(spec)),
  );
}

function findUnreachableCheck(spec: TaskTemplate, hostPorts: HostPorts): HealthCheck | undefined {
  if (isOnHostNetwork(spec) || !spec.healthChecks.every(isSchedulerCheck)) return undefined;
  const isAgentLocal = isOnAgentLocalNetwork(spec);
  return spec.healthChecks.find((check) => {
    const { on, port } = resolveCheckTarget(spec, hostPorts, check, isAgentLocal);
    return on === 'task' && (isAgentLocal || port === 0);
  });
}

/** Returns the index of the health check that the task's agent runs, or -1. A task that an earlier release launched has no delegated check. */
export function agentCheckIndexOf(spec: TaskTemplate, place: InstancePlacement | undefined): number {
  const delegated = place?.hasDelegatedCheck === true ? findCheckDelegatedToAgent(spec, place) : undefined;
  return effectiveHealthChecks(spec, place).findIndex((check) => check === delegated || !isSchedulerCheck(check));
}
