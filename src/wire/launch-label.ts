/** Labels that `task launch` sets on its frameworks and tasks, for settings that have no Mesos field. */
import type * as mesos from './gen/mesos.js';

export const LAUNCH_LABEL = 'mesoctl.task-launch';

/** Whether `task launch` created the framework. */
export function isTaskLaunch(labels: mesos.Labels | undefined): boolean {
  return (labels?.labels ?? []).some(({ key }) => key === LAUNCH_LABEL);
}

/** Whether `task launch --detach` created the framework, which is then expected to be disconnected. */
export function isDetachedLaunch(labels: mesos.Labels | undefined): boolean {
  return (labels?.labels ?? []).some(({ key, value }) => key === LAUNCH_LABEL && value === 'detached');
}

/**
 * Marks a task whose stdin a client will attach to. Older agents ignore it. A task with a terminal does not need it.
 */
export const INPUT_LABEL: mesos.Label = { key: 'mesoctl.standard-input', value: 'attached' };

export function takesInput(labels: mesos.Labels | undefined): boolean {
  return (labels?.labels ?? []).some(({ key, value }) => key === INPUT_LABEL.key && value === INPUT_LABEL.value);
}

/** Marks a task whose output a client reads with READ_OUTPUT. The task waits for that client instead of losing output to log rotation. */
export const OUTPUT_LABEL = { key: 'mesoctl.standard-output', value: 'attached' } as const;

export function hasAttachedOutput(labels: mesos.Labels | undefined): boolean {
  return (labels?.labels ?? []).some(({ key, value }) => key === OUTPUT_LABEL.key && value === OUTPUT_LABEL.value);
}
