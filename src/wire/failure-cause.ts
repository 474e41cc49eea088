/** Classifies the task failures that a setting or an operator can fix, and that the task's log does not explain. Pure. */
import type * as mesos from './gen/mesos.js';

/** Failure causes that agents report in a status label, because Mesos has no status reason for them. */
const LABELLED_CAUSES = ['pids-limit', 'docker-engine'] as const;
/** Marks a launch failure as caused by the image. Its `FailureCause` remains `launch`. */
const IMAGE_CAUSE = 'image';
const CAUSE_LABEL = 'mesoctl.failure-cause';

export type LabelledCause = (typeof LABELLED_CAUSES)[number];
export type ReportedCause = LabelledCause | typeof IMAGE_CAUSE;
export type FailureCause = LabelledCause | 'memory-limit' | 'disk-limit' | 'launch';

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

/** Whether the task failed because its image could not be provided. Agents before 0.3.0 do not report that. */
export function isImageFailure({ labels }: Pick<mesos.TaskStatus, 'labels'>): boolean {
  return labels?.labels?.some(({ key, value }) => key === CAUSE_LABEL && value === IMAGE_CAUSE) === true;
}

export function parseFailureCause({
  labels,
  reason,
}: Pick<mesos.TaskStatus, 'labels' | 'reason'>): FailureCause | undefined {
  const value = labels?.labels?.find(({ key }) => key === CAUSE_LABEL)?.value;
  return parseLabelledCause(value) ?? (reason && CAUSES_BY_REASON[reason]);
}
