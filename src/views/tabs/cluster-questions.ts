/** Subscriptions that poll the leader for the list of masters and for the maintenance schedule. */

import { machineKey } from '../../wire/machine-key.js';
import { tasksOn, type Window, windowsOf } from '../facts/maintenance.js';
import { stateText } from '../facts/member-columns.js';
import { memberRows, toleranceOf, toleranceText, votersOf } from '../facts/member-rows.js';
import type { ClusterModel } from '../model/cluster-model.js';
import type { MaintenancePart, MaintenanceWindow, MasterRow, MastersPart } from '../web/protocol.js';
import type { LivePart, TabWorld } from './live-part.js';
import { keepEqual } from './part-changes.js';
import { polledPart } from './polled-part.js';

const MASTERS_MS = 2_000;
const MAINTENANCE_MS = 5_000;
const NO_MASTERS: MastersPart = { error: '', byLeader: false, tolerance: '', term: null, snapshotAt: null, rows: [] };
const NO_WINDOWS: MaintenancePart = { error: '', rows: [] };

export function mastersPart({ client, clock }: TabWorld): LivePart {
  const ask = async (before: MastersPart | undefined, signal: AbortSignal): Promise<MastersPart> => {
    const seen = await client.members({ signal });
    const members = memberRows(seen);
    const rows = members.map((row): MasterRow => {
      const { durable_index, leader, name, raft_address, role } = row.member;
      return {
        key: row.member.id,
        name,
        severity: row.severity,
        isLeader: leader,
        role: role.toLowerCase(),
        raftAddress: raft_address,
        state: stateText(row),
        lag: row.lag ?? null,
        durableIndex: durable_index === undefined ? null : Number(durable_index),
      };
    });
    return {
      error: '',
      byLeader: seen.isLeader,
      tolerance: toleranceText(toleranceOf(votersOf(members))),
      term: Number(seen.members.term),
      snapshotAt: seen.members.snapshot_saved_at ?? null,
      rows: keepEqual(before?.rows ?? [], rows),
    };
  };
  return polledPart({ clock, everyMs: MASTERS_MS }, ask, NO_MASTERS);
}

export function maintenancePart({ client, clock, model }: TabWorld): LivePart {
  const ask = async (before: MaintenancePart | undefined, signal: AbortSignal): Promise<MaintenancePart> => {
    const { get_maintenance_schedule } = await client.call({ type: 'GET_MAINTENANCE_SCHEDULE' }, { signal });
    const { get_maintenance_status } = await client.call({ type: 'GET_MAINTENANCE_STATUS' }, { signal });
    const schedule = get_maintenance_schedule?.schedule ?? {};
    const agents = schedule.windows === undefined ? [] : agentsOf(model);
    const windows = windowsOf(schedule, get_maintenance_status?.status ?? {}, agents);
    return { error: '', rows: keepEqual(before?.rows ?? [], windows.map(windowRow)) };
  };
  return polledPart({ clock, everyMs: MAINTENANCE_MS }, ask, NO_WINDOWS);
}

function agentsOf(model: ClusterModel) {
  const view = model.tables.agents.open();
  const agents = view.window(0, Number.POSITIVE_INFINITY).map(({ agent, usage }) => ({ ...agent, usage }));
  view.close();
  return agents;
}

function windowRow({ start, seconds, machines }: Window): MaintenanceWindow {
  return {
    key: `${start} ${machines.map(({ id }) => machineKey(id)).join()}`,
    start,
    seconds: seconds ?? null,
    machines: machines.map((machine) => ({
      hostname: machine.id.hostname ?? '',
      ip: machine.id.ip ?? '',
      mode: machine.mode,
      agents: machine.agents.map(({ agent_id }) => agent_id.value),
      tasks: tasksOn(machine),
    })),
  };
}
