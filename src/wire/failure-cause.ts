/** Classifies the task failures that a setting or an operator can fix, and that the task's log does not explain. Pure. */
import type * as mesos from './gen/mesos.js';

/** Failure causes that agents report in a status label, because Mesos has no status reason for them. */
const LABELLED_CAUSES = ['pids-limit', 'docker-engine', 'host-memory'] as const;
/** The inputs that a launch can fail to download. The `FailureCause` of either failure is `launch`. */
const LAUNCH_INPUTS = ['image', 'files'] as const;
const CAUSE_LABEL = 'mesoctl.failure-cause';
const REGISTRY_LABEL = 'mesoctl.unavailable-registry';
const MAX_REGISTRY_LENGTH = 260;
/** Marks a launch whose image is named by the digest of an index that lacks the agent's platform. */
export const MISSING_PLATFORM_LABEL: mesos.Label = { key: 'mesoctl.missing-platform', value: 'true' };

export type LabelledCause = (typeof LABELLED_CAUSES)[number];
export type LaunchInput = (typeof LAUNCH_INPUTS)[number];
/** A failure cause that an agent reports. `sandbox` means that it cannot create a sandbox for any task. */
export type ReportedCause = LabelledCause | LaunchInput | 'sandbox';
export type FailureCause = LabelledCause | 'memory-limit' | 'disk-limit' | 'launch' | 'drain';

const CAUSES_BY_REASON: Readonly<Partial<Record<mesos.TaskStatus_Reason, FailureCause>>> = {
  REASON_CONTAINER_LIMITATION_MEMORY: 'memory-limit',
  REASON_CONTAINER_LIMITATION_DISK: 'disk-limit',
  REASON_CONTAINER_LAUNCH_FAILED: 'launch',
};

export function failureCauseLabel(cause: ReportedCause): mesos.Label {
  return { key: CAUSE_LABEL, value: cause };
}

/** Parses a failure cause label. Returns undefined for an unknown cause, such as one from a later release. */
export function parseLabelledCause(text: string | undefined): LabelledCause | undefined {
  return LABELLED_CAUSES.find((cause) => cause === text);
}

/** Returns the input that the task's launch could not obtain. Agents before 0.3.0 do not report that. */
export function findMissingLaunchInput({ labels }: Pick<mesos.TaskStatus, 'labels'>): LaunchInput | undefined {
  const value = causeLabelIn(labels);
  return LAUNCH_INPUTS.find((input) => input === value);
}

export function isImageFailure(status: Pick<mesos.TaskStatus, 'labels'>): boolean {
  return findMissingLaunchInput(status) === 'image';
}

export function unavailableRegistryLabel(registry: string): mesos.Label {
  return { key: REGISTRY_LABEL, value: registry };
}

/** Returns the registry that was unreachable, overloaded or throttling when the task's image was pulled. */
export function findUnavailableRegistry({ labels }: Pick<mesos.TaskStatus, 'labels'>): string | undefined {
  return labels?.labels?.find(({ key }) => key === REGISTRY_LABEL)?.value?.slice(0, MAX_REGISTRY_LENGTH);
}

export function isPlatformMissing({ labels }: Pick<mesos.TaskStatus, 'labels'>): boolean {
  return labels?.labels?.some(({ key }) => key === MISSING_PLATFORM_LABEL.key) === true;
}

export function isSandboxFault({ labels }: Pick<mesos.TaskStatus, 'labels'>): boolean {
  return causeLabelIn(labels) === 'sandbox';
}

export function parseFailureCause({
  labels,
  reason,
}: Pick<mesos.TaskStatus, 'labels' | 'reason'>): FailureCause | undefined {
  return parseLabelledCause(causeLabelIn(labels)) ?? (reason && CAUSES_BY_REASON[reason]);
}

function causeLabelIn(labels: mesos.Labels | undefined): string | undefined {
  return labels?.labels?.find(({ key }) => key === CAUSE_LABEL)?.value;
}
