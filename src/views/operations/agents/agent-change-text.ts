/** Describes the consequences and the outcome of a change of an agent's state. Pure. */
import { formatCountWithNoun } from '../../../base/text/format.js';
import type { Agent } from '../../../wire/gen/mesoctl-api.js';
import { type AgentChangePlan, isIrreversible, powerOffOf } from './agent-change.js';

/** Returns what the user must confirm. Empty if the change destroys nothing. */
export function describeConsequences({ agent, change, movesApps, networkVolumes }: AgentChangePlan): readonly string[] {
  const tasks = agent.usage?.tasks ?? 0;
  const ofTasks =
    tasks === 0 ? [] : [`${formatCountWithNoun(tasks, 'task')} will be ${movesApps ? 'moved or ' : ''}killed`];
  if (!isIrreversible(change)) return change.kind === 'drain' ? ofTasks : [];
  const powerOff = powerOffOf(change);
  const hasNetworkVolumes = networkVolumes.length > 0;
  const ofVolumes =
    powerOff && hasNetworkVolumes
      ? [
          `these volumes are released for other agents: ${networkVolumes.join(', ')}`,
          'if the machine is still running, two machines can write to them, which corrupts their data',
        ]
      : [];
  if (powerOff?.isAlreadyGone) return ofVolumes.length > 0 ? ofVolumes : ['its network volumes are released'];
  return [
    ...ofTasks,
    `the agent can never re-register under this ID; apps outside projects replace its ${hasNetworkVolumes ? 'local' : 'persistent'} volumes with empty ones`,
    ...ofVolumes,
  ];
}

const EFFECTS = {
  drain: 'The agent accepts no new tasks until it is reactivated.',
  deactivate: "The agent's resources will no longer be offered. Its tasks keep running.",
  reactivate:
    "The agent's resources will be offered again. Instances that have moved do not move back. This cancels a drain that still waits for apps or jobs.",
};

const STAYS_AVAILABLE = 'stay available: an instance stops only after its replacement is ready, or at the deadline.';

/** Returns the downtime that a drain causes. */
export function describePlannedOutages({
  agent,
  cannotMoveApps,
  change,
  evacuation,
}: AgentChangePlan): readonly string[] {
  if (change.kind !== 'drain' || (agent.usage?.tasks ?? 0) === 0) return [];
  if (change.evacuation !== undefined && !cannotMoveApps) return evacuation?.outages ?? [];
  return ['An app that runs only on this agent will be down until it has restarted.'];
}

/** Returns the plan as sentences for a dialog. `notes` are the lines that planning has reported. */
export function describeSteps(plan: AgentChangePlan, notes: readonly string[]): readonly string[] {
  const { kind } = plan.change;
  return [
    ...describeConsequences(plan).map((text) => `${text.charAt(0).toUpperCase()}${text.slice(1)}.`),
    ...(plan.movesApps
      ? [`Apps that move ${plan.evacuation?.movesVolumes ? 'without volumes ' : ''}${STAYS_AVAILABLE}`]
      : []),
    ...notes.map((text) => (text.endsWith('.') ? text : `${text}.`)),
    ...(kind === 'gone' ? [] : [EFFECTS[kind]]),
  ];
}

/** `agent` is the latest state of the plan's agent. */
export function describeOutcome(
  agent: Agent,
  { change, movesApps, networkVolumes }: AgentChangePlan,
  { dryRun, name }: { readonly dryRun: boolean; readonly name: string },
): string {
  const tasks = agent.usage?.tasks ?? 0;
  const runOn = tasks === 0 ? '' : `; ${formatCountWithNoun(tasks, 'task')} still running`;
  switch (change.kind) {
    case 'drain': {
      const after = change.markGone ? '; it will then be marked gone' : '';
      if (dryRun)
        return `would drain ${name}, ${movesApps ? 'move or ' : ''}kill ${formatCountWithNoun(tasks, 'task')}${change.markGone ? ' and mark it gone' : ''}`;
      return tasks === 0
        ? `Draining ${name}: no tasks left${after}`
        : `Draining ${name}: ${formatCountWithNoun(tasks, 'task')} left${after}`;
    }
    case 'deactivate':
      return dryRun
        ? `would deactivate ${name}${runOn}`
        : `Deactivated ${name}: its resources are no longer offered${runOn}`;
    case 'reactivate':
      return dryRun ? `would reactivate ${name}` : `Reactivated ${name}: its resources are offered again`;
    case 'gone': {
      // The usage of an unreachable agent does not count its tasks.
      const lost = agent.state === 'UNREACHABLE' ? 'its unreachable tasks' : formatCountWithNoun(tasks, 'task');
      const volumes = formatCountWithNoun(networkVolumes.length, 'volume');
      if (change.powerOff?.isAlreadyGone) return `${dryRun ? 'would release' : 'Released'} ${volumes} of ${name}`;
      const released = change.powerOff ? `, and ${dryRun ? 'release' : 'released'} ${volumes}` : '';
      return `${dryRun ? 'would mark' : 'Marked'} ${name} gone, with ${lost}${released}`;
    }
  }
}
