/**
 * Runs transfer-worker.ts, so that the agent neither parses archives nor blocks on the disk. The kernel kills the worker
 * if the agent dies. Invariant: when a run settles, the worker has exited or was killed.
 */
import { once } from 'node:events';
import type { Readable, Writable } from 'node:stream';
import { setTimeout as delay } from 'node:timers/promises';
import { assertPresent } from '../../../base/assert.js';
import { formatElapsedMs } from '../../../base/text/format.js';
import {
  TRANSFER_FLUSH_TIMEOUT_MS,
  TRANSFER_IDLE_TIMEOUT_MS,
  type VolumeImportResult,
} from '../../../wire/volume-transfer.js';
import { killGroup } from '../../process/start-process.js';
import { startWorkerTiedToParent } from '../../process/tied-process.js';
import type { CloneOptions, CloneSize } from './clone-volume.js';
import type { PackOptions } from './pack-volume.js';
import type { PreCopyOptions } from './pre-copy.js';
import type { UnpackOptions } from './unpack-volume.js';

export type TransferJob =
  | ({ readonly kind: 'export' } & (PackOptions | CloneOptions))
  | { readonly kind: 'clone'; readonly parts: readonly CloneOptions[] }
  | ({ readonly kind: 'pre-copy' } & PreCopyOptions)
  | ({ readonly kind: 'import' } & UnpackOptions);

export interface TransferOutcome {
  readonly imported?: VolumeImportResult;
  readonly cloned?: readonly CloneSize[];
  readonly isPreCopied?: boolean;
  readonly failure?: string;
}

/** Takes one chunk of an archive, and resolves when it can take the next. */
export type ArchiveSink = (chunk: Buffer) => Promise<void>;
/** Writes a whole archive to `sink`, or rejects. It stops reading when `stop` aborts. */
export type ArchiveSource = (sink: ArchiveSink, stop: AbortSignal) => Promise<void>;

interface WorkerPipes {
  readonly stdin: Writable;
  readonly stdout: Readable;
  /** Aborts when the run is over. */
  readonly stop: AbortSignal;
  onProgress(): void;
}

const NICENESS = 5;
/** How long to wait for a killed worker that the kernel cannot terminate. */
const EXIT_TIMEOUT_MS = 5_000;

export async function runExport(
  options: PackOptions | CloneOptions,
  sink: ArchiveSink,
  signal: AbortSignal,
): Promise<void> {
  await runWorker({ kind: 'export', ...options }, signal, async ({ onProgress, stdout }) => {
    for await (const chunk of stdout as AsyncIterable<Buffer>) {
      await sink(chunk);
      onProgress();
    }
  });
}

/**
 * Clones volumes in a worker process. `around` wraps the copy, for example to pause containers. It is called once the
 * worker is ready, so that the worker's startup does not lengthen the pause.
 */
export async function runClone(
  parts: readonly CloneOptions[],
  signal: AbortSignal,
  around: (copy: () => Promise<unknown>) => Promise<unknown>,
): Promise<readonly CloneSize[]> {
  const { cloned } = await runWorker({ kind: 'clone', parts }, signal, async ({ onProgress, stdin, stdout, stop }) => {
    await once(stdout, 'data', { signal: stop });
    onProgress();
    await around(() => {
      stdin.on('error', () => undefined).write('\n');
      return once(stdout, 'data', { signal: stop });
    });
  });
  return assertPresent(cloned, 'a successful clone must have a result');
}

/** Runs `preCopyVolumes` in a worker process, and returns its result. */
export async function runPreCopy(options: PreCopyOptions, signal: AbortSignal): Promise<boolean> {
  const { isPreCopied } = await runWorker({ kind: 'pre-copy', ...options }, signal, async ({ onProgress, stdout }) => {
    for await (const _ of stdout) onProgress();
  });
  return isPreCopied === true;
}

export async function runImport(
  options: UnpackOptions,
  source: ArchiveSource,
  signal: AbortSignal,
): Promise<VolumeImportResult> {
  const { imported } = await runWorker({ kind: 'import', ...options }, signal, async ({ onProgress, stdin, stop }) => {
    // A write fails only if the worker has exited, and its outcome then has the cause.
    stdin.on('error', () => undefined);
    await source((chunk) => new Promise((resolve) => stdin.write(chunk, resolve)).then(onProgress), stop);
    stdin.end();
  });
  return assertPresent(imported, 'a successful import must have a result');
}

/** Resolves when both the worker and `pump` have succeeded. Rejects at the first failure, a timeout or an abort. */
async function runWorker(
  job: TransferJob,
  signal: AbortSignal,
  pump: (pipes: WorkerPipes) => Promise<void>,
): Promise<TransferOutcome> {
  signal.throwIfAborted();
  const child = startWorkerTiedToParent(import.meta.url, 'transfer-worker', {
    environment: { PATH: process.env.PATH ?? '/usr/bin:/bin' },
    flags: ['--expose-gc', '--max-old-space-size=1024'],
    // A clone runs at normal priority, because tasks are paused until it finishes. A pre-copy predicts its speed.
    niceness: job.kind === 'clone' || job.kind === 'pre-copy' ? 0 : NICENESS,
    stdinAndStdout: 'pipe',
  });
  const closed = once(child, 'close');
  const stop = new AbortController();
  let timer: NodeJS.Timeout | undefined;
  try {
    return await new Promise((resolve, reject) => {
      const armTimeout = (ms: number) => {
        clearTimeout(timer);
        if (!stop.signal.aborted)
          timer = setTimeout(() => reject(new Error(`no progress for ${formatElapsedMs(ms)}`)), ms);
      };
      const onProgress = () => armTimeout(TRANSFER_IDLE_TIMEOUT_MS);
      let outcome: TransferOutcome | undefined;
      child.once('message', (message: TransferOutcome) => {
        outcome = message;
      });
      const succeeded = closed.then(([status, exitSignal]) => {
        if (outcome !== undefined && outcome.failure === undefined) return outcome;
        throw new Error(outcome?.failure ?? `the transfer process exited with ${exitSignal ?? `status ${status}`}`);
      });
      signal.addEventListener('abort', () => reject(signal.reason), { once: true });
      child.send(job, () => undefined);
      onProgress();
      const pipes = { stdin: child.stdin as Writable, stdout: child.stdout as Readable, stop: stop.signal, onProgress };
      const pumped = pump(pipes).then(() => armTimeout(TRANSFER_FLUSH_TIMEOUT_MS));
      Promise.all([succeeded, pumped]).then(([result]) => resolve(result), reject);
    });
  } finally {
    stop.abort();
    clearTimeout(timer);
    killGroup(child);
    child.stdout?.destroy();
    await Promise.race([closed.catch(() => undefined), delay(EXIT_TIMEOUT_MS, undefined, { ref: false })]);
  }
}
