/**
 * Implements `agent drain`, `deactivate`, `reactivate` and `gone`. A drain that kills tasks needs a y/N confirmation;
 * permanent removal requires typing the agent's name. The master validates and persists the change, so a drain
 * continues after the command exits. Before a drain, the command waits for apps to move.
 */

import { MesoError } from '../../../base/error.js';
import { sh } from '../../../base/text/shell-word.js';
import type { ServicesClient } from '../../../services/api/services-client.js';
import {
  type AgentChangePlan,
  type AgentStateChange,
  applyAgentChange,
  checkAgentChange,
  isIrreversible,
  planAgentChange,
  powerOffOf,
} from '../../../views/operations/agents/agent-change.js';
import { describeConsequences, describeOutcome } from '../../../views/operations/agents/agent-change-text.js';
import { findStrandedAgent } from '../../../views/operations/agents/power-off.js';
import type { Agent } from '../../../wire/gen/mesoctl-api.js';
import { confirm, confirmByName } from '../../shared/input/confirm.js';
import { fetchClusterDisplayName } from '../../shared/sessions/cluster-name.js';
import { AGENT_REFERENCE_KIND, resolveReference } from '../../shared/sessions/resolve-reference.js';
import { type ClusterSession, withinTimeout } from '../../shared/sessions/session.js';
import { DrainProgress } from './drain-progress.js';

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
  /** The names of the volumes that `--powered-off` releases. */
  readonly released_volumes?: readonly string[] | undefined;
}

/** Applies a state change to an agent and returns the exit status. */
export async function changeAgentState(
  requested: AgentStateChange,
  options: ChangeAgentOptions,
  session: ClusterSession,
): Promise<number> {
  const { console } = session;
  const { agent, change } = await resolveAgent(requested, options.reference, session);
  const { dryRun, findScheduler } = options;
  const progress = new DrainProgress(agent, session);
  const plan = await planAgentChange(agent, change, { findScheduler, onNotice: progress.onNotice }, session);
  if (dryRun) await checkAgentChange(plan, session);
  else if (!(await confirmChange(plan, options, session))) return 1;
  const outcome = dryRun ? undefined : await applyAgentChange(plan, progress, session);
  if (outcome?.isInterrupted === true) return progress.reportInterrupt();
  const result: ChangeResult = {
    id: agent.agent_id.value,
    hostname: agent.hostname ?? null,
    change: change.kind,
    tasks: agent.usage?.tasks ?? 0,
    dry_run: dryRun,
    deadline_expired: outcome?.isDeadlineExpired,
    released_volumes: powerOffOf(change) && plan.networkVolumes,
  };
  const latest = outcome?.agent ?? agent;
  await console.print(
    options.json
      ? `${JSON.stringify(result, null, 2)}\n`
      : `${describeOutcome(latest, plan, { dryRun, name: nameOf(latest) })}\n`,
  );
  return 0;
}

async function resolveAgent(
  change: AgentStateChange,
  reference: string,
  session: ClusterSession,
): Promise<{ readonly agent: Agent; readonly change: AgentStateChange }> {
  const powerOff = powerOffOf(change);
  const stranded = powerOff && (await findStrandedAgent(reference, powerOff, session));
  if (powerOff && stranded)
    return {
      agent: stranded.agent,
      change: { kind: 'gone', powerOff: { ...powerOff, isAlreadyGone: stranded.isAlreadyGone } },
    };
  const { agent } = await withinTimeout(session.timeoutMs, 'the agent', (signal) =>
    resolveReference(session.client, AGENT_REFERENCE_KIND, reference, {
      signal,
      isDestructive: change.kind === 'gone' || change.kind === 'drain',
      isStrict: isIrreversible(change),
    }),
  );
  if (agent === undefined) throw new MesoError('PROTOCOL', 'the FIND response contains no agent');
  return { agent, change };
}

async function confirmChange(
  plan: AgentChangePlan,
  options: ChangeAgentOptions,
  session: ClusterSession,
): Promise<boolean> {
  const { agent, change } = plan;
  const items = describeConsequences(plan);
  if (items.length === 0) return true;
  const cluster = await fetchClusterDisplayName(session);
  if (!isIrreversible(change))
    return confirm({ text: `Drain ${nameOf(agent)} on ${cluster}?`, items }, options, session);
  const state = powerOffOf(change) ? 'gone and powered off' : 'gone';
  const text = `${change.kind === 'gone' ? 'Mark' : 'Drain and mark'} ${nameOf(agent)} on ${cluster} ${state}?`;
  const name = agent.hostname ?? agent.agent_id.value;
  if (options.yes && options.confirm === undefined)
    throw new MesoError('BAD_INPUT', `${text} This requires --confirm instead of --yes; nothing was changed.`, {
      details: { question: text, items },
      suggestions: [sh`--confirm ${name}`, '--dry-run to preview the change'],
    });
  return confirmByName({ text, items, name }, options, session.console);
}

function nameOf({ agent_id, hostname }: Agent): string {
  return hostname === undefined || hostname === '' ? agent_id.value : `${hostname} (${agent_id.value})`;
}
