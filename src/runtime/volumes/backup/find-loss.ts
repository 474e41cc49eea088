/** Decides whether a volume lacks data that an earlier backup has. See DESIGN.md. Pure. */
import { type BackupLoss, isBeforeAcceptedLoss, type Snapshot } from '../../../wire/backup-snapshot.js';
import type { BackupVolume } from '../../../wire/backup-task.js';
import type { AdmittedIdentity } from '../identity/volume-identities.js';

interface ClonedVolume extends AdmittedIdentity {
  readonly isEmpty: boolean;
}

/**
 * Returns the unresolved loss that the new backup records. `history` has the complete backups of the volume's data,
 * newest first.
 */
export function findLoss(
  volume: BackupVolume,
  cloned: ClonedVolume,
  history: readonly Snapshot[],
): BackupLoss | undefined {
  const [last] = history;
  if (last === undefined || volume.isCache) return undefined;
  // Generations are comparable only within one copy.
  const own = history.filter(({ instance }) => instance === volume.instance);
  const savedGeneration = own.find(({ diskGeneration }) => diskGeneration !== undefined)?.diskGeneration ?? 0;
  const { emptiedAt = 0, importedAt = 0 } = cloned.raised ?? {};
  const isImported = last !== own[0] || importedAt > savedGeneration;
  const kind =
    emptiedAt > savedGeneration || (cloned.isEmpty && !isImported && !isKnownEmpty(last))
      ? 'emptied'
      : isOlderDisk(volume, cloned, savedGeneration) && importedAt <= savedGeneration
        ? 'older'
        : undefined;
  // An import ends the earlier losses, unless the imported data is lost too.
  const carried = kind === undefined && isImported ? [] : (last.loss?.retained ?? []);
  const before = kind && findLastWithData(history);
  const hasAcceptance = emptiedAt <= (volume.loss?.emptiedAt ?? 0);
  const retained = [...new Set([...carried, ...(before ? [before.backup] : [])])]
    .flatMap((id) => history.find(({ backup }) => backup === id) ?? [])
    .filter((one) => !isBeforeAcceptedLoss(one, volume.loss) || (one === before && !hasAcceptance))
    .map(({ backup }) => backup);
  if (retained.length === 0) return undefined;
  return { kind: kind ?? last.loss?.kind, retained: retained.filter((_, i) => i === 0 || i === retained.length - 1) };
}

/** Whether the backup has no data, and its run has already decided whether that is a loss. */
function isKnownEmpty({ bytes, diskGeneration }: Snapshot): boolean {
  return bytes === 0 && diskGeneration !== undefined;
}

/** Returns the last backup if it has data. Looks past the empty ones of releases that did not record losses. */
function findLastWithData(history: readonly Snapshot[]): Snapshot | undefined {
  const last = history.find((one) => one.bytes > 0 || isKnownEmpty(one));
  return last?.bytes === 0 ? undefined : last;
}

/** Whether the disk has gone back since the backup with `savedGeneration`, as the disk or the scheduler shows. */
function isOlderDisk({ loss }: BackupVolume, { found }: ClonedVolume, savedGeneration: number): boolean {
  // A disk that went back to a time after that backup has all of its data.
  if (found?.backedUpAt === savedGeneration) return false;
  if (loss?.kind === 'older' && savedGeneration <= loss.lastGeneration) return true;
  // A launch on the older disk raises its generation, but not `backedUpAt`.
  return found !== undefined && (found.backedUpAt ?? found.generation) < savedGeneration;
}
