/**
 * Implements `maintenance schedule`, `start` and `stop`. `start` prompts for confirmation, because the tasks on the
 * machines are lost.
 */

import { MesoError } from '../../../base/error.js';
import { formatCountWithNoun } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import {
  countMachineTasks,
  formatMachineId,
  type MaintenanceMachine,
  machineCliArgument,
} from '../../../views/fields/cluster/maintenance.js';
import { withMachinesInWindow, withoutMachines } from '../../../views/fields/cluster/maintenance-schedule.js';
import { toJsonTimestamp } from '../../../views/fields/json.js';
import type { EvacuationOptions } from '../../../views/operations/agents/evacuation.js';
import { editSchedule } from '../../../views/operations/cluster-settings.js';
import { sendChange } from '../../../views/operations/send-change.js';
import type * as master from '../../../wire/gen/master.js';
import type { Expected } from '../../../wire/gen/mesoctl-api.js';
import { type ConfirmOptions, confirm } from '../../shared/input/confirm.js';
import { fetchClusterDisplayName } from '../../shared/sessions/cluster-name.js';
import type { ClusterSession } from '../../shared/sessions/session.js';
import { findMachines, readMaintenance } from './maintenance-snapshot.js';
import { warnAboutRunsInWindow } from './runs-in-window.js';
import { formatWindowTime } from './show-maintenance.js';

export type MaintenanceChange =
  | { readonly kind: 'schedule'; readonly startMs: number; readonly durationMs: number | undefined }
  | { readonly kind: 'clear' | 'start' | 'stop' };

export interface ChangeMaintenanceOptions extends ConfirmOptions {
  readonly references: readonly string[];
  readonly change: MaintenanceChange;
  /** With `clear`, removes all machines from the schedule. */
  readonly all: boolean;
  readonly dryRun: boolean;
  readonly json: boolean;
  readonly findScheduler: EvacuationOptions['findScheduler'];
}

const SHOW_COMMAND = 'mesoctl maintenance show';

/** Applies a maintenance change to the selected machines and returns the exit status. */
export async function changeMaintenance(options: ChangeMaintenanceOptions, session: ClusterSession): Promise<number> {
  const { references, change, all, dryRun, json } = options;
  const { console } = session;
  const snapshot = await readMaintenance(session);
  const machines = all
    ? snapshot.windows.flatMap((window) => window.machines)
    : await findMachines(references, snapshot, session, { isDestructive: change.kind === 'start' });
  for (const machine of machines) refuseWrongState(machine, change);
  if (machines.length === 0) console.printMessage('No maintenance is scheduled.');
  else {
    if (!dryRun && !(await confirmChange(machines, options, session))) return 1;
    await send(machines, options, session);
  }
  await console.print(
    json ? `${JSON.stringify(recordOf(machines, options), null, 2)}\n` : textOf(machines, options, session),
  );
  if (change.kind === 'schedule') await warnAboutRunsInWindow(machines, change.startMs, options.findScheduler, session);
  if (!dryRun && machines.length > 0) printFollowUp(machines, change, session);
  return 0;
}

/** Rejects a change that the machine's mode does not allow. The master would too, but this error suggests a command. */
function refuseWrongState({ id, mode }: MaintenanceMachine, { kind }: MaintenanceChange): void {
  const name = formatMachineId(id);
  const argument = machineCliArgument(id);
  const refuse = (message: string, suggestion: string) =>
    new MesoError('REFUSED', message, {
      details: { machine: { hostname: id.hostname ?? null, ip: id.ip ?? null }, mode },
      suggestions: [suggestion, SHOW_COMMAND],
    });
  if (kind === 'start' && mode === 'UP')
    throw refuse(
      `${name} is not in the maintenance schedule`,
      sh`mesoctl maintenance schedule ${argument} --start now`,
    );
  if (kind === 'start' && mode === 'DOWN')
    throw refuse(`${name} is already down`, sh`mesoctl maintenance stop ${argument}`);
  if (kind === 'stop' && mode === 'UP')
    throw refuse(`${name} is neither down nor scheduled for maintenance`, 'mesoctl agent list');
  if (kind === 'stop' && mode === 'DRAINING')
    throw refuse(`${name} is not down, only scheduled`, sh`mesoctl maintenance schedule ${argument} --clear`);
  if (kind === 'clear' && mode === 'UP')
    throw refuse(`${name} is not in the maintenance schedule`, 'mesoctl agent list');
  if (kind === 'clear' && mode === 'DOWN')
    throw refuse(
      `${name} is down: stopping its maintenance removes it from the schedule`,
      sh`mesoctl maintenance stop ${argument}`,
    );
}

async function confirmChange(
  machines: readonly MaintenanceMachine[],
  { change, ...options }: ChangeMaintenanceOptions,
  session: ClusterSession,
): Promise<boolean> {
  if (change.kind !== 'start') return true;
  const text = `Take ${machinesText(machines)} down on ${await fetchClusterDisplayName(session)}?`;
  const items = machines.map(
    (machine) =>
      `${formatMachineId(machine.id)}: ${tasksText(countMachineTasks(machine))} lost, its agent is shut down`,
  );
  return confirm({ text, items }, options, session);
}

function send(
  machines: readonly MaintenanceMachine[],
  { change, dryRun }: ChangeMaintenanceOptions,
  session: ClusterSession,
): Promise<void> {
  const ids = machines.map(({ id }) => id);
  const sendCall = (call: master.Call, expected?: Expected) =>
    sendChange(call, { dryRun, expected, verifyCommand: SHOW_COMMAND }, session);
  switch (change.kind) {
    case 'start':
      return sendCall({ type: 'START_MAINTENANCE', start_maintenance: { machines: ids } });
    case 'stop':
      return sendCall({ type: 'STOP_MAINTENANCE', stop_maintenance: { machines: ids } });
    case 'clear':
      return editSchedule(session, (schedule) => withoutMachines(schedule, ids), sendCall);
    case 'schedule':
      return editSchedule(session, (schedule) => withMachinesInWindow(schedule, ids, change), sendCall);
  }
}

/** Returns the result as specified by docs/schemas/maintenance-change.json. */
function recordOf(machines: readonly MaintenanceMachine[], { change, dryRun }: ChangeMaintenanceOptions): object {
  const isScheduled = change.kind === 'schedule';
  return {
    change: change.kind,
    machines: machines.map((machine) => ({
      hostname: machine.id.hostname ?? null,
      ip: machine.id.ip ?? null,
      tasks: countMachineTasks(machine),
    })),
    start: isScheduled ? toJsonTimestamp(change.startMs / 1000) : null,
    duration_seconds: isScheduled && change.durationMs !== undefined ? change.durationMs / 1000 : null,
    dry_run: dryRun,
  };
}

function textOf(
  machines: readonly MaintenanceMachine[],
  { change, dryRun }: ChangeMaintenanceOptions,
  { nowMs }: ClusterSession,
): string {
  const now = nowMs() / 1000;
  return machines.map((machine) => `${sentence(machine, change, dryRun, now)}\n`).join('');
}

function sentence(machine: MaintenanceMachine, change: MaintenanceChange, dryRun: boolean, now: number): string {
  const name = formatMachineId(machine.id);
  switch (change.kind) {
    case 'schedule': {
      const seconds = change.durationMs === undefined ? undefined : change.durationMs / 1000;
      const when = formatWindowTime({ start: change.startMs / 1000, seconds }, now);
      const again = machine.mode === 'UP' ? '' : ' again';
      return `${dryRun ? 'would schedule' : 'Scheduled'} ${name}${again}: ${when}`;
    }
    case 'clear':
      return `${dryRun ? 'would remove' : 'Removed'} ${name} from the schedule`;
    case 'start': {
      const tasks = countMachineTasks(machine);
      const effect = tasks === 0 ? 'no tasks are affected' : `${tasksText(tasks)} lost`;
      return `${dryRun ? 'would take' : 'Took'} ${name} down: ${effect}`;
    }
    case 'stop':
      return `${dryRun ? 'would bring' : 'Brought'} ${name} up: its agent may register again`;
  }
}

/** Prints follow-up advice after a change. */
function printFollowUp(
  machines: readonly MaintenanceMachine[],
  { kind }: MaintenanceChange,
  { console }: ClusterSession,
): void {
  const draining = machines
    .flatMap(({ agents }) => agents)
    .filter(({ state }) => state === 'DRAINING' || state === 'DRAINED');
  if (kind === 'schedule')
    for (const { hostname, agent_id, state } of draining)
      console.printMessage(
        `${hostname ?? agent_id.value} is also ${state}: its resources are not offered until you run mesoctl agent reactivate.`,
      );
  // Starting maintenance shut the agent down, and nothing restarts it automatically.
  if (kind === 'stop')
    for (const { id, agents } of machines)
      if (agents.length === 0)
        console.printMessage(`If no agent runs on ${formatMachineId(id)}, start it there: mesoctl agent join MASTERS`);
  if (kind === 'schedule' || kind === 'start') console.hint(`Next: ${SHOW_COMMAND}`);
}

function machinesText(machines: readonly MaintenanceMachine[]): string {
  return formatCountWithNoun(machines.length, 'machine');
}

function tasksText(count: number): string {
  return `${formatCountWithNoun(count, 'task')} ${count === 1 ? 'is' : 'are'}`;
}
