/**
 * Plans and applies `agent drain`, `deactivate`, `reactivate` and `gone`, for the commands, the web UI and `top`. The
 * caller confirms the change between the two steps. The master validates and persists it.
 */
import { sh } from '../../../base/text/shell-word.js';
import type { ServicesClient } from '../../../services/api/services-client.js';
import type * as master from '../../../wire/gen/master.js';
import type { Agent } from '../../../wire/gen/mesoctl-api.js';
import { sendChange } from '../send-change.js';
import type { AgentSession, NoticeListener } from './agent-session.js';
import {
  type Evacuation,
  type EvacuationMonitor,
  type EvacuationOptions,
  type EvacuationOutcome,
  planEvacuation,
} from './evacuation.js';
import { checkPowerOff, type PowerOffOptions, sendPowerOff } from './power-off.js';
import { strandedWarning, warnAboutDrain, warnAboutVolumes } from './warnings.js';

export type AgentStateChange =
  | {
      readonly kind: 'drain';
      readonly maxGraceMs: number | undefined;
      readonly markGone: boolean;
      /** How to move apps first. Undefined with `--now`. */
      readonly evacuation?: EvacuationOptions | undefined;
    }
  | {
      readonly kind: 'deactivate' | 'reactivate' | 'gone';
      /** Only for `gone`: set with `--powered-off`. */
      readonly powerOff?: PowerOffOptions | undefined;
    };

export interface PlanOptions {
  /** Needed for a change that marks the agent gone. Resolves to undefined if the cluster runs no services. */
  readonly findScheduler?: (() => Promise<Pick<ServicesClient, 'volumes'> | undefined>) | undefined;
  readonly onNotice: NoticeListener;
}

export interface AgentChangePlan {
  readonly agent: Agent;
  readonly change: AgentStateChange;
  /** Undefined unless the change is a drain that waits for apps or jobs. */
  readonly evacuation: Evacuation | undefined;
  readonly movesApps: boolean;
  /** Whether a drain kills instances that it should move first, because the scheduler could not be queried. */
  readonly cannotMoveApps: boolean;
  /** The names of the volumes with a class on an agent that is marked gone. */
  readonly networkVolumes: readonly string[];
}

/** Reports what the change is going to do, and changes nothing. */
export async function planAgentChange(
  agent: Agent,
  change: AgentStateChange,
  { findScheduler, onNotice }: PlanOptions,
  session: AgentSession,
): Promise<AgentChangePlan> {
  if (change.kind === 'drain') await warnAboutDrain(agent, onNotice, session);
  const powerOff = powerOffOf(change);
  if (powerOff !== undefined) await checkPowerOff(agent, powerOff, session);
  const networkVolumes = isIrreversible(change) ? await warnAboutVolumes(agent, findScheduler, onNotice, session) : [];
  if (networkVolumes.length > 0 && powerOff === undefined)
    onNotice(strandedWarning(agent, networkVolumes, change.kind === 'drain'));
  const planned =
    change.kind === 'drain' && change.evacuation !== undefined
      ? await planEvacuation(agent, change.evacuation, onNotice, session)
      : undefined;
  const evacuation = planned === 'failed' ? undefined : planned;
  return {
    agent,
    change,
    evacuation,
    movesApps: evacuation?.movesApps === true,
    cannotMoveApps: planned === 'failed',
    networkVolumes,
  };
}

/** Rejects if the master would refuse the change. */
export function checkAgentChange(plan: AgentChangePlan, session: AgentSession): Promise<void> {
  return send(plan, { dryRun: true }, session);
}

/** Applies the change, unless the monitor interrupts it. Resolves to undefined if there was nothing to wait for. */
export async function applyAgentChange(
  plan: AgentChangePlan,
  monitor: EvacuationMonitor,
  session: AgentSession,
): Promise<EvacuationOutcome | undefined> {
  // Nothing moves for a drain that the master is going to refuse.
  if (plan.evacuation !== undefined) await checkAgentChange(plan, session);
  const outcome = await plan.evacuation?.run(monitor);
  if (outcome?.isInterrupted !== true) await send(plan, { dryRun: false }, session);
  return outcome;
}

/** Whether the change removes the agent permanently. */
export function isIrreversible(change: AgentStateChange): boolean {
  return change.kind === 'gone' || (change.kind === 'drain' && change.markGone);
}

export function powerOffOf(change: AgentStateChange): PowerOffOptions | undefined {
  return change.kind === 'gone' ? change.powerOff : undefined;
}

async function send(
  { agent, change }: AgentChangePlan,
  { dryRun }: { readonly dryRun: boolean },
  session: AgentSession,
): Promise<void> {
  const verifyCommand = sh`mesoctl agent show ${agent.agent_id.value}`;
  const powerOff = powerOffOf(change);
  if (!powerOff?.isAlreadyGone) await sendChange(callOf(agent, change), { dryRun, verifyCommand }, session);
  if (powerOff !== undefined && !dryRun) await sendPowerOff(agent, powerOff, session);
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
