/** The status labels by which an agent reports the fields of a task that have no effect. Pure. */
import type * as mesos from './gen/mesos.js';

const IGNORED_FIELD_LABEL = 'mesoctl.ignored-field';

export interface IgnoredField {
  /** A dotted path into TaskInfo. */
  readonly field: string;
  readonly reason: string;
}

export function formatIgnoredField({ field, reason }: IgnoredField): string {
  return `${field} (${reason})`;
}

/** Returns `labels` plus a label for each field that is not already listed. */
export function withIgnoredFieldLabels(
  labels: mesos.Labels | undefined,
  fields: readonly IgnoredField[],
): mesos.Labels {
  const listed = parseIgnoredFieldLabels(labels);
  const added = fields
    .map(formatIgnoredField)
    .filter((value) => !listed.includes(value))
    .map((value) => ({ key: IGNORED_FIELD_LABEL, value }));
  return { labels: [...(labels?.labels ?? []), ...added] };
}

export function parseIgnoredFieldLabels(labels: mesos.Labels | undefined): readonly string[] {
  return (labels?.labels ?? []).flatMap(({ key, value }) => (key === IGNORED_FIELD_LABEL ? (value ?? []) : []));
}
