/**
 * The program of a backup task. It runs in the task's container, with the environment that `backup-tasks.ts` builds.
 */
import { writeFile } from 'node:fs/promises';
import { setTimeout as delay } from 'node:timers/promises';
import { getErrorMessage } from '../../../base/error.js';
import {
  BACKUP_INIT_VARIABLE,
  BACKUP_PLAN_VARIABLE,
  BACKUP_READ_VARIABLE,
  BACKUP_SECRET_VARIABLE,
  BACKUP_SHRINK_VARIABLE,
  type BackupRead,
  SNAPSHOT_LISTING_FILE,
} from '../../../wire/backup-task.js';
import { startProcessTiedToParent } from '../../process/tied-process.js';
import { offerArchive } from './archive-socket.js';
import { reportLoss, requestClone } from './clone-socket.js';
import { dumpSnapshot, listSnapshots } from './read-backups.js';
import { Restic } from './restic.js';
import { readResticSettings } from './restic-settings.js';
import { runBackup } from './run-backup.js';

const read = process.env[BACKUP_READ_VARIABLE];
const log = (line: string) => void process.stdout.write(`${line}\n`);

async function main(signal: AbortSignal): Promise<void> {
  const {
    [BACKUP_PLAN_VARIABLE]: plan = '',
    [BACKUP_SECRET_VARIABLE]: secret = '',
    ROLE: role = '',
    TEAM,
  } = process.env;
  const settings = readResticSettings(
    secret,
    TEAM && `Team ${TEAM} cannot use the agent's files, programs or credentials`,
  );
  if (/^(local:)?[^/:][^:]*$/.test(settings.RESTIC_REPOSITORY ?? ''))
    throw new Error('RESTIC_REPOSITORY is a relative path, which would be deleted with the sandbox: use a URL');
  // Kill restic when this process exits. Otherwise restic would see EOF on stdin and save a truncated archive.
  const restic = new Restic(settings, { log, signal, start: startProcessTiedToParent });
  if (read) {
    const { snapshotId } = JSON.parse(read) as BackupRead;
    return snapshotId === undefined
      ? writeFile(SNAPSHOT_LISTING_FILE, JSON.stringify(await listSnapshots(restic, role)))
      : offerArchive('.', dumpSnapshot(restic, { role, snapshotId }, log), signal);
  }
  process.exitCode = await runBackup({
    ...JSON.parse(plan),
    role,
    createsRepository: Boolean(process.env[BACKUP_INIT_VARIABLE]),
    acceptsLoss: Boolean(process.env[BACKUP_SHRINK_VARIABLE]),
    restic,
    clone: () => requestClone('.', signal),
    sleep: (ms) => delay(ms, undefined, { signal }),
    log,
    reportLoss: (text) => reportLoss('.', text, signal),
  });
}

const stopped = new AbortController();
for (const name of ['SIGINT', 'SIGTERM']) process.on(name, () => stopped.abort(new Error('the task was stopped')));
main(stopped.signal).catch((error: unknown) => {
  process.stderr.write(
    `${read ? 'Cannot read the backups' : 'The backup failed'}: ${getErrorMessage(stopped.signal.reason ?? error)}\n`,
  );
  process.exitCode = 1;
});
