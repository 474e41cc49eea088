/**
 * Reads the maintenance state: windows, their machines and agents, and frameworks' responses to inverse offers. It also
 * resolves a hostname, an IP address or a partial agent ID to a machine.
 */
import { MesoError } from '../../../base/error.js';
import {
  agentMachineId,
  buildMaintenanceWindows,
  formatMachineId,
  isAgentOnMachine,
  type MaintenanceMachine,
  type MaintenanceWindowInfo,
} from '../../../views/fields/cluster/maintenance.js';
import type { NameUse } from '../../../views/operations/deleted-names.js';
import type * as api from '../../../wire/gen/mesoctl-api.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { machineKey } from '../../../wire/machine-key.js';
import { loadModel } from '../../shared/sessions/load-model.js';
import { AGENT_REFERENCE_KIND, resolveReference } from '../../shared/sessions/resolve-reference.js';
import { type ClusterSession, withinTimeout } from '../../shared/sessions/session.js';

export interface MaintenanceSnapshot {
  /** Maintenance windows, sorted by start time. */
  readonly windows: readonly MaintenanceWindowInfo[];
  readonly agents: readonly api.Agent[];
  readonly frameworkName: (id: string) => string | undefined;
}

export async function readMaintenance(session: ClusterSession): Promise<MaintenanceSnapshot> {
  const { client, timeoutMs } = session;
  const request = <T>(read: (signal: AbortSignal) => Promise<T>) => withinTimeout(timeoutMs, 'the schedule', read);
  const { get_maintenance_schedule } = await request((signal) =>
    client.call({ type: 'GET_MAINTENANCE_SCHEDULE' }, { signal }),
  );
  const { get_maintenance_status } = await request((signal) =>
    client.call({ type: 'GET_MAINTENANCE_STATUS' }, { signal }),
  );
  const model = await loadModel(session, ['AGENTS', 'FRAMEWORKS'], 'the list of agents');
  const rows = model.tables.agents.open({ filter: '' }).window(0, Number.POSITIVE_INFINITY);
  const frameworks = model.tables.frameworks.open({ filter: '' }).window(0, Number.POSITIVE_INFINITY);
  const names = new Map(frameworks.map(({ framework }) => [framework.framework_id.value, framework.name]));
  const agents = rows.map(({ agent, usage }) => ({ ...agent, usage }));
  const schedule = get_maintenance_schedule?.schedule ?? {};
  const status = get_maintenance_status?.status ?? {};
  return {
    windows: buildMaintenanceWindows(schedule, status, agents),
    agents,
    frameworkName: (id) => names.get(id),
  };
}

/** Resolves `references` to distinct machines. Rejects with NOT_FOUND or AMBIGUOUS. */
export async function findMachines(
  references: readonly string[],
  snapshot: MaintenanceSnapshot,
  session: ClusterSession,
  use: NameUse,
): Promise<readonly MaintenanceMachine[]> {
  const found = new Map<string, MaintenanceMachine>();
  for (const reference of references) {
    const machine = await findMachine(reference, snapshot, session, use);
    found.set(machineKey(machine.id), machine);
  }
  return [...found.values()];
}

/** Looks for a scheduled machine by hostname or IP address, and then for the machine of a matching agent. */
async function findMachine(
  reference: string,
  snapshot: MaintenanceSnapshot,
  session: ClusterSession,
  use: NameUse,
): Promise<MaintenanceMachine> {
  const scheduled = snapshot.windows.flatMap(({ machines }) => machines);
  const named = scheduled.filter(({ id }) => isNamed(id, reference));
  if (named.length > 1) throw ambiguous(reference, named);
  if (named[0] !== undefined) return named[0];
  const machineOf = (agent: api.Agent): MaintenanceMachine =>
    scheduled.find(({ id }) => isAgentOnMachine(agent, id)) ?? {
      id: agentMachineId(agent),
      mode: 'UP',
      agents: snapshot.agents.filter((other) => isAgentOnMachine(other, agentMachineId(agent))),
      answers: [],
    };
  const byName = snapshot.agents.filter((agent) => isNamed(agentMachineId(agent), reference)).map(machineOf);
  const machines = [...new Map(byName.map((machine) => [machineKey(machine.id), machine])).values()];
  if (machines.length > 1) throw ambiguous(reference, machines);
  if (machines[0] !== undefined) return machines[0];
  const { agent } = await withinTimeout(session.timeoutMs, 'the machine', (signal) =>
    resolveReference(session.client, AGENT_REFERENCE_KIND, reference, { ...use, signal }),
  );
  if (agent === undefined) throw new MesoError('PROTOCOL', 'the FIND response contains no agent');
  return machineOf(agent);
}

function ambiguous(reference: string, machines: readonly MaintenanceMachine[]): MesoError {
  const names = machines.map(({ id }) => formatMachineId(id));
  return new MesoError('AMBIGUOUS', `"${reference}" matches ${machines.length} machines: ${names.join(' · ')}.`, {
    details: { candidates: names },
    suggestions: ['the hostname, or the id of its agent'],
  });
}

function isNamed({ hostname, ip }: mesos.MachineID, reference: string): boolean {
  return hostname?.toLowerCase() === reference.toLowerCase() || ip === reference;
}
