/** Warns of the running job runs whose time limits reach into a maintenance window. */
import { MesoError } from '../../../base/error.js';
import { formatCountWithNoun } from '../../../base/text/format.js';
import type { EvacuatedTask } from '../../../services/api/reports.js';
import {
  countMachineTasks,
  formatMachineId,
  type MaintenanceMachine,
} from '../../../views/fields/cluster/maintenance.js';
import { describeRuns, findRunsOutlasting } from '../../../views/operations/agents/affected-runs.js';
import type { EvacuationOptions } from '../../../views/operations/agents/evacuation.js';
import { type ClusterSession, withinTimeout } from '../../shared/sessions/session.js';

/** The command has already changed the schedule, so a scheduler that does not respond must not delay it for long. */
const LOOKUP_TIMEOUT_MS = 10_000;

/** A failed lookup is only a warning. */
export async function warnAboutRunsInWindow(
  machines: readonly MaintenanceMachine[],
  startMs: number,
  findScheduler: EvacuationOptions['findScheduler'],
  { console, nowMs, timeoutMs }: ClusterSession,
): Promise<void> {
  const busy = machines.filter((machine) => countMachineTasks(machine) > 0);
  if (busy.length === 0) return;
  const request = <T>(read: (signal: AbortSignal) => Promise<T>) =>
    withinTimeout(Math.min(timeoutMs, LOOKUP_TIMEOUT_MS), 'the built-in scheduler', read);
  try {
    const scheduler = await request(findScheduler);
    if (scheduler === undefined) return;
    for (const { agents, id } of busy) {
      const tasks: (readonly EvacuatedTask[])[] = [];
      for (const { agent_id } of agents)
        tasks.push((await request((signal) => scheduler.evacuation(agent_id.value, signal))).tasks);
      const runs = findRunsOutlasting(tasks.flat(), startMs - nowMs());
      if (runs.length === 0) continue;
      console.printMessage(
        `mesoctl: warning: ${formatCountWithNoun(runs.length, 'run')} on ${formatMachineId(id)} may still be running when the window begins. Tell the owners, or schedule it later`,
      );
      for (const line of describeRuns(runs)) console.printMessage(line);
    }
  } catch (error) {
    if (!(error instanceof MesoError)) throw error;
    console.printMessage(`mesoctl: warning: cannot check which runs reach into the window: ${error.message}`);
  }
}
