/** Persists how much of Docker's log was copied to each output file, so that a restarted agent can resume. */
import { readFile, rename, writeFile } from 'node:fs/promises';
import type { InitProcessIdentity } from '../init-process.js';
import type { LogFileInodeAndSize } from './log-file.js';
import type { LogPosition } from './log-position.js';

export interface StreamProgressRecord {
  /** The last copied entry. Undefined if none was copied. */
  readonly position?: LogPosition | undefined;
  /** The file's inode and size at `position`. */
  readonly mark?: LogFileInodeAndSize | undefined;
  /**
   * Whether the file was written from an attach connection. If so, only its size gives the position in Docker's log.
   */
  readonly isStreamed?: boolean | undefined;
}

export type OutputProgressRecord = Readonly<Record<'stdout' | 'stderr', StreamProgressRecord>> & {
  /** The process that writes the files from an attach connection. */
  readonly copier?: InitProcessIdentity | undefined;
};

/** Reads the record. Returns undefined if it is missing or was truncated by a power failure. */
export async function readOutputProgress(path: string): Promise<OutputProgressRecord | undefined> {
  try {
    const { copier, stderr, stdout } = JSON.parse(await readFile(path, 'utf8')) as Partial<OutputProgressRecord>;
    return stdout === undefined || stderr === undefined ? undefined : { stdout, stderr, copier };
  } catch {
    return undefined;
  }
}

/** Replaces the record without fsync, since losing it only duplicates some output. Calls must not overlap. */
export async function writeOutputProgress(path: string, record: OutputProgressRecord): Promise<void> {
  await writeFile(`${path}.new`, JSON.stringify(record), { mode: 0o600 });
  await rename(`${path}.new`, path);
}
