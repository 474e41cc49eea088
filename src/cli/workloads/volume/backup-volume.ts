/** Implements `volume backup` and `volume backups`. */
import { formatBytes, formatLocalDateTime } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { textColumn } from '../../../views/fields/field.js';
import { NON_DESTRUCTIVE } from '../../../views/operations/deleted-names.js';
import { resolveBackupScope } from '../../../views/operations/volumes/backup-scope.js';
import { selectBackups } from '../../../views/operations/volumes/restore-plan.js';
import { runBackups } from '../../../views/operations/volumes/run-backups.js';
import type { VolumeCatalog } from '../../../views/operations/volumes/volume-catalog.js';
import { describeBackupLoss, type Snapshot } from '../../../wire/backup-snapshot.js';
import { createListPrinter, type ServicesListFlags } from '../../shared/list/print-services-list.js';
import { openConsole } from '../../shared/output/console.js';
import { send, withServicesSession } from '../../shared/sessions/services-session.js';
import type { JobRunFlags } from '../job/run-job.js';
import { openWithFile, openWithSecret } from './local-repository.js';
import { withVolumeCatalog } from './volume-catalog.js';

/** Returns the exit status. */
export function backUpVolumes(
  reference: string,
  flags: JobRunFlags & { readonly init?: boolean; readonly 'accept-shrink'?: boolean },
): Promise<number> {
  return withServicesSession(flags, async (session) => {
    const { console, services } = session;
    const callServices: VolumeCatalog['callServices'] = (request) =>
      send(session, (signal) => request(services, signal));
    const scope = await resolveBackupScope(reference, { callServices }, NON_DESTRUCTIVE);
    const request = { reference, init: flags.init, acceptShrink: flags['accept-shrink'], isAttached: !flags.detach };
    return runBackups(request, scope, {
      callServices,
      report: (message) => console.printMessage(message),
      follow: async (start) => (await import('../job/run-job.js')).followNewRun(session, flags, start),
    });
  });
}

export async function listBackups(
  reference: string,
  flags: ServicesListFlags & { readonly 'env-file'?: string | undefined },
): Promise<void> {
  const print = createListPrinter<Snapshot & { readonly severity: 'normal' }>(
    {
      columns: [
        textColumn('id', 1, ({ backup }) => backup),
        textColumn('time', 1, ({ timeMs }) => formatLocalDateTime(timeMs / 1000)),
        textColumn('app', 1, ({ app }) => app),
        textColumn('instance', 2, ({ instance }) => instance),
        textColumn('volume', 2, ({ name }) => name),
        textColumn('size', 3, ({ bytes }) => formatBytes(bytes)),
        textColumn('role', 4, ({ role }) => role),
        textColumn('cluster', 4, ({ cluster }) => cluster?.slice(-12) ?? '-'),
        textColumn('loss', 1, ({ loss }) => (loss ? describeBackupLoss(loss) : '-')),
      ],
      optionalColumns: { loss: ({ loss }) => loss !== undefined },
      nameOf: ({ backup }) => backup,
      recordOf: backupToJson,
      empty: { text: `No backups of "${reference}".`, hint: sh`Next: mesoctl volume backup ${reference}` },
    },
    flags,
  );
  const rowsOf = (some: readonly Snapshot[]) => some.map((one) => ({ ...one, severity: 'normal' as const }));
  if (flags['env-file'] !== undefined) {
    // Matches by name without contacting the cluster, because the app or the whole cluster may be gone.
    const partsOf = (name: string) => `/${name.split(/[/:]/).filter(Boolean).join('/')}/`;
    const console = openConsole({ quiet: flags.quiet });
    const all = await (await openWithFile(flags['env-file'], console)).snapshots();
    return print(rowsOf(all.filter(({ app, isComplete }) => isComplete && partsOf(app).includes(partsOf(reference)))), {
      console,
      nowMs: Date.now,
    });
  }
  await withVolumeCatalog(flags, async (catalog) => {
    const scope = await resolveBackupScope(reference, catalog, { ...NON_DESTRUCTIVE, includesExcluded: true });
    const all = await (await openWithSecret(scope, catalog)).snapshots();
    await print(rowsOf(selectBackups(reference, scope, all)), catalog.cluster);
  });
}

export function backupToJson({
  app,
  backup,
  bytes,
  cluster,
  instance,
  loss,
  name,
  role,
  snapshotId,
  timeMs,
}: Snapshot): object {
  return {
    id: backup,
    time: new Date(timeMs).toISOString(),
    app,
    instance,
    volume: name,
    bytes,
    role,
    snapshot: snapshotId,
    cluster: cluster ?? null,
    loss: loss ? { kind: loss.kind ?? 'shrunk', earlier_backups: loss.retained } : null,
  };
}
