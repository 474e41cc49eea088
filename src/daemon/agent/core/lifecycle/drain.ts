/**
 * Drains the agent: kills its tasks within the operator's maximum grace period and rejects new ones. The drain is
 * checkpointed before the first signal, and lasts until a master registers the agent without requesting it again. See
 * src/wire/proto/DESIGN.md#draining.
 */
import type * as link from '../../../../wire/gen/mesoctl-link.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { killGraceMs, type StopRequest, stopTask } from '../executors/stop.js';
import type { TaskRun } from '../model/task-run.js';
import { checkpointAgentRecord } from '../step/context.js';
import { liveTasks } from '../step/live.js';
import type { TaskContext } from '../tasks/context.js';
import { durationMs } from '../tasks/durations.js';

export function drainAgent(context: TaskContext, { config, stopped_by }: link.DrainAgent): void {
  const { now, out, state } = context;
  state.drain = { config, startedAtMs: state.drain?.startedAtMs ?? now.unixMs, confirmed: true };
  checkpointAgentRecord(context);
  out.log('info', 'draining agent; killing all tasks', { tasks: liveTasks(state).length });
  killAll(
    context,
    stopped_by === undefined ? undefined : { text: `was stopped by ${stopped_by}, who drained its agent`, stopped_by },
  );
}

/** Resumes the drain of an earlier agent process. */
export function resumeDrain(context: TaskContext): void {
  if (context.state.drain !== undefined) killAll(context);
}

/**
 * Marks the drain as unconfirmed after registration. A master that still wants it repeats the request before anything
 * else.
 */
export function onRegisteredWhileDraining({ state }: TaskContext): void {
  if (state.drain !== undefined) state.drain = { ...state.drain, confirmed: false };
}

/** Stops draining if the master has not confirmed the drain since registration. Returns whether it stopped. */
export function cancelDrainIfUnconfirmed(context: TaskContext): boolean {
  const { out, state } = context;
  if (state.drain === undefined || state.drain.confirmed) return false;
  state.drain = undefined;
  checkpointAgentRecord(context);
  out.log('info', 'agent is no longer draining', {});
  return true;
}

function killAll(context: TaskContext, explanation?: link.KillCause): void {
  const config = context.state.drain?.config;
  if (config === undefined) return;
  for (const task of liveTasks(context.state))
    stopTask(context, task, { ...drainRequest(context, task, config), explanation });
}

function drainRequest(context: TaskContext, task: TaskRun, config: mesos.DrainConfig): StopRequest {
  const graceMs = drainGraceMs(context, task, config);
  const policy =
    config.max_grace_period === undefined ? undefined : { grace_period: { nanoseconds: Math.round(graceMs * 1e6) } };
  return { cause: 'AGENT_DRAINING', graceMs, policy };
}

/** Returns the task's grace period, capped at the drain's maximum. */
function drainGraceMs(context: TaskContext, task: TaskRun, config: mesos.DrainConfig): number {
  const ownMs = durationMs(task.info.kill_policy?.grace_period);
  const maxMs = durationMs(config.max_grace_period);
  if (maxMs === undefined) return killGraceMs(context, task, undefined);
  return ownMs === undefined ? maxMs : Math.min(ownMs, maxMs);
}
