/** Drains, deactivates, reactivates and removes agents. A drain continues with its user's credentials if the tab closes. */
import { z } from 'zod';
import { MesoError } from '../../../base/error.js';
import { withinTimeout } from '../../../client/within-timeout.js';
import { findServicesClient } from '../../../services/api/connection/find-client.js';
import type { EvacuatedTask } from '../../../services/api/reports.js';
import { failureText } from '../../control/failure-text.js';
import {
  AgentChanger,
  type AgentChangerSession,
  type BackgroundDrain,
  previewAgentChange,
} from '../../operations/agents/agent-changer.js';
import { describeAwaited, describeObstacles } from '../../operations/agents/evacuation-text.js';
import type { DrainProgress, ServedDrain } from '../../web/drain-protocol.js';
import * as field from '../read-message.js';
import { defineRequest, type RequestHandler } from '../request-handler.js';
import type { BrowserClientContext } from '../subscriptions/subscription.js';
import { findScheduler, masterSessionOf } from './cluster-access.js';

/** Short, because the page shows the previous state of the drain while a scheduler that is down is queried. */
const OBSTACLES_TIMEOUT_MS = 3_000;

const duration = z.string().max(64).optional();
const CHANGE_FIELDS = {
  agentId: field.text.min(1),
  kind: z.enum(['drain', 'deactivate', 'reactivate', 'gone']),
  now: z.boolean().optional(),
  deadline: duration,
  maxGrace: duration,
  poweredOff: z.boolean().optional(),
};

/** All browser clients of this master share the drains. */
const changer = new AgentChanger();

export const DRAIN_REQUESTS: readonly RequestHandler[] = [
  defineRequest('previewAgentChange', CHANGE_FIELDS, (context, request) =>
    previewAgentChange(request, sessionOf(context)),
  ),
  defineRequest('changeAgent', { ...CHANGE_FIELDS, acceptsUnmovedApps: z.boolean() }, async (context, request) => {
    const { accepted, ended } = changer.start(request, sessionOf(context));
    context.keepRunning?.(ended);
    return (await accepted).join('. Warning: ');
  }),
  defineRequest('drainProgress', { agentId: field.text }, fetchDrainProgress),
];

function sessionOf(context: BrowserClientContext): AgentChangerSession {
  return {
    ...masterSessionOf(context),
    nowMs: () => context.clock.unixMs(),
    findScheduler: () => findScheduler(context),
    displayName: (agentId) => context.model.displayNames?.ofId(agentId),
  };
}

async function fetchDrainProgress(
  context: BrowserClientContext,
  { agentId }: { readonly agentId: string },
): Promise<DrainProgress> {
  const row = context.model.tables.agents.get(agentId);
  const tasks = row?.agent.state === 'DEACTIVATED' ? await fetchVisibleTasks(context, agentId) : [];
  const drain = row && changer.drainOf(agentId, context.clock.unixMs());
  return {
    agentId,
    drain: drain === undefined ? null : toServedDrain(drain, context),
    isMoving: tasks.some(({ state }) => state === 'moving'),
    obstacles: describeObstacles(tasks),
  };
}

/** Queries the scheduler as the page's user, who may see fewer apps than the user who started the drain. */
async function fetchVisibleTasks(context: BrowserClientContext, agentId: string): Promise<readonly EvacuatedTask[]> {
  try {
    return await withinTimeout(OBSTACLES_TIMEOUT_MS, 'the built-in scheduler', async (signal) => {
      const scheduler = await findServicesClient(context, signal);
      return (await scheduler?.evacuation(agentId, signal))?.tasks ?? [];
    });
  } catch (error) {
    if (error instanceof MesoError) return [];
    throw error;
  }
}

function toServedDrain(
  { awaited, deadlineAtMs, end, warnings }: BackgroundDrain,
  { model }: BrowserClientContext,
): ServedDrain | null {
  if (end === undefined)
    return {
      state: 'waiting',
      awaited: describeAwaited(awaited),
      deadlineAt: model.masterTime(deadlineAtMs),
      warnings,
    };
  const endedAt = model.masterTime(end.atMs);
  if (end.state === 'failed') return { state: 'failed', endedAt, reason: failureText(end.error), warnings };
  return end.state === 'accepted' ? { state: 'accepted', endedAt, warnings } : null;
}
