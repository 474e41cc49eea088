/** Prints the plan of a deployment or rollback. */
import { formatMegabytes, workloadName } from '../../../base/text/format.js';
import type { ProjectChangeResponse } from '../../../services/api/changes.js';
import { describeSecretChange } from '../../../views/fields/services/project-rows.js';
import type { ServicesSession } from '../../shared/sessions/services-session.js';
import { printChanges } from '../app/apply-documents.js';

/** Returns the services' changes under their full names: `PROJECT/APP` or `PROJECT.JOB`. */
export function changesOf({ name, services }: ProjectChangeResponse) {
  return services.map((service) => ({
    ...service,
    name: `${name}${service.kind === 'job' ? '.' : '/'}${service.name}`,
  }));
}

export function printPlan(
  plan: ProjectChangeResponse,
  session: ServicesSession,
  isDryRun: boolean,
  whyRemoved = 'No longer in the file',
): void {
  const { backup, left_over, migrations, name, removed, secrets = [], volumes } = plan;
  const print = (message: string) => session.console.printMessage(message);
  for (const secret of secrets) print(`${describeSecretChange(secret)}.`);
  if (backup !== undefined) print(`${name}: ${backup}.`);
  for (const { change, name: volume, size_mb } of volumes)
    if (change !== 'none')
      print(`volume ${name}:${volume}: ${change === 'grow' ? 'grows to' : 'new,'} ${formatMegabytes(size_mb)}.`);
  printChanges(changesOf(plan), session, { showsDiff: isDryRun });
  for (const id of migrations.map((job) => `${name}.${job}`))
    print(`${session.console.isTerminal ? workloadName(id) : id}: ${isDryRun ? 'would run' : 'runs'}.`);
  for (const one of removed) print(`${whyRemoved}, and to be deleted: ${name}/${one}. Its data stays.`);
  for (const one of left_over) print(`No longer in the file, and kept without --prune: ${name}/${one}.`);
}
