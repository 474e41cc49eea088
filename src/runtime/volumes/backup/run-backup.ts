/** The steps of a backup task: open the repository, save a clone, and apply the retention policy. See DESIGN.md. */
import { randomBytes, randomInt } from 'node:crypto';
import { getOrInsert } from '../../../base/get-or-insert.js';
import { formatBytes, formatElapsedMs } from '../../../base/text/format.js';
import {
  type BackupLoss,
  type BackupOrigin,
  describeBackupLoss,
  differ,
  findSuccessor,
  isSameHistory,
  type Snapshot,
} from '../../../wire/backup-snapshot.js';
import {
  BACKUP_AFTER_LOSS_STATUS,
  type BackupPlan,
  type BackupVolume,
  KEEP_PERIODS,
} from '../../../wire/backup-task.js';
import type { RemoteClone } from './clone-socket.js';
import { findLoss } from './find-loss.js';
import {
  formatTags,
  mayBe,
  QUERY_TIMEOUT_MS,
  RESTIC_STATUS,
  type Restic,
  resticStatusOf,
  toLossTags,
} from './restic.js';

export interface BackupRun extends BackupPlan {
  readonly role: string;
  readonly createsRepository: boolean;
  readonly acceptsLoss?: boolean;
  readonly restic: Pick<Restic, 'list' | 'run' | 'save' | 'snapshots'>;
  clone(): Promise<RemoteClone>;
  sleep(ms: number): Promise<void>;
  log(line: string): void;
  /** Asks the agent to add the text to the task's final status. The scheduler shows it in the problem. */
  reportLoss?(text: string): Promise<void>;
}

const RETRY_MS = 10_000;
/** Maximum wait for a repository lock. It exceeds the 30 minutes after which restic considers a lock stale. */
const LOCK_TIMEOUT_MS = 40 * 60_000;
/** A running restic replaces its lock every five minutes, so a lock that lasts this long has lost its process. */
const ABANDONED_LOCK_MS = 6 * 60_000;
const PROGRESS_MS = 10_000;
const OPEN_ADVICE =
  'Check the server and the secret. Only if this repository has never existed, create it with "mesoctl volume backup APP --init".';

class LockedError extends Error {}

/** Resolves to the task's exit status once the backup is saved. */
export async function runBackup(run: BackupRun): Promise<number> {
  const { cluster, log, restic, role, uncovered = [], volumes } = run;
  if (run.createsRepository) await createRepository(run);
  const unreadable: string[] = [];
  const all = await restic
    .snapshots((ids) => unreadable.push(...ids))
    .catch((error: Error) => {
      throw mayBe(error, RESTIC_STATUS.noRepository) ? new Error(`${error.message}\n${OPEN_ADVICE}`) : error;
    });
  const earlier = all.filter(
    (one) => one.role === role && volumes.some(({ app, instance }) => one.app === app && one.instance === instance),
  );
  for (const { app, backup } of volumes.flatMap((one) => findSuccessor(all, { ...one, cluster, role }) ?? []))
    log(`Warning: this copy of ${app} may be outdated. Backup ${backup} is of a copy that had replaced it.`);
  if (uncovered.length > 0) log(`Warning: no backup covers ${uncovered.join(', ')}.`);
  const complete = all.filter((one) => one.isComplete && one.role === role);
  const clone = await run.clone();
  const isBlank = clone.sizes.every(({ entries }) => entries === 1) && earlier.every((one) => one.isBlank);
  const losses = volumes.map((volume, index) => {
    const cloned = { ...clone.identities?.[index], isEmpty: clone.sizes[index]?.entries === 1 };
    return run.acceptsLoss ? undefined : findLoss(volume, cloned, historyOf({ ...volume, cluster }, complete));
  });
  try {
    if (isBlank) rejectEmptyReplacement(run, complete, run.acceptsLoss || earlier.length > 0);
    log(`Cloned the volumes with a pause of ${formatElapsedMs(clone.pauseMs)}.`);
    const marks = losses.map((loss, index) => {
      const { backedUpAt, generation } = clone.identities?.[index]?.raised ?? {};
      return { blank: isBlank, disk: backedUpAt ?? generation, ...toLossTags(loss) };
    });
    await saveClone(run, clone, earlier[0]?.timeMs ?? 0, marks);
  } finally {
    clone.close();
  }
  const pinned = losses.flatMap((loss) => loss?.retained ?? []);
  const warnings = volumes.flatMap((volume, index) => (losses[index] ? adviseOnLoss(volume, losses[index]) : []));
  for (const warning of warnings) log(`Warning: ${warning}`);
  // Skip retention if a snapshot is unreadable, because its backup would look incomplete and be removed.
  if (unreadable.length > 0)
    throw new Error(
      `cannot read the earlier snapshots ${unreadable.join(', ')}, so none was removed: run "restic check"`,
    );
  await applyRetention(run, earlier, complete, pinned).catch((error: unknown) => {
    if (!(error instanceof LockedError)) throw error;
    log(`Warning: old backups stay until the next run, because ${error.message}`);
  });
  // A scheduler before 0.4.0, which names no cluster, would take the status of a loss for a failure.
  if (warnings.length === 0 || cluster === undefined) return 0;
  await run.reportLoss?.(warnings.join('; '));
  return BACKUP_AFTER_LOSS_STATUS;
}

function adviseOnLoss({ app, instance, name }: BackupVolume, loss: BackupLoss): string {
  const owner = app.includes(':') ? app : `${app}/${instance}`;
  const [retention, id] = loss.retained.length > 1 ? ['Both are', 'ID'] : ['That backup is', loss.retained[0]];
  return `the volume "${name}" ${describeBackupLoss(loss)}. ${retention} retained. Stop its services and run "mesoctl volume restore ${owner.split(':')[0]} ${id} --replace", or run "mesoctl volume backup ${owner} --accept-shrink"`;
}

/** Returns the backups of the volume's data. Without an id, a recreated shared volume cannot be told from a moved one. */
function historyOf(volume: BackupVolume & Pick<BackupPlan, 'cluster'>, complete: readonly Snapshot[]) {
  return complete.filter((one) => (one.data || one.instance === volume.instance) && continues(volume, one));
}

function continues(later: BackupOrigin & Pick<Snapshot, 'app' | 'name'>, earlier: Snapshot): boolean {
  return later.app === earlier.app && later.name === earlier.name && isSameHistory(later, earlier);
}

/**
 * Throws if a new, empty volume has replaced one whose last backup has data. A successful run would appear as a fresh
 * backup of the lost data. Only warns if another cluster still backs that volume up, because both may be in use.
 * An earlier backup of the empty volume shows that it was accepted.
 */
function rejectEmptyReplacement(
  { cluster, log, predecessors, volumes }: BackupRun,
  complete: readonly Snapshot[],
  isAccepted: boolean,
): void {
  const former = complete.filter(({ isBlank, lineage = '' }) => !isBlank && (predecessors?.includes(lineage) ?? true));
  for (const { app, name, since = 0 } of volumes.filter(({ isCache }) => !isCache)) {
    const last = former.find((one) => one.app === app && one.name === name);
    if (last === undefined || last.bytes === 0) continue;
    const advice = `If it replaces a lost one, use "mesoctl volume restore" to restore backup ${last.backup}`;
    if (last.timeMs < since && !isAccepted)
      throw new Error(`the new volume of ${app} is empty, so nothing was saved. ${advice}`);
    if (differ(last.cluster, cluster))
      log(`Warning: the new volume of ${app} is empty, unlike that of another cluster. ${advice}`);
  }
}

/**
 * Creates the repository, and fails if it already exists. Failing discourages leaving `--init` in scripts, where it
 * could create an empty repository while the real repository is unavailable.
 */
async function createRepository({ log, restic }: BackupRun): Promise<void> {
  const existing = await restic.snapshots().catch((error: unknown) => {
    if (!mayBe(error, RESTIC_STATUS.noRepository)) throw error;
  });
  if (existing !== undefined) throw new Error('the repository already exists: omit --init');
  await restic.run(['init'], QUERY_TIMEOUT_MS);
  log('Created the repository.');
}

/** Saves the clone as one backup. `marks` has further tags for each volume. */
async function saveClone(
  run: BackupRun,
  clone: RemoteClone,
  previousMs: number,
  marks: readonly object[],
): Promise<void> {
  const { cluster, log, rank, restic, role, volumes } = run;
  const backup = randomBytes(4).toString('hex');
  if (previousMs > Date.now())
    log("Warning: the previous backup is dated in the future, and so is this one. Check the agent's clock.");
  // Give all volumes one timestamp, later than the previous backup's, because retention and restores sort by it.
  const time = new Date(Math.max(Date.now(), previousMs + 1)).toISOString().replace('T', ' ').slice(0, -1);
  for (const [index, { app, data, instance, lineage = '', name, since = 0 }] of volumes.entries()) {
    const bytes = clone.sizes[index]?.bytes ?? 0;
    const origin = { role, app, instance, lineage, since, name, cluster, rank };
    const version = { data: data?.id, generation: data?.generation, final: data?.isFinal };
    const tags = formatTags({ ...origin, ...version, backup, parts: volumes.length, bytes, ...marks[index] });
    const label = app.includes(':') ? app : `${app}/${instance}:${name}`;
    async function* withProgress(): AsyncGenerator<Buffer> {
      let [sent, loggedMs] = [0, performance.now()];
      for await (const chunk of clone.read(index)) {
        yield chunk;
        sent += chunk.length;
        if (performance.now() - loggedMs < PROGRESS_MS) continue;
        loggedMs = performance.now();
        log(`Saving ${label}: ${formatBytes(sent)} of ${formatBytes(Math.max(sent, bytes))}`);
      }
    }
    const args = [`--stdin-filename=${name}.tar`, `--host=${instance}`, `--time=${time}`, `--tag=${tags}`];
    await retryWhileLocked(run, () => restic.save(args, withProgress()));
    log(`Saved ${label}: ${formatBytes(bytes)}.`);
    if (bytes > (clone.importSpace?.[index] ?? bytes))
      log(
        `Warning: the agent's disk may be too full to restore ${label}. A restore needs ${formatBytes(bytes)} of free space, and a volume of that "size".`,
      );
  }
  log(`Backup ${backup} is complete.`);
}

async function applyRetention(
  run: BackupRun,
  earlier: readonly Snapshot[],
  complete: readonly Snapshot[],
  pinned: readonly string[],
): Promise<void> {
  const { keep, log, restic, role, volumes } = run;
  const policy = KEEP_PERIODS.flatMap((period) => (keep?.[period] ? `--keep-${period}=${keep[period]}` : []));
  if (policy.length === 0 || earlier.length === 0) return;
  // Keep everything from the last day, or a backup taken after data loss would replace that day's good one.
  if (KEEP_PERIODS.some((period) => period !== 'last' && keep?.[period])) policy.push('--keep-within=1d');
  policy.push(...pinned.map((backup) => `--keep-tag=backup=${backup}`));
  // Keep the last backup of data that this run has not saved: an import has replaced it, or its volume has left the set.
  // If that data had a loss, keep the backups from before as well.
  const backups = new Set(earlier.map(({ backup }) => backup));
  for (const one of complete.filter(({ backup }) => backups.has(backup)))
    if (!volumes.some((volume) => continues(volume, one)) && complete.find((last) => continues(last, one)) === one)
      policy.push(...[one.backup, ...(one.loss?.retained ?? [])].map((backup) => `--keep-tag=backup=${backup}`));
  const remove = (args: readonly string[]) => retryWhileLocked(run, () => restic.run(args), ABANDONED_LOCK_MS);
  // Prune first, so that a damaged repository fails the run while it still has its earlier backups. DESIGN.md explains
  // why `forget --prune` is unsafe.
  await remove(['prune']);
  // Remove incomplete backups next, so that the retention policy does not keep them instead of complete ones.
  const partial = earlier.flatMap(({ isComplete, snapshotId }) => (isComplete ? [] : snapshotId));
  if (partial.length > 0) await remove(['forget', '--', ...partial]);
  const own = volumes.map(({ app, instance }) => `--tag=${formatTags({ role, app, instance })}`);
  await remove(['forget', '--group-by=host,paths', ...own, ...policy]);
  log('Removed the backups that "keep" does not cover.');
}

/**
 * Retries `work` while the repository is locked, as during a prune. restic 0.14 neither waits for a lock nor has an
 * exit status for that case. `perLockMs` limits the wait for any single lock.
 */
async function retryWhileLocked(
  { log, restic, sleep }: BackupRun,
  work: () => Promise<unknown>,
  perLockMs = LOCK_TIMEOUT_MS,
): Promise<void> {
  const firstSeenMs = new Map<string, number>();
  for (let [waitedMs, unexplained] = [0, 0]; ;) {
    try {
      await work();
      return;
    } catch (error) {
      if (!mayBe(error, RESTIC_STATUS.locked)) throw error;
      const locks = await restic.list('locks');
      const isLocked = resticStatusOf(error) === RESTIC_STATUS.locked || locks.length > 0;
      // Retry twice even if no lock is found, because it may have been released since the failure.
      if (!isLocked && ++unexplained > 2) throw error;
      const isAbandoned = locks.some((id) => waitedMs - getOrInsert(firstSeenMs, id, () => waitedMs) >= perLockMs);
      if (isAbandoned || waitedMs >= LOCK_TIMEOUT_MS)
        throw new LockedError(`the repository stays locked: ${(error as Error).message}`);
      if (waitedMs === 0) log(isLocked ? 'Waiting for a lock on the repository.' : 'restic failed. Trying again.');
      // `restic unlock` removes only stale locks.
      if (isLocked) await restic.run(['unlock'], QUERY_TIMEOUT_MS);
    }
    const delayMs = 1 + randomInt(Math.min(RETRY_MS + waitedMs, 6 * RETRY_MS));
    waitedMs += delayMs;
    await sleep(delayMs);
  }
}
