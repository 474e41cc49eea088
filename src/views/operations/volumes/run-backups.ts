/** Runs the backup jobs of a project, an app or a volume. */
import { MesoError } from '../../../base/error.js';
import { sh } from '../../../base/text/shell-word.js';
import { isRunFinished } from '../../../services/records/jobs.js';
import { BACKUP_INIT_VARIABLE, BACKUP_SHRINK_VARIABLE } from '../../../wire/backup-task.js';
import type { VolumeRow } from '../../fields/services/volume-rows.js';
import { type BackupScope, noBackupKeyError } from './backup-scope.js';
import { isUnmounted, unmountedError } from './network-mounts.js';
import type { VolumeCatalog } from './volume-catalog.js';
import { isCurrent } from './volume-reference.js';

interface BackupRequest {
  readonly reference: string;
  /** Creates the repository first. */
  readonly init?: boolean | undefined;
  readonly acceptShrink?: boolean | undefined;
  /** Whether `follow` reads the output, so that the tasks wait for it. */
  readonly isAttached: boolean;
}

interface BackupContext extends Pick<VolumeCatalog, 'callServices'> {
  report(message: string): void;
  /** Calls `start`, which returns a run's id as `name`, and returns that run's exit status. */
  follow(start: () => Promise<{ readonly name: string }>): Promise<number>;
}

/**
 * Runs the backup jobs sequentially, and returns the first exit status other than 0. A volume that awaits the choice of a
 * copy has no job, and one that is not mounted cannot be read, so the request is refused after it has saved the others.
 */
export async function runBackups(
  { acceptShrink, init, isAttached, reference }: BackupRequest,
  scope: BackupScope,
  { callServices, follow, report }: BackupContext,
): Promise<number> {
  if (scope.secret === undefined) throw noBackupKeyError(scope);
  const rows = scope.owners.flatMap((owner) => owner.rows.filter(({ name }) => owner.volumeNames.includes(name)));
  for (const warning of scope.uncovered ?? []) report(`Warning: ${warning}.`);
  const held = findHeldVolume(rows);
  const unmounted = rows.filter((row) => row.backup !== undefined && isUnmounted(row));
  const refusal = held
    ? new MesoError(
        'REFUSED',
        `cannot back up ${held.reference}: after the snapshot restore, another copy may have newer data. Export that copy, and then import or delete it`,
        { suggestions: ['mesoctl volume list'] },
      )
    : unmounted[0] && unmountedError(unmounted[0]);
  const jobs = new Set(rows.flatMap(({ backup }) => backup?.jobId ?? []));
  for (const { backup } of unmounted) jobs.delete(backup?.jobId ?? '');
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
    report(`Warning: ${row.reference} (${row.state}) has no backup job, and is not backed up.`);
  let failure = 0;
  for (const [index, job] of [...jobs].entries()) {
    const creates = init && index === 0;
    const variable = creates ? BACKUP_INIT_VARIABLE : acceptShrink && BACKUP_SHRINK_VARIABLE;
    const env = variable ? { [variable]: 'true' } : undefined;
    const status = await follow(async () => {
      const active = (await callServices((services, signal) => services.job(job, signal)))?.runs.find(
        (run) => !isRunFinished(run),
      );
      if (active === undefined || env !== undefined)
        return callServices(({ native }, signal) => native.submitRun({ job, env, attached: isAttached }, signal));
      report(`${job} has already started, so its backup may lack the latest writes.`);
      return { name: active.id };
    });
    if (status > 128 || (status !== 0 && creates)) return status;
    failure ||= status;
  }
  if (refusal) throw refusal;
  return failure;
}

/** Finds a volume whose backup waits for the choice of a copy. The spares of a running app have no backups anyway. */
export function findHeldVolume(rows: readonly VolumeRow[]): VolumeRow | undefined {
  const running = new Set(rows.filter(({ state }) => state === 'in-use').map(({ appId }) => appId));
  return rows.find((row) => row.mayBeOutdated && !(row.state === 'spare' && running.has(row.appId)));
}
