/** The files that an ingress writes: its lock, the saved route table and the directory that Traefik watches. */
import { existsSync } from 'node:fs';
import { mkdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import Sqlite from 'better-sqlite3';
import { getErrorMessage, MesoError } from '../../base/error.js';
import { invalidFlagError } from '../../base/flags/bad-flag.js';
import { writeDurably } from '../../base/system/durable-file.js';
import type { Logger } from '../../base/system/logger.js';
import { createWorkDir } from '../lifecycle/work-dir.js';

const TABLE_FILE = 'routes.json';

/** Creates and locks the work directory. Node has no file locks, so it uses SQLite's, like the other daemons. */
export function lockWorkDir(workDir: string): { close(): void } {
  createWorkDir(workDir);
  try {
    return new Sqlite(join(workDir, 'ingress.lock'), { timeout: 0 }).exec(
      'PRAGMA journal_mode = MEMORY; BEGIN EXCLUSIVE',
    );
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'SQLITE_BUSY')
      throw new MesoError('WORK_DIR_LOCKED', `another ingress uses ${workDir}: stop it, or choose another --work-dir`);
    throw invalidFlagError('--work-dir', `cannot lock ${workDir} (${getErrorMessage(error)}): make it writable`);
  }
}

/** Returns undefined if there is no usable table. Its entries are validated when they are translated. */
export async function readSavedTable(workDir: string, logger: Logger): Promise<readonly unknown[] | undefined> {
  const file = join(workDir, TABLE_FILE);
  if (!existsSync(file)) return undefined;
  try {
    const { routes } = JSON.parse(await readFile(file, 'utf8'));
    if (!Array.isArray(routes)) throw new Error('it has no list of routes');
    return routes;
  } catch (error) {
    const fields = { file, error: getErrorMessage(error) };
    logger.warn(fields, 'the saved route table is damaged; Traefik keeps its configuration until a new table arrives');
    return undefined;
  }
}

export function saveTable(workDir: string, routes: readonly unknown[]): Promise<void> {
  return writeDurably(join(workDir, TABLE_FILE), JSON.stringify({ routes }));
}

/** Replaces a file atomically. Traefik reloads on every event in the directory, so it is staged in a subdirectory. */
export async function publishFile(configDir: string, name: string, text: string, mode: number): Promise<void> {
  const staging = join(configDir, '.mesoctl');
  const staged = join(staging, 'staged');
  await mkdir(staging, { recursive: true });
  // A leftover file would keep its mode.
  await rm(staged, { force: true });
  await writeFile(staged, text, { mode, flush: true });
  await rename(staged, join(configDir, name));
}
