/** Implements `volume backup` and `volume backups`. */
import { MesoError } from '../../../base/error.js';
import { formatBytes, formatLocalDateTime } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import type { Snapshot } from '../../../runtime/volumes/backup/restic.js';
import { isRunFinished } from '../../../services/records/jobs.js';
import { textColumn } from '../../../views/fields/field.js';
import type { VolumeRow } from '../../../views/fields/services/volume-rows.js';
import { BACKUP_INIT_VARIABLE, BACKUP_SHRINK_VARIABLE } from '../../../wire/backup-task.js';
import { createListPrinter, type ServicesListFlags } from '../../shared/list/print-services-list.js';
import { openConsole } from '../../shared/output/console.js';
import { NON_DESTRUCTIVE } from '../../shared/sessions/deleted-names.js';
import { send, withServicesSession } from '../../shared/sessions/services-session.js';
import type { JobRunFlags } from '../job/run-job.js';
import { noBackupKeyError, openWithFile, openWithSecret, resolveBackupScope } from './backup-scope.js';
import { isBackupOf, projectOf } from './restore-plan.js';
import { withVolumeCatalog } from './volume-catalog.js';
import { isCurrent } from './volume-reference.js';

/**
 * Runs the backup jobs sequentially, and returns the first exit status other than 0. A volume that awaits the choice of a
 * copy has no job, so the command is refused after it has saved the others.
 */
export function backUpVolumes(
  reference: string,
  flags: JobRunFlags & { readonly init?: boolean; readonly 'accept-shrink'?: boolean },
): Promise<number> {
  return withServicesSession(flags, async (session) => {
    const { console, services } = session;
    const scope = await resolveBackupScope(
      reference,
      {
        callServices: (request) => send(session, (signal) => request(services, signal)),
      },
      NON_DESTRUCTIVE,
    );
    if (scope.secret === undefined) throw noBackupKeyError(scope);
    const rows = scope.owners.flatMap((owner) => owner.rows.filter(({ name }) => owner.volumeNames.includes(name)));
    for (const warning of scope.uncovered ?? []) console.printMessage(`Warning: ${warning}.`);
    const held = findHeldVolume(rows);
    const refusal =
      held &&
      new MesoError(
        'REFUSED',
        `cannot back up ${held.reference}: after the snapshot restore, another copy may have newer data. Export that copy, and then import or delete it`,
        { suggestions: ['mesoctl volume list'] },
      );
    const jobs = new Set(rows.flatMap(({ backup }) => backup?.jobId ?? []));
    if (refusal && jobs.size === 0) throw refusal;
    if (rows.some((row) => row.isUnrestored && isCurrent(row)))
      throw new MesoError(
        'REFUSED',
        `cannot back up ${scope.name}: its restore is unfinished. Repeat it, with the same backup ID if it had one`,
        {
          suggestions: [sh`mesoctl volume restore ${reference} --replace`],
        },
      );
    const lost = rows.find(({ state }) => state === 'lost');
    if (jobs.size === 0 && lost !== undefined)
      throw new MesoError('NOT_FOUND', `cannot back up ${lost.reference}: it was lost with the agent ${lost.host}`, {
        suggestions: ['mesoctl volume list', sh`mesoctl volume backups ${reference}`],
      });
    if (jobs.size === 0)
      throw new MesoError('NOT_FOUND', `${scope.name} has no volume with data to back up`, {
        suggestions: ['mesoctl volume list'],
      });
    for (const row of rows.filter((one) => (isCurrent(one) || one.state === 'lost') && one.backup === undefined))
      console.printMessage(`Warning: ${row.reference} (${row.state}) has no backup job, and is not backed up.`);
    const { followNewRun } = await import('../job/run-job.js');
    let failure = 0;
    for (const [index, job] of [...jobs].entries()) {
      const creates = flags.init && index === 0;
      const variable = creates ? BACKUP_INIT_VARIABLE : flags['accept-shrink'] && BACKUP_SHRINK_VARIABLE;
      const env = variable ? { [variable]: 'true' } : undefined;
      const status = await followNewRun(session, flags, async () => {
        const active = (await send(session, (signal) => services.job(job, signal)))?.runs.find(
          (run) => !isRunFinished(run),
        );
        if (active === undefined || env !== undefined)
          return send(session, (signal) => services.native.submitRun({ job, env, attached: !flags.detach }, signal));
        console.printMessage(`${job} has already started, so its backup may lack the latest writes.`);
        return { name: active.id };
      });
      if (status > 128 || (status !== 0 && creates)) return status;
      failure ||= status;
    }
    if (refusal) throw refusal;
    return failure;
  });
}

/** Finds a volume whose backup waits for the choice of a copy. The spares of a running app have no backups anyway. */
export function findHeldVolume(rows: readonly VolumeRow[]): VolumeRow | undefined {
  const running = new Set(rows.filter(({ state }) => state === 'in-use').map(({ appId }) => appId));
  return rows.find((row) => row.mayBeOutdated && !(row.state === 'spare' && running.has(row.appId)));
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
      ],
      nameOf: ({ backup }) => backup,
      recordOf: backupToJson,
      empty: { text: `No backups of "${reference}".`, hint: sh`Next: mesoctl volume backup ${reference}` },
    },
    flags,
  );
  const rowsOf = (all: readonly Snapshot[], matches: (one: Snapshot) => boolean) =>
    all.flatMap((one) => (one.isComplete && matches(one) ? { ...one, severity: 'normal' as const } : []));
  if (flags['env-file'] !== undefined) {
    // Matches by name without contacting the cluster, because the app or the whole cluster may be gone.
    const partsOf = (name: string) => `/${name.split(/[/:]/).filter(Boolean).join('/')}/`;
    const all = await (await openWithFile(flags['env-file'])).snapshots();
    return print(
      rowsOf(all, ({ app }) => partsOf(app).includes(partsOf(reference))),
      { console: openConsole({ quiet: flags.quiet }), nowMs: Date.now },
    );
  }
  await withVolumeCatalog(flags, async (catalog) => {
    const scope = await resolveBackupScope(reference, catalog, { ...NON_DESTRUCTIVE, includesExcluded: true });
    const all = await (await openWithSecret(scope, catalog)).snapshots();
    // A whole project also has the backups of volumes that its services no longer mount.
    const isWhole = scope.mounted !== undefined && reference.replace(/^\//, '') === projectOf(scope.name);
    const isOwn = (one: Snapshot) =>
      (isWhole && projectOf(one.app) === scope.name) || scope.owners.some((owner) => isBackupOf(owner, one, scope));
    await print(
      rowsOf(all, (one) => one.role === scope.role && isOwn(one)),
      catalog.cluster,
    );
  });
}

export function backupToJson({
  app,
  backup,
  bytes,
  cluster,
  instance,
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
  };
}
