/**
 * Starts and watches the copier, the process that copies a container's attach connection to its sandbox
 * (supervisor/docker-output.c). The file at `recordPath` identifies the copier. The copier appends a newline to that
 * file when the connection ends, and exits if the file is deleted or replaced.
 */
import { once } from 'node:events';
import { open, readFile, rm, stat } from 'node:fs/promises';
import type { Duplex } from 'node:stream';
import { readProcessStat } from '../../process/process-tree.js';
import { startProcess } from '../../process/start-process.js';
import { getSupervisorPath } from '../../supervisor-path.js';
import type { OutputFilesOptions } from './output-files.js';
import type { OutputProgressRecord } from './output-record.js';

/**
 * How far a log file may exceed its size limit while a slow client delays rotation. The copier allows this only when
 * the container is not known to be running.
 */
export const MAX_EXCESS_BYTES = 8 * 1024 * 1024;

export interface CopierOptions extends OutputFilesOptions {
  readonly bootId: string;
  /** The path of the file that identifies the container's init process. */
  readonly processPath: string;
}

/** Hands the connection to a new copier. Throws system errors. */
export async function startCopier(connection: Duplex, hasTerminal: boolean, options: CopierOptions): Promise<void> {
  const { bootId, maxBytes, oldFiles, processPath, recordPath, sandboxDir } = options;
  const args = ['--output', sandboxDir, `${maxBytes}`, `${oldFiles}`, hasTerminal ? 'raw' : 'framed', processPath];
  await rm(recordPath, { force: true });
  const file = await open(recordPath, 'ax', 0o600);
  try {
    const head: Buffer | null = connection.read(connection.readableLength);
    const stdio = ['pipe', 'ignore', 'ignore', connection, file.fd] as const;
    const child = startProcess(getSupervisorPath(), args, { stdio: [...stdio], environment: {}, detached: true });
    connection.destroy();
    child.stdin?.on('error', () => undefined);
    await once(child, 'spawn');
    child.unref();
    const pid = child.pid ?? 0;
    const copier = { pid, startTicks: (await readProcessStat(pid))?.startTicks ?? 0, bootId };
    const record: OutputProgressRecord = { stdout: { isStreamed: true }, stderr: { isStreamed: true }, copier };
    await file.writeFile(JSON.stringify(record));
    child.stdin?.end(head ?? '');
  } catch (error) {
    await rm(recordPath, { force: true });
    throw error;
  } finally {
    await file.close();
  }
}

/** Returns when the copier reached the end of its connection, in Unix ms, or undefined if it did not. */
export async function readCopierEnd(recordPath: string): Promise<number | undefined> {
  const text = await readFile(recordPath, 'utf8').catch(() => '');
  return text.endsWith('\n') ? (await stat(recordPath)).mtimeMs : undefined;
}
