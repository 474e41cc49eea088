/** What an agent writes down about the output of a container, for the next one: how much of the engine's log is in which file. */
import { readFile, rename, writeFile } from 'node:fs/promises';
import type { LogMark } from './log-file.js';
import type { LogPosition } from './log-position.js';

export interface StreamRecord {
  /** undefined: nothing of it was taken. */
  readonly position?: LogPosition | undefined;
  /** When the file had all up to there. */
  readonly mark?: LogMark | undefined;
  /** The file was written from an attach connection, so only its size gives the position in Docker's log. */
  readonly isStreamed?: boolean | undefined;
}

export type OutputRecord = Readonly<Record<'stdout' | 'stderr', StreamRecord>>;

/** undefined: there is none, or a power failure left half of it. */
export async function findRecord(path: string): Promise<OutputRecord | undefined> {
  try {
    const { stderr, stdout } = JSON.parse(await readFile(path, 'utf8')) as Partial<OutputRecord>;
    return stdout === undefined || stderr === undefined ? undefined : { stdout, stderr };
  } catch {
    return undefined;
  }
}

/** It need not be on the disk: at worst some output is there twice. One call at a time. */
export async function writeRecord(path: string, record: OutputRecord): Promise<void> {
  await writeFile(`${path}.new`, JSON.stringify(record), { mode: 0o600 });
  await rename(`${path}.new`, path);
}
