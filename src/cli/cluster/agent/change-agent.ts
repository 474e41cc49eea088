/**
 * Implements `agent drain`, `deactivate`, `reactivate` and `gone`. A drain that kills tasks needs a y/N confirmation;
 * permanent removal requires typing the agent's name. The master validates and persists the change, so a drain
 * continues after the command exits. Before a drain, the command waits for apps to move (`evacuation.ts`).
 */

import { MesoError } from '../../../base/error.js';
import { formatCountWithNoun } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import type { ServicesClient } from '../../../services/api/services-client.js';
import type * as master from '../../../wire/gen/master.js';
import type { Agent } from '../../../wire/gen/mesoctl-api.js';
import { confirm, confirmByName } from '../../shared/input/confirm.js';
import { fetchClusterDisplayName } from '../../shared/sessions/cluster-name.js';
import { AGENT_REFERENCE_KIND, resolveReference } from '../../shared/sessions/resolve-reference.js';
import { sendChange } from '../../shared/sessions/send-change.js';
import { type ClusterSession, withinTimeout } from '../../shared/sessions/session.js';
import { warnAboutDrain, warnAboutVolumes } from './drain-warning.js';
import { type EvacuationOptions, type EvacuationOutcome, planEvacuation } from './evacuation.js';

export type AgentStateChange =
  | {
      readonly kind: 'drain';
      readonly maxGraceMs: number | undefined;
      readonly markGone: boolean;
      /** How to move apps first. Undefined with `--now`. */
      readonly evacuation?: EvacuationOptions | undefined;
    }
  | { readonly kind: 'deactivate' | 'reactivate' | 'gone' };

export interface ChangeAgentOptions {
  readonly reference: string;
  readonly dryRun: boolean;
  readonly json: boolean;
  readonly yes: boolean;
  readonly noInput: boolean;
  /** Value of `--confirm`: the agent's name, which replaces the prompt. */
  readonly confirm: string | undefined;
  /** Needed for a change that marks the agent gone. Resolves to undefined if the cluster runs no services. */
  readonly findScheduler?: () => Promise<Pick<ServicesClient, 'volumes'> | undefined>;
}

type MessageOptions = ChangeAgentOptions & { readonly movesApps: boolean };

/** JSON output, specified by docs/schemas/agent-drain.json. */
interface ChangeResult {
  readonly id: string;
  readonly hostname: string | null;
  readonly change: AgentStateChange['kind'];
  /** Number of live tasks on the agent before the change. */
  readonly tasks: number;
  readonly dry_run: boolean;
  /** Set if the drain waited for apps or jobs. */
  readonly deadline_expired?: boolean | undefined;
}

/** Applies a state change to an agent and returns the exit status. */
export async function changeAgentState(
  change: AgentStateChange,
  options: ChangeAgentOptions,
  session: ClusterSession,
): Promise<number> {
  const { client, console, timeoutMs } = session;
  const { agent } = await withinTimeout(timeoutMs, 'the agent', (signal) =>
    resolveReference(client, AGENT_REFERENCE_KIND, options.reference, {
      signal,
      isDestructive: change.kind === 'gone' || change.kind === 'drain',
      isStrict: isIrreversible(change),
    }),
  );
  if (agent === undefined) throw new MesoError('PROTOCOL', 'the FIND response contains no agent');
  const { dryRun } = options;
  const verifyCommand = sh`mesoctl agent show ${agent.agent_id.value}`;
  if (change.kind === 'drain') await warnAboutDrain(agent, session);
  if (isIrreversible(change)) await warnAboutVolumes(agent, options.findScheduler, session);
  const evacuation =
    change.kind === 'drain' && change.evacuation !== undefined
      ? await planEvacuation(agent, change.evacuation, session)
      : undefined;
  const movesApps = evacuation?.movesApps === true;
  if (!dryRun && !(await confirmChange(agent, change, { ...options, movesApps }, session))) return 1;
  let outcome: EvacuationOutcome | undefined;
  if (evacuation !== undefined && !dryRun) {
    // Nothing moves for a drain that the master is going to refuse.
    await sendChange(callOf(agent, change), { dryRun: true, verifyCommand }, session);
    outcome = await evacuation.run();
    if (outcome.interruptedBy !== undefined) return 128 + outcome.interruptedBy;
  }
  await sendChange(callOf(agent, change), { dryRun, verifyCommand }, session);
  const result: ChangeResult = {
    id: agent.agent_id.value,
    hostname: agent.hostname ?? null,
    change: change.kind,
    tasks: agent.usage?.tasks ?? 0,
    dry_run: dryRun,
    deadline_expired: outcome?.isDeadlineExpired,
  };
  await console.print(
    options.json
      ? `${JSON.stringify(result, null, 2)}\n`
      : textOf(outcome?.agent ?? agent, change, { ...options, movesApps }),
  );
  return 0;
}

/** Whether the change removes the agent permanently. */
function isIrreversible(change: AgentStateChange): boolean {
  return change.kind === 'gone' || (change.kind === 'drain' && change.markGone);
}

async function confirmChange(
  agent: Agent,
  change: AgentStateChange,
  options: MessageOptions,
  session: ClusterSession,
): Promise<boolean> {
  const tasks = agent.usage?.tasks ?? 0;
  if (!isIrreversible(change) && (change.kind !== 'drain' || tasks === 0)) return true;
  const cluster = await fetchClusterDisplayName(session);
  const consequences =
    tasks === 0 ? [] : [`${formatCountWithNoun(tasks, 'task')} will be ${options.movesApps ? 'moved or ' : ''}killed`];
  if (!isIrreversible(change))
    return confirm({ text: `Drain ${nameOf(agent)} on ${cluster}?`, items: consequences }, options, session);
  const text = `${change.kind === 'gone' ? 'Mark' : 'Drain and mark'} ${nameOf(agent)} on ${cluster} gone?`;
  const items = [
    ...consequences,
    'the agent can never re-register under this ID; apps outside projects replace its persistent volumes with empty ones',
  ];
  const name = agent.hostname ?? agent.agent_id.value;
  if (options.yes && options.confirm === undefined)
    throw new MesoError('BAD_INPUT', `${text} This requires --confirm instead of --yes; nothing was changed.`, {
      details: { question: text, items },
      suggestions: [sh`--confirm ${name}`, '--dry-run to preview the change'],
    });
  return confirmByName({ text, items, name }, options, session.console);
}

function callOf({ agent_id }: Agent, change: AgentStateChange): master.Call {
  switch (change.kind) {
    case 'drain': {
      const { maxGraceMs, markGone: mark_gone } = change;
      const max_grace_period = maxGraceMs === undefined ? undefined : durationOf(maxGraceMs);
      return { type: 'DRAIN_AGENT', drain_agent: { agent_id, max_grace_period, mark_gone } };
    }
    case 'deactivate':
      return { type: 'DEACTIVATE_AGENT', deactivate_agent: { agent_id } };
    case 'reactivate':
      return { type: 'REACTIVATE_AGENT', reactivate_agent: { agent_id } };
    case 'gone':
      return { type: 'MARK_AGENT_GONE', mark_agent_gone: { agent_id } };
  }
}

function durationOf(ms: number): { readonly seconds: number; readonly nanos: number } {
  const seconds = Math.floor(ms / 1000);
  return { seconds, nanos: Math.round((ms - seconds * 1000) * 1e6) };
}

function textOf(agent: Agent, change: AgentStateChange, { dryRun, movesApps }: MessageOptions): string {
  const name = nameOf(agent);
  const tasks = agent.usage?.tasks ?? 0;
  const runOn = tasks === 0 ? '' : `; ${formatCountWithNoun(tasks, 'task')} still running`;
  switch (change.kind) {
    case 'drain': {
      const after = change.markGone ? '; it will then be marked gone' : '';
      if (dryRun)
        return `would drain ${name}, ${movesApps ? 'move or ' : ''}kill ${formatCountWithNoun(tasks, 'task')}${change.markGone ? ' and mark it gone' : ''}\n`;
      return tasks === 0
        ? `Draining ${name}: no tasks left${after}\n`
        : `Draining ${name}: ${formatCountWithNoun(tasks, 'task')} left${after}\n`;
    }
    case 'deactivate':
      return dryRun
        ? `would deactivate ${name}${runOn}\n`
        : `Deactivated ${name}: its resources are no longer offered${runOn}\n`;
    case 'reactivate':
      return dryRun ? `would reactivate ${name}\n` : `Reactivated ${name}: its resources are offered again\n`;
    case 'gone': {
      // The usage of an unreachable agent does not count its tasks.
      const lost = agent.state === 'UNREACHABLE' ? 'its unreachable tasks' : formatCountWithNoun(tasks, 'task');
      return `${dryRun ? 'would mark' : 'Marked'} ${name} gone, with ${lost}\n`;
    }
  }
}

function nameOf({ agent_id, hostname }: Agent): string {
  return hostname === undefined || hostname === '' ? agent_id.value : `${hostname} (${agent_id.value})`;
}
