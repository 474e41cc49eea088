/** Reads and verifies registry snapshot files, and restores one into the work directory of a new cluster. */
import { readdirSync } from 'node:fs';
import Sqlite from 'better-sqlite3';
import { MesoError } from '../../../base/error.js';
import { randomUuid } from '../../../base/system/random.js';
import type { Migration } from '../../../raft/sqlite/log-database.js';
import { restoreSnapshot, type SnapshotRestoreResult } from '../../../raft/sqlite/restore-snapshot.js';
import type { SnapshotFileInfo } from '../../../raft/sqlite/snapshot-file.js';
import { SERVICES_NAMESPACE } from '../../../wire/validation/store-call.js';
import { registryDirectory, registryFile } from './registry-location.js';
import {
  FORMAT_WITH_RECORDS_AND_STORE,
  FORMAT_WITH_SECRETS,
  FORMAT_WITH_TEAMS,
  MIGRATIONS,
} from './sqlite/registry-schema.js';
import { verifySnapshot } from './sqlite/verify-snapshot.js';

export interface RestoreTarget {
  readonly workDir: string;
  /** The name of the new cluster's only member. */
  readonly name: string;
  /** The member's Raft address, as HOST:PORT. */
  readonly raftAddress: string;
}

export interface RegistrySnapshot {
  readonly info: SnapshotFileInfo;
  /** Whether the snapshot is from a secured cluster. An open cluster stores only the records of drivers. */
  readonly isSecured: boolean;
  /** Whether the built-in scheduler for apps and jobs has stored data in the cluster. */
  readonly hasServices: boolean;
  /** Whether the snapshot lists built or pushed images. It never contains their layers. */
  readonly hasImages: boolean;
  readonly secretCount: number;
  /** Restores the snapshot as the registry of a new cluster. Throws REFUSED, WORK_DIR_CORRUPT, NOT_ALLOWED or DISK. */
  restore(target: RestoreTarget): SnapshotRestoreResult;
}

/**
 * Verifies a snapshot and returns a handle for restoring it. `migrations` defines the supported formats. Throws
 * WORK_DIR_CORRUPT, WORK_DIR_NEWER or DISK.
 */
export function readSnapshot(file: string, migrations: readonly Migration[] = MIGRATIONS): RegistrySnapshot {
  const info = verifySnapshot(file);
  if (info.format > migrations.length)
    throw new MesoError('WORK_DIR_NEWER', `${file} was saved by a newer version of mesoctl`, {
      details: { format: info.format, known: migrations.length },
      suggestions: ['restore it with that version'],
    });
  const has = (rows: string) => info.format >= FORMAT_WITH_RECORDS_AND_STORE && countRows(file, rows) > 0;
  const isSecured = has("records WHERE kind IN ('authority', 'node', 'token', 'user')");
  const hasServices = has(`store_entries WHERE namespace = '${SERVICES_NAMESPACE}'`);
  const hasImages = info.format >= FORMAT_WITH_TEAMS && has("teams WHERE kind = 'image'");
  const secretCount = info.format >= FORMAT_WITH_SECRETS ? countRows(file, "secrets WHERE kind = 'secret'") : 0;
  return {
    info,
    isSecured,
    hasServices,
    hasImages,
    secretCount,
    restore: (target) => restore(file, info, target, migrations),
  };
}

/** Counts the rows of a query. A verified snapshot is a plain database with no writer. */
function countRows(file: string, rows: string): number {
  const database = new Sqlite(file, { readonly: true });
  try {
    return database.prepare<[], number>(`SELECT count(*) FROM ${rows}`).pluck().get() ?? 0;
  } finally {
    database.close();
  }
}

/** Throws REFUSED if the work directory contains a registry, even a partial one. */
export function checkNoRegistry(workDir: string): void {
  const directory = registryDirectory(workDir);
  if (entriesOf(directory).length === 0) return;
  throw new MesoError(
    'REFUSED',
    `${workDir} already contains cluster state: a snapshot must be restored into an empty directory`,
    {
      details: { directory },
      suggestions: ['choose another --work-dir', `mv ${directory} ${directory}.old`],
    },
  );
}

function restore(
  file: string,
  info: SnapshotFileInfo,
  { workDir, name, raftAddress }: RestoreTarget,
  migrations: readonly Migration[],
): SnapshotRestoreResult {
  const restored = restoreSnapshot({
    snapshotFile: file,
    file: registryFile(workDir),
    migrations,
    name,
    address: raftAddress,
    newId: randomUuid,
  });
  // Ensure that the file is still the snapshot that the user confirmed.
  if (restored.index === info.index && restored.dropped.clusterId === info.clusterId) return restored;
  throw new MesoError('REFUSED', `${file} changed while it was read`, {
    suggestions: [`remove ${registryDirectory(workDir)} and try again`],
  });
}

function entriesOf(directory: string): readonly string[] {
  try {
    return readdirSync(directory);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT') return [];
    throw new MesoError(code === 'EACCES' ? 'NOT_ALLOWED' : 'DISK', `cannot read ${directory}: ${code}`, {
      cause: error,
    });
  }
}
