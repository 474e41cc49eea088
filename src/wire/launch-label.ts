/** What `task launch` says of its frameworks and tasks by labels, for which the messages of Mesos have no field. */
import type * as mesos from './gen/mesos.js';

export const LAUNCH_LABEL = 'mesoctl.task-launch';

/** Whether it was left alone with its task on purpose: nobody is missing where nobody is connected. */
export function isDetachedLaunch(labels: mesos.Labels | undefined): boolean {
  return (labels?.labels ?? []).some(({ key, value }) => key === LAUNCH_LABEL && value === 'detached');
}

/** Of a task whose standard input somebody will attach to; an older agent gives it none. A terminal needs no label. */
export const INPUT_LABEL: mesos.Label = { key: 'mesoctl.standard-input', value: 'attached' };

export function takesInput(labels: mesos.Labels | undefined): boolean {
  return (labels?.labels ?? []).some(({ key, value }) => key === INPUT_LABEL.key && value === INPUT_LABEL.value);
}

/** Marks a task whose output a client reads with READ_OUTPUT. The task waits for that client instead of losing output to log rotation. */
export const OUTPUT_LABEL = { key: 'mesoctl.standard-output', value: 'attached' } as const;

export function hasAttachedOutput(labels: mesos.Labels | undefined): boolean {
  return (labels?.labels ?? []).some(({ key, value }) => key === OUTPUT_LABEL.key && value === OUTPUT_LABEL.value);
}
