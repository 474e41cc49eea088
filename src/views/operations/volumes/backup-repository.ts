/** A restic repository. Commands read it with their machine's restic, and the web UI through jobs on agents. */
import type { Snapshot } from '../../../wire/backup-snapshot.js';
import type { AgentImportOptions } from './agent-volumes.js';
import type { ImportedArchive } from './import-archive.js';
import type { ImportTarget } from './import-target.js';

export interface SnapshotImportOptions extends AgentImportOptions {
  /** Must be called once the agent may have received the whole archive, and thus may have changed the volume. */
  readonly onSent: () => void;
}

export interface BackupRepository {
  /** Returns the snapshots, newest first. `onUnreadable` gets the ids of those that restic has skipped, if any. */
  snapshots(onUnreadable?: (ids: readonly string[]) => void): Promise<readonly Snapshot[]>;
  /** Has the target's agent import the snapshot's archive. */
  importSnapshot(snapshot: Snapshot, target: ImportTarget, options: SnapshotImportOptions): Promise<ImportedArchive>;
}
