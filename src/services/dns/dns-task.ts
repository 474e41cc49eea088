/** Decides which tasks are published in DNS, and with which names, addresses and ports. Pure. */

import { isServing, toBackend } from '../core/decisions/backends.js';
import type { ServicesView } from '../core/model/view.js';
import { routableAddressesOf } from '../placement/task/task-addresses.js';
import { protocolsOf } from '../placement/task/task-ports.js';
import { type Instance, type InstancePlacement, taskIdOf } from '../records/instances.js';
import type { Run } from '../records/jobs.js';
import { taskNameOf } from '../spec/app-id.js';
import type { AppSpec } from '../spec/app-spec.js';
import { declaredPortsOf } from '../spec/app-traits.js';

export interface DnsTask {
  readonly id: string;
  /** Task name, such as "web.shop". */
  readonly name: string;
  readonly agentId: string;
  /** The task's routable addresses. Empty if it is reached through its agent; undefined if not yet known. */
  readonly addresses?: readonly string[] | undefined;
  readonly ports: readonly DnsTaskPort[];
}

export interface DnsTaskPort {
  readonly name?: string | undefined;
  readonly number: number;
  readonly protocols: readonly ('tcp' | 'udp')[];
  /** True for a host port, false for a port on the task's own network. */
  readonly isOfAgent: boolean;
}

/** The current DNS state of an instance or job run. */
export interface DnsTaskChange {
  /** The instance id or run id. */
  readonly key: string;
  /** Undefined if the task is not published. */
  readonly task?: DnsTask | undefined;
  /** True if the state comes only from the store, after a takeover. It does not overwrite an existing entry. */
  readonly isGuess?: true | undefined;
}

/**
 * Returns the DNS update for an instance. Only ready instances are published; draining ones are in phase "stopping".
 */
export function dnsChangeOfInstance(view: ServicesView, instance: Instance): DnsTaskChange {
  const { appId, id: key, phase, place, task: details } = instance;
  if (phase !== 'running' || place === undefined) return { key };
  const isGuess = details === undefined || undefined;
  if (!isServing(view, instance)) {
    // A failed probe is authoritative, even before any status update.
    const hasFailed = instance.health.some(({ consecutiveFailures }) => consecutiveFailures > 0);
    return hasFailed ? { key } : { key, isGuess };
  }
  const spec = toBackend(view, instance)?.spec;
  if (spec === undefined) return { key };
  const addresses = routableAddressesOf(spec, details);
  const ports = portsOf(spec, place).filter(({ isOfAgent }) => isOfAgent || addresses?.length !== 0);
  const task = { id: taskIdOf(instance), name: taskNameOf(appId), agentId: place.agentId, addresses, ports };
  return { key, task, isGuess };
}

/**
 * Returns the DNS update for a job run. A running run is published with its agent's address and no ports; an ending
 * run, or one in any other state, is removed.
 */
export function dnsChangeOfRun(run: Run): DnsTaskChange {
  const { ending, id: key, jobId, place, state, taskId } = run;
  if (state !== 'running' || ending !== undefined || place === undefined) return { key };
  const name = taskNameOf(jobId.replaceAll('.', '/'));
  return { key, task: { id: taskId, name, agentId: place.agentId, addresses: [], ports: [] } };
}

/** Returns the ports as in DiscoveryInfo, except dynamic container ports, whose numbers only the task knows. */
function portsOf(spec: AppSpec, place: InstancePlacement): readonly DnsTaskPort[] {
  return declaredPortsOf(spec).flatMap((port, i) => {
    const hostPort = place.ports[i] ?? undefined;
    const number = hostPort ?? ('containerPort' in port ? port.containerPort : 0);
    if (number === 0) return [];
    return [{ name: port.name, number, protocols: protocolsOf(port), isOfAgent: hostPort !== undefined }];
  });
}
