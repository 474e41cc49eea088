/**
 * Starts and stops the HTTP and TCP probes that the shell runs against a task: its health checks, and its readiness
 * check until that passes.
 */

import { agentCheckIndexOf, resolveCheckTarget } from '../../placement/task/check-targets.js';
import { preferredAddressOf, routableAddressesOf } from '../../placement/task/task-addresses.js';
import type { Instance } from '../../records/instances.js';
import type { AppSpec, HealthCheck } from '../../spec/app-spec.js';
import { declaredPortsOf, isResidentApp, isSchedulerCheck } from '../../spec/app-traits.js';
import type { ProbeTarget } from '../protocol/protocol.js';
import type { AppEntry } from '../state/app-entry.js';
import type { ServicesContext } from '../step/context.js';

type Check = ProbeTarget['checks'][number];

export function beginProbes(context: ServicesContext, appEntry: AppEntry, instance: Instance): void {
  const checks = checksOf(appEntry, instance);
  if (checks.length === 0) {
    endProbes(context, instance);
    return;
  }
  const rate = checks.reduce((sum, { definition }) => sum + 1 / Math.max(definition.intervalSeconds, 1), 0);
  context.state.probed.begin(instance.id, rate);
  const target = {
    instanceId: instance.id,
    incarnation: instance.incarnation,
    agentId: instance.place?.agentId,
    checks,
  };
  const checksAgent = isResidentApp(appEntry.appOf(instance.configId)?.spec ?? {});
  context.outbox.push({ type: 'now', kind: 'probe', target: checksAgent ? { ...target, checksAgent } : target });
}

export function endProbes({ state, outbox }: ServicesContext, { id, incarnation }: Instance): void {
  if (!state.probed.end(id)) return;
  outbox.push({ type: 'now', kind: 'probe', target: { instanceId: id, incarnation, checks: [] } });
}

function checksOf(appEntry: AppEntry, instance: Instance): readonly Check[] {
  const spec = appEntry.appOf(instance.configId)?.spec;
  if (spec === undefined) return [];
  const agentCheck = agentCheckIndexOf(spec, instance.place);
  const health = spec.healthChecks.flatMap((definition, check): Check[] => {
    const address =
      isSchedulerCheck(definition) && check !== agentCheck ? probeAddressOf(spec, instance, definition) : undefined;
    return address === undefined ? [] : [{ check, ...address, definition }];
  });
  const [readiness] = spec.readinessChecks;
  if (readiness === undefined || instance.readiness?.isReady !== false) return health;
  const ports = declaredPortsOf(spec);
  const address = probeAddressOf(spec, instance, {
    portIndex: ports.findIndex(({ name }) => name === readiness.portName),
  });
  return address === undefined ? health : [...health, { check: 'readiness', ...address, definition: readiness }];
}

/**
 * Returns the address to probe. A check that was not delegated falls back to an agent-local address, which the prober
 * uses only on the task's own machine.
 */
export function probeAddressOf(
  spec: AppSpec,
  { place, task }: Instance,
  check: Pick<HealthCheck, 'port' | 'portIndex'>,
): Pick<Check, 'host' | 'port' | 'isAgentLocal'> | undefined {
  if (place === undefined) return undefined;
  const routable = preferredAddressOf(routableAddressesOf(spec, task));
  const { on, port } = resolveCheckTarget(spec, place.ports, check, routable === undefined);
  if (on === 'agent') return { host: place.host, port };
  const host = routable ?? preferredAddressOf(task?.addresses.map(({ ipAddress }) => ipAddress));
  if (host === undefined || port === 0) return undefined;
  return routable === undefined ? { host, port, isAgentLocal: true } : { host, port };
}
