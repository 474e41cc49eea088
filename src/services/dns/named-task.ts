/** Which tasks DNS hands out, and what it has to know of them. Pure. */
import { type Instance, type Place, taskIdOf } from '../core/model.js';
import type { ServicesView } from '../core/view.js';
import type { Run } from '../jobs/protocol.js';
import { declaredPortsOf } from '../placement/host-ports.js';
import { protocolsOf } from '../placement/task-ports.js';
import { taskNameOf } from '../spec/app-id.js';
import type { AppSpec } from '../spec/app-spec.js';
import { isOnHostNetwork } from '../spec/app-traits.js';

export interface NamedTask {
  readonly id: string;
  /** "web.shop". */
  readonly name: string;
  readonly agentId: string;
  /** In networks of its own. None: it has its agent's. undefined: nobody has told them yet. */
  readonly addresses?: readonly string[] | undefined;
  readonly ports: readonly NamedPort[];
}

export interface NamedPort {
  readonly name?: string | undefined;
  readonly number: number;
  readonly protocols: readonly ('tcp' | 'udp')[];
  /** Else it is one of the task's own network. */
  readonly isOfAgent: boolean;
}

/** How an instance or a run is by now. */
export interface TaskChange {
  /** Its id. */
  readonly key: string;
  /** undefined: it is not handed out. */
  readonly task?: NamedTask | undefined;
  /** By the store alone, after a takeover: whoever has heard of it before knows better. */
  readonly isGuess?: true | undefined;
}

/** One that drains is "stopping". */
export function changeOfInstance(view: ServicesView, instance: Instance): TaskChange {
  const { appId, id: key, isReady, phase, place, task: facts, version } = instance;
  if (phase !== 'running' || isSick(view, instance) || place === undefined) return { key };
  const spec = view.versionsOf(appId).find(({ lastConfigChangeAt }) => lastConfigChangeAt === version)?.spec;
  if (spec === undefined || (facts !== undefined && facts.state !== 'TASK_RUNNING')) return { key };
  const task = {
    id: taskIdOf(instance),
    name: taskNameOf(appId),
    agentId: place.agentId,
    addresses: isOnHostNetwork(spec) ? [] : facts?.addresses.map(({ ipAddress }) => ipAddress),
    ports: portsOf(spec, place),
  };
  return facts === undefined ? { key, task: isReady ? task : undefined, isGuess: true } : { key, task };
}

/** A scheduler that reaches nobody must not take the names from all that were well. */
function isSick({ isProberCutOff }: ServicesView, { health, isHealthy }: Instance): boolean {
  if (isHealthy !== false) return false;
  return !isProberCutOff || health.some(({ firstSuccessAt }) => firstSuccessAt === undefined);
}

/** Runs have no ports, and are known by the address of their agent. */
export function changeOfRun({ ending, id: key, jobId, place, state, taskId }: Run): TaskChange {
  if (state !== 'running' || ending !== undefined || place === undefined) return { key };
  const name = taskNameOf(jobId.replaceAll('.', '/'));
  return { key, task: { id: taskId, name, agentId: place.agentId, addresses: [], ports: [] } };
}

/** As DiscoveryInfo has them, but for one that got any number in a network of its own: only the task knows that. */
function portsOf(spec: AppSpec, place: Place): readonly NamedPort[] {
  return declaredPortsOf(spec).flatMap((port, i) => {
    const hostPort = place.ports[i] ?? undefined;
    const number = hostPort ?? ('containerPort' in port ? port.containerPort : 0);
    if (number === 0) return [];
    return [{ name: port.name, number, protocols: protocolsOf(port), isOfAgent: hostPort !== undefined }];
  });
}
