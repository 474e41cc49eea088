/**
 * The task labels that the master reads when it holds resources, preempts tasks, charges usage or resolves secrets. The
 * scheduler adds them; definitions cannot set them.
 */
import { SECRET_OWNER_LABEL } from '../../../security/secrets/job-tie.js';
import {
  BORROWS_LABEL,
  EXPECTED_SECONDS_LABEL,
  GANG_LABEL,
  LONG_RUNNING_LABEL,
  PREEMPTIBLE_LABEL,
  PRIORITY,
  PRIORITY_LABEL,
} from '../../../wire/claims.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { ACCOUNT_LABEL } from '../../../wire/usage.js';
import type { SchedulingTraits } from '../placement.js';

const VALUES = new Map<string, (traits: SchedulingTraits) => string | number | boolean | undefined>([
  [PRIORITY_LABEL, ({ priority }) => priority !== PRIORITY.default && priority],
  [PREEMPTIBLE_LABEL, ({ isPreemptible }) => isPreemptible],
  [BORROWS_LABEL, ({ borrows }) => borrows],
  [GANG_LABEL, ({ gangId }) => gangId],
  [LONG_RUNNING_LABEL, ({ isLongRunning }) => isLongRunning],
  [EXPECTED_SECONDS_LABEL, ({ maxRuntime }) => maxRuntime?.isEnforced === false && maxRuntime.seconds],
  [ACCOUNT_LABEL, ({ account }) => account],
  [SECRET_OWNER_LABEL, ({ secretOwner }) => secretOwner],
]);

/**
 * Adds the labels for `traits` to those of a definition, and drops the definition's own values for those keys. All
 * accounts share this framework, so a task could otherwise join another account's gang, or be charged to that account.
 */
export function withClaimLabels(own: readonly mesos.Label[], traits: SchedulingTraits | undefined): mesos.Label[] {
  const labels = own.filter(({ key }) => !VALUES.has(key));
  for (const [key, read] of VALUES) {
    const value = traits && read(traits);
    if (value !== undefined && value !== false) labels.push({ key, value: String(value) });
  }
  return labels;
}
