/**
 * Stops all tasks before the machine powers off, each with its own signal and grace period, and then stops the agent.
 * Unlike in a permanent shutdown, the agent keeps its id and sends status updates. Undelivered updates are sent after
 * the next boot.
 */
import { killContainer } from '../executors/kill.js';
import { killGraceMs, shutdownGraceMs } from '../executors/stop.js';
import { DESTROY_TIMEOUT_MS, FINAL_UPDATES_TIMEOUT_MS } from '../limits.js';
import { findCustomExecutorSession, getContainerExecutor, listContainerTasks } from '../step/live.js';
import type { TaskContext } from '../tasks/context.js';
import { setFull } from './resource-pressure.js';

export function beginMachineShutdown(context: TaskContext): void {
  const { now, out, state, timers } = context;
  if (state.ending !== undefined || state.machineShutdown !== undefined) return;
  state.machineShutdown = 'stopping';
  out.log('info', 'stopping all tasks for a shutdown of the machine', { containers: state.liveContainers.size });
  // Reports the agent as full, so that masters of any release stop offering it and replacement tasks go elsewhere.
  setFull(context, 'the machine is shutting down');
  let longestMs = 0;
  for (const container of [...state.liveContainers.values()]) {
    const isCustom = findCustomExecutorSession(state, container) !== undefined;
    const graceMs = listContainerTasks(state, container).reduce(
      (ms, task) => Math.max(ms, killGraceMs(context, task, undefined)),
      isCustom ? shutdownGraceMs(context, getContainerExecutor(state, container)) : 0,
    );
    // A kill in progress keeps its cause and its deadline.
    const { kill } = container;
    if (kill === undefined) killContainer(context, container, { cause: 'AGENT_SHUTDOWN', graceMs });
    longestMs = Math.max(longestMs, kill === undefined ? graceMs : kill.deadlineAtMs - kill.startedAtMs);
  }
  timers.arm(now.monotonicMs + longestMs + DESTROY_TIMEOUT_MS, { kind: 'machine-shutdown-timeout' });
}

/**
 * Stops the agent once all tasks have exited and, if a master is connected, their final updates are acknowledged or
 * time out. Called at the end of every step.
 */
export function advanceMachineShutdown(context: TaskContext): void {
  const { now, operations, state, streams, timers } = context;
  if (state.machineShutdown === 'stopping' && state.liveContainers.size === 0 && !operations.isBusy) {
    state.machineShutdown = 'reporting';
    timers.arm(now.monotonicMs + FINAL_UPDATES_TIMEOUT_MS, { kind: 'machine-shutdown-timeout' });
  }
  if (state.machineShutdown === 'reporting' && (!state.registered || streams.pendingCount === 0))
    finishMachineShutdown(context);
}

export function finishMachineShutdown({ out, state }: TaskContext): void {
  if (state.machineShutdown === 'done' || state.ending !== undefined) return;
  state.machineShutdown = 'done';
  if (state.liveContainers.size > 0)
    out.log('warn', 'exiting although SIGKILL has not ended all containers; check for a hung file system', {
      containers: state.liveContainers.size,
    });
  out.emit({ type: 'afterPersist', kind: 'end', end: { kind: 'stopped' } });
}
