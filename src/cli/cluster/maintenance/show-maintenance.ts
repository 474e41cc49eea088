/**
 * Implements `maintenance show`: prints the windows, each machine's mode, and frameworks' responses to inverse offers.
 */

import { formatAge, formatAgeSince, formatCount, formatLocalDateTime } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import {
  countMachineTasks,
  formatShortAgentIds,
  type MaintenanceMachine,
  type MaintenanceWindowInfo,
  machineCliArgument,
} from '../../../views/fields/cluster/maintenance.js';
import { toJsonTimestamp } from '../../../views/fields/json.js';
import { replaceControlChars } from '../../../views/text/width.js';
import type * as allocator from '../../../wire/gen/allocator.js';
import { int64ToNumber } from '../../../wire/int64.js';
import { formatJsonOrYaml, type OutputFormat, resolveOutputFormat } from '../../shared/output/output-format.js';
import { formatTable } from '../../shared/output/table.js';
import { type ClusterSession, type SessionFlags, withSession } from '../../shared/sessions/session.js';
import { type MaintenanceSnapshot, readMaintenance } from './maintenance-snapshot.js';

export interface ShowMaintenanceFlags extends SessionFlags {
  readonly output?: Exclude<OutputFormat, 'wide'> | undefined;
  readonly json: boolean;
}

export function showMaintenance(flags: ShowMaintenanceFlags): Promise<void> {
  const format = resolveOutputFormat(flags);
  return withSession(flags, (session) => printMaintenance(format, session));
}

export async function printMaintenance(format: OutputFormat, session: ClusterSession): Promise<void> {
  const { console, nowMs } = session;
  const snapshot = await readMaintenance(session);
  const { windows } = snapshot;
  if (windows.length === 0) console.printMessage('No maintenance is scheduled.');
  if (format === 'json' || format === 'yaml') {
    await console.print(
      await formatJsonOrYaml(format, { windows: windows.map((window) => windowRecord(window, snapshot)) }),
    );
    return;
  }
  if (windows.length === 0) {
    console.hint('Try: mesoctl maintenance schedule AGENT --start "in 2h" --duration 1h');
    return;
  }
  const machines = windows.flatMap((window) => window.machines);
  if (format === 'name') {
    await console.print(`${machines.map(({ id }) => machineCliArgument(id)).join('\n')}\n`);
    return;
  }
  const now = nowMs() / 1000;
  await console.print(`${windows.map((window) => windowText(window, snapshot, now)).join('\n')}`);
  const [first] = machines;
  if (first !== undefined)
    console.hint(
      `\nNext: ${sh`mesoctl maintenance ${first.mode === 'DOWN' ? 'stop' : 'start'} ${machineCliArgument(first.id)}`}`,
    );
}

function windowText({ machines, ...when }: MaintenanceWindowInfo, snapshot: MaintenanceSnapshot, now: number): string {
  const rows = machines.map((machine) => [
    replaceControlChars(machine.id.hostname ?? ''),
    machine.id.ip ?? '',
    machine.mode,
    formatShortAgentIds(machine),
    machine.mode === 'DOWN' ? '' : formatCount(countMachineTasks(machine)),
    machine.answers.map((answer) => answerText(answer, snapshot, now)).join(', '),
  ]);
  const heads = ['MACHINE', 'IP', 'STATE', 'AGENT', { head: 'TASKS', align: 'right' as const }, 'RESPONSES'];
  const lines = formatTable(heads, rows).map((line) => `  ${line}\n`);
  return `F${formatWindowTime(when, now).slice(1)}\n${lines.join('')}`;
}

/** Formats a window, such as `from 2026-12-01 14:00:00 +00:00 (in 2h) for 1h`. */
export function formatWindowTime(
  { start, seconds }: Pick<MaintenanceWindowInfo, 'start' | 'seconds'>,
  now: number,
): string {
  const end = seconds === undefined ? undefined : start + seconds;
  const state =
    start > now
      ? `in ${formatAge(Math.ceil(start - now))}`
      : end !== undefined && end <= now
        ? `ended ${formatAge(now - end)} ago`
        : `began ${formatAge(now - start)} ago`;
  return `from ${formatLocalDateTime(start)} (${state})${seconds === undefined ? ', no end' : ` for ${formatAge(seconds)}`}`;
}

const ANSWERS: Readonly<Record<string, string>> = { ACCEPT: 'accepted', DECLINE: 'declined' };

/** Formats a framework's response to an inverse offer, such as `shop leaves (3m ago)`. */
function answerText(
  { framework_id, status, timestamp }: allocator.InverseOfferStatus,
  { frameworkName }: MaintenanceSnapshot,
  now: number,
): string {
  const age = formatAgeSince(int64ToNumber(timestamp.nanoseconds) / 1e9, now);
  const name = replaceControlChars(frameworkName(framework_id.value) ?? framework_id.value);
  return `${name} ${ANSWERS[status] ?? 'has not responded'} (${age} ago)`;
}

/** Returns a window as specified by docs/schemas/maintenance-show.json. */
function windowRecord({ start, seconds, machines }: MaintenanceWindowInfo, snapshot: MaintenanceSnapshot): object {
  return {
    start: toJsonTimestamp(start),
    end: seconds === undefined ? null : toJsonTimestamp(start + seconds),
    duration_seconds: seconds ?? null,
    machines: machines.map((machine) => machineRecord(machine, snapshot)),
  };
}

function machineRecord(
  { id, mode, agents, answers }: MaintenanceMachine,
  { frameworkName }: MaintenanceSnapshot,
): object {
  return {
    hostname: id.hostname ?? null,
    ip: id.ip ?? null,
    mode,
    agents: agents.map(({ agent_id, state, usage }) => ({ id: agent_id.value, state, tasks: usage?.tasks ?? 0 })),
    answers: answers.map(({ framework_id, status, timestamp }) => ({
      framework_id: framework_id.value,
      framework_name: frameworkName(framework_id.value) ?? null,
      status,
      at: toJsonTimestamp(int64ToNumber(timestamp.nanoseconds) / 1e9),
    })),
  };
}
