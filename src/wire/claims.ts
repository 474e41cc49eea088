/** The limits of claims, and the task labels that holding and preemption read. Any framework may set the labels. */

/** An integer from 1 to 100. A task without a valid value has the default priority. */
export const PRIORITY_LABEL = 'mesoctl.priority';
/** `true` allows the master to kill the task for a claim. */
export const PREEMPTIBLE_LABEL = 'mesoctl.preemptible';
/** The tasks of a framework that have the same value are preempted together or not at all. */
export const GANG_LABEL = 'mesoctl.gang';
/** `true` means that a claim must not wait for the task to finish. */
export const LONG_RUNNING_LABEL = 'mesoctl.long_running';

export const PRIORITY = { min: 1, default: 50, max: 100 } as const;

export const CLAIM_LIMITS = {
  claims: 1000,
  pieces: 1000,
  resources: 16,
  excludedAgents: 10_000,
  nameChars: 255,
} as const;
