/** The status labels and the file by which an agent reports how it ran, checked and stopped a task. Pure. */
import type * as mesos from './gen/mesos.js';

/** The sandbox file that holds the last output line of a task's health check while the check fails. */
export const CHECK_OUTPUT_FILE = '.mesoctl-health-check';

const KILLED_LABEL = 'mesoctl.killed-after-grace-seconds';
const STOPPED_BY_LABEL = 'mesoctl.stopped-by';
const HEALTH_CHECK_LABEL = 'mesoctl.image-health-check';
const ENTRYPOINT_LABEL = 'mesoctl.bypassed-entrypoint';
const VOLUME_LABEL = 'mesoctl.unbacked-volume';

export interface TaskNotices {
  /** The grace period that expired before the agent sent SIGKILL. Only a terminal status has it. */
  readonly killedAfterGraceSeconds?: number | undefined;
  /** The operator who killed the task of a job, drained its agent or marked it gone. Only a terminal status has it. */
  readonly stoppedBy?: string | undefined;
  /** Whether the agent runs the image's HEALTHCHECK, and so will report `healthy`. */
  readonly usesImageHealthCheck: boolean;
  /** Whether the image has an ENTRYPOINT that the task's command replaced. */
  readonly bypassedEntrypoint: boolean;
  /** The image's VOLUME paths that no volume covers. Their data is lost when the task terminates. */
  readonly unbackedVolumes: readonly string[];
}

export function buildNoticeLabels(notices: Partial<TaskNotices>): mesos.Label[] {
  const { killedAfterGraceSeconds: seconds, unbackedVolumes = [], usesImageHealthCheck = false } = notices;
  return [
    ...(seconds === undefined ? [] : [{ key: KILLED_LABEL, value: String(seconds) }]),
    ...(notices.stoppedBy === undefined ? [] : [{ key: STOPPED_BY_LABEL, value: notices.stoppedBy }]),
    ...(usesImageHealthCheck ? [{ key: HEALTH_CHECK_LABEL, value: 'true' }] : []),
    ...(notices.bypassedEntrypoint === true ? [{ key: ENTRYPOINT_LABEL, value: 'true' }] : []),
    ...unbackedVolumes.map((value) => ({ key: VOLUME_LABEL, value })),
  ];
}

export function parseNoticeLabels(labels: mesos.Labels | undefined): TaskNotices {
  const valuesOf = (name: string) =>
    (labels?.labels ?? []).flatMap(({ key, value }) => (key === name ? (value ?? []) : []));
  return {
    killedAfterGraceSeconds: valuesOf(KILLED_LABEL).map(Number).find(Number.isFinite),
    stoppedBy: valuesOf(STOPPED_BY_LABEL)[0],
    usesImageHealthCheck: valuesOf(HEALTH_CHECK_LABEL).length > 0,
    bypassedEntrypoint: valuesOf(ENTRYPOINT_LABEL).length > 0,
    unbackedVolumes: valuesOf(VOLUME_LABEL),
  };
}
