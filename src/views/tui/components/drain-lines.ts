/** Describes the drains that this `top` has started, for the lines above the status line of every screen. Pure. */
import { formatCountWithNoun, formatElapsedMs } from '../../../base/text/format.js';
import { failureText } from '../../control/failure-text.js';
import type { Severity } from '../../fields/rows.js';
import type { ClusterModel } from '../../model/cluster-model.js';
import type { BackgroundDrain } from '../../operations/agents/agent-changer.js';
import { describeAwaited, describeObstacles } from '../../operations/agents/evacuation-text.js';

const MAX_LINES = 4;

interface DrainLine {
  readonly severity: Severity;
  readonly text: string;
}

/** Returns one line for each drain, followed by as many of its warnings and obstacles as fit. */
export function drainLines(
  drains: readonly BackgroundDrain[],
  model: ClusterModel,
  nowMs: number,
): readonly DrainLine[] {
  const shown = drains.flatMap((drain) => {
    const headline = headlineOf(drain, model, nowMs);
    return headline === undefined ? [] : [{ drain, headline }];
  });
  const maxDetails = Math.max(0, Math.floor(MAX_LINES / shown.length) - 1);
  return shown.slice(0, MAX_LINES).flatMap(({ drain: { awaited, end, warnings }, headline }) => {
    const details = [...warnings.slice(-1), ...(end === undefined ? describeObstacles(awaited) : [])];
    return [headline, ...details.slice(0, maxDetails).map((text) => ({ severity: 'normal', text }) as const)];
  });
}

/** An ended drain is shown as long as the agent is in the state in which the drain left it. */
function headlineOf(drain: BackgroundDrain, model: ClusterModel, nowMs: number): DrainLine | undefined {
  const { agentId, awaited, deadlineAtMs, end, name } = drain;
  if (end === undefined) {
    const seconds = Math.ceil((deadlineAtMs - nowMs) / 1000);
    const left = seconds > 0 ? `, ${formatElapsedMs(seconds * 1000)} left` : '';
    const step = awaited.length === 0 ? 'moving apps' : `waiting for ${describeAwaited(awaited)}`;
    return { severity: 'waiting', text: `Draining ${name}: ${step}${left}` };
  }
  const row = model.tables.agents.get(agentId);
  if (end.state === 'failed' && row?.agent.state === 'DEACTIVATED')
    return { severity: 'bad', text: `The drain of ${name} failed: ${failureText(end.error)}` };
  if (end.state !== 'accepted' || row?.agent.state !== 'DRAINING') return undefined;
  return { severity: 'waiting', text: `Draining ${name}: ${formatCountWithNoun(row.usage.tasks ?? 0, 'task')} left` };
}
