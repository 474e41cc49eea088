/** Resolves the names of apps for commands that change them, and applies the rule of `deleted-names.ts`. */
import { MesoError } from '../../base/error.js';
import { workloadName } from '../../base/text/format.js';
import type { AppReport } from '../../services/api/reports.js';
import type { ServicesClient } from '../../services/api/services-client.js';
import { absoluteId } from '../../services/spec/app-id.js';
import { findApp, findAppAndInstance, findApps } from '../fields/services/app-name.js';
import { deletedNameError, firstSegmentOf, type NameUse } from './deleted-names.js';

interface Lookup extends NameUse {
  readonly signal: AbortSignal;
}

type Services = Pick<ServicesClient, 'apps' | 'deletions'>;

/** Rejects with NOT_FOUND or AMBIGUOUS. */
export async function resolveApp(services: Services, name: string, lookup: Lookup): Promise<AppReport> {
  const app = findApp(await services.apps(lookup.signal, name), name);
  await refuseDeletedApp(services, name, app, lookup);
  return app;
}

/** Like `resolveApp` for several names, which may include `GROUP/*`. Returns each app once. */
export async function resolveApps(
  services: Services,
  names: readonly string[],
  lookup: Lookup,
): Promise<readonly AppReport[]> {
  const all = await services.apps(lookup.signal);
  const selected = new Set<AppReport>();
  for (const name of names)
    for (const app of findApps(all, name)) {
      if (!name.endsWith('/*')) await refuseDeletedApp(services, name, app, lookup);
      selected.add(app);
    }
  return [...selected];
}

/** Resolves APP or APP/INSTANCE among `apps`, which the caller has already fetched. Rejects like `resolveApp`. */
export async function resolveAppAndInstance(
  services: Pick<Services, 'deletions'>,
  apps: readonly AppReport[],
  target: string,
  lookup: Lookup,
): Promise<{ readonly app: AppReport; readonly instance: string | undefined }> {
  const found = findAppAndInstance(apps, target);
  await refuseDeletedApp(services, target, found.app, lookup);
  return found;
}

/** Reads the deletions after the apps, so an app that is removed in between is in at least one of the two lists. */
async function refuseDeletedApp(
  services: Pick<Services, 'deletions'>,
  reference: string,
  app: AppReport,
  { isDestructive, signal }: Lookup,
): Promise<void> {
  if (!isDestructive || app.id === absoluteId(reference)) return;
  const deletions = await services.deletions(firstSegmentOf(reference), signal);
  const deleted = deletions.find(({ kind, name }) => kind === 'app' && outranks(name, app.id, reference));
  if (deleted === undefined) return;
  const near = workloadName(app.id);
  throw deletedNameError({
    noun: 'app',
    reference,
    deleted: `the app ${workloadName(deleted.name)}`,
    at: deleted.at,
    near,
  });
}

/** Whether the reference would select the deleted app if both existed. */
function outranks(deletedId: string, id: string, reference: string): boolean {
  try {
    return findAppAndInstance([{ id }, { id: deletedId }], reference).app.id !== id;
  } catch (error) {
    if (error instanceof MesoError && error.code === 'AMBIGUOUS') return false;
    throw error;
  }
}
