/**
 * Creates the work directory of a new single-member cluster from a snapshot, after quorum was lost. The cluster and the
 * member get new ids, so old members cannot rejoin. Entries committed after the snapshot are lost. The database is
 * published only when complete, so a crash never leaves a startable directory.
 */
import { closeSync, constants, copyFileSync, fsyncSync, mkdirSync, openSync, readdirSync, rmSync } from 'node:fs';
import { dirname } from 'node:path';
import Sqlite from 'better-sqlite3';
import { MesoError } from '../../base/error.js';
import { TERMS_PER_RESTORE } from '../../wire/restore-count.js';
import type { Configuration, Member } from '../core/configuration.js';
import { computeSchemaCrc, type Migration } from './log-database.js';
import { translateFileError } from './log-error.js';
import type { StoredMemberIdentity } from './protocol.js';
import { moveFileWithoutOverwrite } from './publish-file.js';
import { putInitialRaftRows, RaftTables } from './raft-tables.js';
import { readSnapshotFile, type SnapshotFileInfo } from './snapshot-file.js';
import { convertSnapshotToDatabase } from './snapshot-receiver.js';

export interface RestoreOptions {
  /** Path of the snapshot, which is not modified. */
  readonly snapshotFile: string;
  /** Path of the database to create. Its directory must be new or empty. */
  readonly file: string;
  readonly migrations: readonly Migration[];
  /** Name of the only member. Its id is generated. */
  readonly name: string;
  readonly address: string;
  newId(): string;
}

export interface SnapshotRestoreResult {
  readonly identity: StoredMemberIdentity;
  readonly clusterId: string;
  readonly configuration: Configuration;
  readonly index: number;
  readonly term: number;
  /** The old cluster's id and members, which are discarded along with any entries after `index`. */
  readonly dropped: { readonly clusterId: string; readonly members: readonly Member[] };
}

/**
 * Restores a snapshot. Throws WORK_DIR_CORRUPT or WORK_DIR_NEWER for a bad snapshot, REFUSED if the directory is not
 * empty, NOT_ALLOWED or DISK.
 */
export function restoreSnapshot(options: RestoreOptions): SnapshotRestoreResult {
  const { snapshotFile, file, migrations } = options;
  const info = readSnapshotFile(snapshotFile);
  const part = `${file}.part`;
  try {
    makeEmptyDirectory(dirname(file));
    copyFileSync(snapshotFile, part, constants.COPYFILE_EXCL);
    const format = convertSnapshotToDatabase(part, info, migrations);
    const restored = describe(info, options);
    writeMember(part, file, info, restored, format);
    sync(part);
    moveFileWithoutOverwrite(part, file);
    return restored;
  } catch (error) {
    rmSync(part, { force: true });
    throw translateFileError(file, error);
  }
}

function makeEmptyDirectory(directory: string): void {
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  if (readdirSync(directory).length === 0) return;
  throw new MesoError('REFUSED', `${directory} is not empty: a snapshot can only be restored into an empty directory`, {
    details: { directory },
    suggestions: ['choose another --work-dir, or move the old directory away'],
  });
}

function describe(
  { clusterId, configuration: old, index, term }: SnapshotFileInfo,
  options: RestoreOptions,
): SnapshotRestoreResult {
  const { name, address } = options;
  const memberId = options.newId();
  const newClusterId = options.newId();
  const configuration = { members: [{ id: memberId, name, address }], voters: [memberId], outgoing: [], learners: [] };
  return {
    identity: { memberId, name, bootstrapState: { kind: 'member', clusterId: newClusterId } },
    clusterId: newClusterId,
    configuration,
    index,
    term,
    dropped: { clusterId, members: old.members },
  };
}

function writeMember(
  part: string,
  file: string,
  info: SnapshotFileInfo,
  restored: SnapshotRestoreResult,
  format: number,
): void {
  const database = new Sqlite(part);
  try {
    database.pragma('synchronous = FULL');
    const tables = new RaftTables(database, file);
    const { index, term, identity, configuration } = restored;
    database.transaction(() => {
      tables.putFormat(format, computeSchemaCrc(database, 'main'));
      putInitialRaftRows(tables, {
        identity,
        hardState: { term: term + TERMS_PER_RESTORE, vote: undefined, commit: index },
        base: { index, term, configuration },
        applied: { index, term, noticeTerm: info.noticeTerm },
      });
      tables.putOrigin({ index, term, configuration: info.configuration }, info.clusterId);
    })();
  } finally {
    database.close();
  }
}

function sync(path: string): void {
  const descriptor = openSync(path, 'r+');
  try {
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}
