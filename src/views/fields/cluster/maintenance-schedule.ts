/** Edits the maintenance schedule. The master replaces it as a whole, so edits preserve all unrelated windows. Pure. */
import type * as maintenance from '../../../wire/gen/maintenance.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { canonicalInt64 } from '../../../wire/int64.js';
import { machineKey } from '../../../wire/machine-key.js';

/** Returns the schedule without the given machines, dropping windows that become empty. */
export function withoutMachines(
  { windows = [] }: maintenance.Schedule,
  ids: readonly mesos.MachineID[],
): maintenance.Schedule {
  const keys = new Set(ids.map(machineKey));
  const left = windows
    .map((window) => ({ ...window, machine_ids: (window.machine_ids ?? []).filter((id) => !keys.has(machineKey(id))) }))
    .filter(({ machine_ids }) => machine_ids.length > 0);
  return { windows: left };
}

/**
 * Returns the schedule with the machines moved to the given window. Appends the window unless one has the same times.
 */
export function withMachinesInWindow(
  schedule: maintenance.Schedule,
  ids: readonly mesos.MachineID[],
  { startMs, durationMs }: { readonly startMs: number; readonly durationMs?: number | undefined },
): maintenance.Schedule {
  const { windows = [] } = withoutMachines(schedule, ids);
  const unavailability: mesos.Unavailability = {
    start: { nanoseconds: nanoseconds(startMs) },
    duration: durationMs === undefined ? undefined : { nanoseconds: nanoseconds(durationMs) },
  };
  const isSame = ({ unavailability: { start, duration } }: maintenance.Window) =>
    String(start.nanoseconds) === String(unavailability.start.nanoseconds) &&
    String(duration?.nanoseconds) === String(unavailability.duration?.nanoseconds);
  if (!windows.some(isSame)) return { windows: [...windows, { machine_ids: [...ids], unavailability }] };
  return {
    windows: windows.map((window) =>
      isSame(window) ? { ...window, machine_ids: [...(window.machine_ids ?? []), ...ids] } : window,
    ),
  };
}

function nanoseconds(ms: number) {
  return canonicalInt64(BigInt(Math.round(ms)) * 1_000_000n);
}
