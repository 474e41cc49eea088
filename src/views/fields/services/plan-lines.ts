/** Formats the plan of a deployment or rollback as the lines that commands print and the web UI shows. Pure. */
import { formatMegabytes, subjectName } from '../../../base/text/format.js';
import type { ChangeResponse, ProjectChangeResponse } from '../../../services/api/changes.js';
import { replaceControlChars } from '../../text/width.js';
import { describeSecretChange } from './project-rows.js';

export interface PlanLine {
  readonly kind: 'change' | 'diff' | 'note' | 'warning';
  /** The whole line, including a prefix such as `warning:`. */
  readonly text: string;
}

type ServiceChange = ProjectChangeResponse['services'][number];
type DescribedChange = Pick<ServiceChange, 'kind' | 'name' | 'summary' | 'warnings'> & {
  readonly files?: ServiceChange['files'] | undefined;
};

export interface PlanStyle {
  /** Calls jobs by their stored IDs, as output to a pipe does. */
  readonly keepsIds: boolean;
}

export const changeLine = (text: string): PlanLine => ({ kind: 'change', text });
export const noteLine = (text: string): PlanLine => ({ kind: 'note', text: `note: ${text}` });
export const warningLine = (text: string): PlanLine => ({ kind: 'warning', text: `warning: ${text}` });

/** Returns the warnings about specific fields. A command gets the others from its connection's `onWarning`. */
export function describeFieldWarnings({ warnings = [] }: Pick<ChangeResponse, 'warnings'>): readonly PlanLine[] {
  return warnings.flatMap(({ message, path }) => (path === undefined ? [] : warningLine(replaceControlChars(message))));
}

export function describeChanges(
  changes: readonly DescribedChange[],
  { keepsIds, showsSummary = true, showsDiff = false }: PlanStyle & { showsSummary?: boolean; showsDiff?: boolean },
): readonly PlanLine[] {
  return changes.flatMap(({ files = [], kind, name: id, summary, warnings }): PlanLine[] => {
    const name = keepsIds ? id : subjectName(kind, id);
    return [
      ...(showsSummary ? [changeLine(`${name}: ${summary}`)] : []),
      ...warnings.map((one): PlanLine => ({ kind: 'warning', text: `${name}: warning: ${replaceControlChars(one)}` })),
      ...(showsDiff ? files : []).flatMap(({ diff }) => diff.map((text): PlanLine => ({ kind: 'diff', text }))),
    ];
  });
}

/** Returns the services' changes under their full names: `PROJECT/APP` or `PROJECT.JOB`. */
export function serviceChangesOf({ name, services }: ProjectChangeResponse) {
  return services.map((service) => ({
    ...service,
    name: `${name}${service.kind === 'job' ? '.' : '/'}${service.name}`,
  }));
}

export function describeProjectPlan(
  plan: ProjectChangeResponse,
  { isDryRun, keepsIds }: PlanStyle & { readonly isDryRun: boolean },
  whyRemoved = 'No longer in the file',
): readonly PlanLine[] {
  const { backup, left_over, migrations, name, removed, secrets = [], volumes } = plan;
  const beforeServices = [
    ...secrets.map((secret) => `${describeSecretChange(secret)}.`),
    ...(backup === undefined ? [] : [`${name}: ${backup}.`]),
    ...volumes.flatMap(({ change, name: volume, size_mb }) =>
      change === 'none'
        ? []
        : `volume ${name}:${volume}: ${change === 'grow' ? 'grows to' : 'new,'} ${formatMegabytes(size_mb)}.`,
    ),
  ];
  const afterServices = [
    ...migrations
      .map((job) => `${name}.${job}`)
      .map((id) => `${keepsIds ? id : subjectName('job', id)}: ${isDryRun ? 'would run' : 'runs'}.`),
    ...removed.map((one) => `${whyRemoved}, and to be deleted: ${name}/${one}. Its data stays.`),
    ...left_over.map((one) => `No longer in the file, and kept without --prune: ${name}/${one}.`),
  ];
  return [
    ...beforeServices.map(changeLine),
    ...describeChanges(serviceChangesOf(plan), { keepsIds, showsDiff: isDryRun }),
    ...afterServices.map(changeLine),
  ];
}
