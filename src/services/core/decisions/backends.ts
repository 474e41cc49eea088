/** Decides which instances get traffic, and at which address. DNS, routes and scopes share these rules. Pure. */

import { preferredAddressOf, routableAddressesOf } from '../../placement/task/task-addresses.js';
import type { Instance, InstancePlacement } from '../../records/instances.js';
import type { TaskEndpoint } from '../../records/routes.js';
import type { AppSpec } from '../../spec/app-spec.js';
import { scopeClaimsOf } from '../model/scope-claims.js';
import type { ServicesView } from '../model/view.js';

export interface Backend {
  readonly instance: Instance;
  readonly place: InstancePlacement;
  /** The definition that the instance runs, which differs from the app's during a rollout. */
  readonly spec: AppSpec;
  readonly agentIp: string | undefined;
}

/**
 * Whether the instance's checks allow traffic. Fails open: while the scheduler's own network is suspect, an app with no
 * ready instance keeps its previously ready ones.
 */
export function isServing(view: ServicesView, { appId, hasBeenReady, isReady }: Instance): boolean {
  return isReady || (view.isProberCutOff && hasBeenReady === true && !view.hasReadyInstance(appId));
}

/** Returns undefined unless the instance is running, whatever its checks say. A draining instance is in phase "stopping". */
export function toBackend(view: ServicesView, instance: Instance): Backend | undefined {
  const { phase, task } = instance;
  const isRunning = phase === 'running' && (task === undefined || task.state === 'TASK_RUNNING');
  return isRunning ? toPlacedBackend(view, instance) : undefined;
}

/** Like `toBackend`, but for an instance in any phase that has an agent. */
export function toPlacedBackend(view: ServicesView, instance: Instance): Backend | undefined {
  const { appId, lastAddresses, place, configId } = instance;
  if (place === undefined) return undefined;
  const spec = view.versionsOf(appId).find(({ lastConfigChangeAt }) => lastConfigChangeAt === configId)?.spec;
  return spec && { instance, place, spec, agentIp: view.agents.get(place.agentId)?.ip ?? lastAddresses?.agent };
}

/**
 * Returns the app's serving backends. If none is serving, uses the formerly ready instances that await their first
 * check after a takeover and, with `allowsUnready`, all that a status update has reported as running. Backends on
 * disconnected agents are omitted unless they are the majority (like Envoy's panic threshold): the agents may have lost
 * only the master, and the rest could not carry the whole load.
 */
export function backendsOf(view: ServicesView, appId: string, allowsUnready = false): readonly Backend[] {
  const running = [...view.instancesOf(appId).values()].flatMap((instance) => toBackend(view, instance) ?? []);
  const serving = running.filter(({ instance }) => isServing(view, instance));
  const standsIn = (backend: Backend) =>
    (allowsUnready && backend.instance.task !== undefined) || awaitsRecheck(view, backend);
  const all = serving.length > 0 ? serving : running.filter(standsIn);
  const connected = all.filter(({ place }) => !view.isAgentSuspect(place.agentId));
  return connected.length >= all.length / 2 ? connected : all;
}

/**
 * Whether a formerly ready instance has no check result since a takeover. The last scheduler may have failed open for it.
 * A takeover also loads unreachable instances as running, and their addresses may belong to other tasks by now.
 */
function awaitsRecheck(view: ServicesView, { instance, place }: Backend): boolean {
  return instance.hasBeenReady === true && instance.health.length === 0 && !view.isAgentSuspect(place.agentId);
}

/** Returns where other machines reach a port of `backend.spec`, or undefined if they cannot. */
export function backendEndpointOf(backend: Backend, portIndex: number): TaskEndpoint | undefined {
  const { agentIp, instance, place, spec } = backend;
  const hostPort = place.ports[portIndex] ?? undefined;
  if (hostPort !== undefined) return { host: agentIp ?? place.host, port: hostPort };
  const host = taskAddressOf(spec, instance);
  const port = spec.container?.portMappings?.[portIndex]?.containerPort ?? 0;
  return host === undefined || port === 0 ? undefined : { host, port };
}

/** Whether a route, a scope or a VIP leads to the app, so that its instances need `lastAddresses`. */
export function publishesBackends(spec: AppSpec): boolean {
  return spec.routes !== undefined || scopeClaimsOf(spec).length > 0;
}

/** Returns the instance with its `lastAddresses` up to date, or the same object if they already are. */
export function withLastAddresses(view: ServicesView, spec: AppSpec | undefined, instance: Instance): Instance {
  const { lastAddresses: last, place } = instance;
  const agent = view.agents.get(place?.agentId ?? '')?.ip ?? last?.agent;
  const task = spec && taskAddressOf(spec, instance);
  return agent === last?.agent && task === last?.task ? instance : { ...instance, lastAddresses: { agent, task } };
}

function taskAddressOf(spec: AppSpec, { lastAddresses, task }: Instance): string | undefined {
  return preferredAddressOf(routableAddressesOf(spec, task)) ?? lastAddresses?.task;
}
