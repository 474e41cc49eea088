/** Compares the status updates that a framework received with the traces that its tasks wrote. */
import type { mesos } from '../../src/client/index.js';
import type { Trace } from './mixed-evidence.js';
import { hasReceivedState, type Launch } from './mixed-framework.js';

export interface Audit {
  readonly finished: readonly Launch[];
  readonly dropped: readonly Launch[];
  /** One message for each launch that neither finished nor was dropped correctly. */
  readonly faults: readonly string[];
}

const EXECUTED_TASK_STATES: readonly mesos.TaskState[] = [
  'TASK_STAGING',
  'TASK_STARTING',
  'TASK_RUNNING',
  'TASK_FINISHED',
];
const DROPPED_LAUNCH_STATES: readonly mesos.TaskState[] = ['TASK_DROPPED', 'TASK_GONE', 'TASK_UNKNOWN'];

export function audit(launches: ReadonlyMap<string, Launch>, traces: ReadonlyMap<string, Trace>): Audit {
  const finished: Launch[] = [];
  const dropped: Launch[] = [];
  const faults = [...traces.keys()].filter((id) => !launches.has(id)).map((id) => `${id} ran and was never launched`);
  for (const launch of launches.values()) {
    const trace = traces.get(launch.id);
    const fault = trace === undefined ? validateDroppedLaunch(launch) : validateExecutedLaunch(launch, trace);
    if (fault !== undefined) faults.push(`${launch.id} ${fault}; ${describeReceivedUpdates(launch)}`);
    else (trace === undefined ? dropped : finished).push(launch);
  }
  return { finished, dropped, faults };
}

export function describeReceivedUpdates({ agentId, heard }: Launch): string {
  const said = heard.map(({ state, reason, message }) => [state, reason, message].filter(Boolean).join(' '));
  return `on ${agentId}, the framework heard: ${said.join(', ') || 'nothing'}`;
}

function validateExecutedLaunch(launch: Launch, { began, ended }: Trace): string | undefined {
  if (began !== 1 || ended !== 1) return `began ${began} and ended ${ended} times`;
  // A reconciliation request can reach the master after the framework has acknowledged TASK_FINISHED. TASK_GONE is then correct.
  const finishedAt = launch.heard.findIndex(({ state }) => state === 'TASK_FINISHED');
  const wrong = launch.heard.find(({ state, reason }, index) => {
    const isLateReconciliation = finishedAt >= 0 && index > finishedAt && reason === 'REASON_RECONCILIATION';
    return !EXECUTED_TASK_STATES.includes(state) && !(isLateReconciliation && state === 'TASK_GONE');
  });
  if (wrong !== undefined) return `ran to its end and was reported as ${wrong.state}`;
  return hasReceivedState(launch, 'TASK_FINISHED') ? undefined : 'ran to its end, which was not reported';
}

function validateDroppedLaunch(launch: Launch): string | undefined {
  const allowed = ['TASK_STAGING', 'TASK_STARTING', ...DROPPED_LAUNCH_STATES];
  const wrong = launch.heard.find(({ state }) => !allowed.includes(state));
  if (wrong !== undefined) return `never began and was reported as ${wrong.state}`;
  if (!hasReceivedState(launch, ...DROPPED_LAUNCH_STATES)) return 'never began, which was not reported';
  // An offer can be rescinded at any time.
  const isExplained = launch.wasDisturbed || launch.heard.some(({ reason }) => reason === 'REASON_INVALID_OFFERS');
  return isExplained ? undefined : 'was dropped while all masters and agents ran';
}
