/** Labels that `task launch` sets on its frameworks and tasks, for settings that have no Mesos field. */
import type * as mesos from './gen/mesos.js';

export const CLI_LAUNCH_LABEL_KEY = 'mesoctl.task-launch';

/** Whether `task launch` created the framework. */
export function isCliLaunchFramework(labels: mesos.Labels | undefined): boolean {
  return (labels?.labels ?? []).some(({ key }) => key === CLI_LAUNCH_LABEL_KEY);
}

/** Whether `task launch --detach` created the framework, which is then expected to be disconnected. */
export function isDetachedCliLaunch(labels: mesos.Labels | undefined): boolean {
  return (labels?.labels ?? []).some(({ key, value }) => key === CLI_LAUNCH_LABEL_KEY && value === 'detached');
}

/**
 * Marks a task whose stdin a client will attach to. Older agents ignore it. A task with a terminal does not need it.
 */
export const ATTACHED_INPUT_LABEL: mesos.Label = { key: 'mesoctl.standard-input', value: 'attached' };

export function hasAttachedInput(labels: mesos.Labels | undefined): boolean {
  return (labels?.labels ?? []).some(
    ({ key, value }) => key === ATTACHED_INPUT_LABEL.key && value === ATTACHED_INPUT_LABEL.value,
  );
}

/** Marks a task whose output a client reads with READ_OUTPUT. The task waits for that client instead of losing output to log rotation. */
export const ATTACHED_OUTPUT_LABEL = { key: 'mesoctl.standard-output', value: 'attached' } as const;

export function hasAttachedOutput(labels: mesos.Labels | undefined): boolean {
  return (labels?.labels ?? []).some(
    ({ key, value }) => key === ATTACHED_OUTPUT_LABEL.key && value === ATTACHED_OUTPUT_LABEL.value,
  );
}

/**
 * Label for tasks started with `task launch --network host`. It stops the team's default network from being applied.
 */
export const HOST_NETWORK_LABEL = { key: 'mesoctl.host-network', value: 'true' } as const;
