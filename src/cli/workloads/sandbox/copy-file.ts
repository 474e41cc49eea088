/**
 * Streams a file from an agent, delivering each byte once and in order. After a lost connection it requests the whole
 * file again, and resumes only if the prefix matches what was already delivered.
 */
import { createHash, type Hash } from 'node:crypto';
import type { Readable } from 'node:stream';
import { getErrorMessage, isTransient, MesoError } from '../../../base/error.js';
import { systemClock } from '../../../base/system/clock.js';
import { retry } from '../../../base/system/retry.js';

export interface FileDownloadOptions {
  readonly open: (signal: AbortSignal) => Promise<Readable>;
  /** Consumes a chunk and resolves when it is ready for the next. */
  readonly write: (data: Buffer) => Promise<void>;
  readonly signal: AbortSignal;
  /** How long to retry without receiving new data. */
  readonly retryTimeoutMs: number;
}

const RETRY = { firstMs: 200, maxMs: 2_000 };
/** The connection is considered lost if no data arrives for this long. */
const STALL_MS = 30_000;

/**
 * Returns the number of bytes copied. Rejects with CONNECTION_LOST, with REFUSED if the file has changed, or with the
 * error of `write`.
 */
export async function downloadFileWithRetry({
  open,
  retryTimeoutMs,
  signal,
  write,
}: FileDownloadOptions): Promise<number> {
  const done = createHash('sha256');
  let bytes = 0;
  let lastMs = nowMs();
  let wasLost = false;
  const attempt = async () => {
    const body = await open(signal);
    for await (const data of remaining(body, bytes, done, signal)) {
      await write(data);
      done.update(data);
      bytes += data.length;
      lastMs = nowMs();
    }
    return bytes;
  };
  const shouldRetry = (error: unknown) => {
    wasLost ||= error instanceof MesoError && error.code === 'CONNECTION_LOST';
    return wasLost && isTransient(error, 'resumedDownload') && nowMs() - lastMs <= retryTimeoutMs;
  };
  return retry(attempt, { delay: RETRY, signal, shouldRetry });
}

/** Yields the data after the first `known` bytes, once those match the hash `done`. */
async function* remaining(body: Readable, known: number, done: Hash, signal: AbortSignal): AsyncGenerator<Buffer> {
  const again = createHash('sha256');
  let left = known;
  for await (const data of chunksOf(body, signal)) {
    const repeated = data.subarray(0, left);
    again.update(repeated);
    left -= repeated.length;
    if (left > 0) continue;
    if (repeated.length > 0 && !again.copy().digest().equals(done.copy().digest())) throw changed();
    if (repeated.length < data.length) yield data.subarray(repeated.length);
  }
  if (left > 0) throw changed();
}

async function* chunksOf(body: Readable, signal: AbortSignal): AsyncGenerator<Buffer> {
  const stop = () => body.destroy(new Error('stopped'));
  signal.addEventListener('abort', stop, { once: true });
  let timer: NodeJS.Timeout | undefined;
  const expect = () => {
    timer = setTimeout(() => body.destroy(new Error(`no data received for ${STALL_MS / 1000}s`)), STALL_MS);
  };
  try {
    expect();
    for await (const data of body as AsyncIterable<Buffer>) {
      // Time spent in the consumer is not a stall.
      clearTimeout(timer);
      yield data;
      expect();
    }
  } catch (error) {
    throw new MesoError('CONNECTION_LOST', `the download was interrupted: ${getErrorMessage(error)}`, { cause: error });
  } finally {
    clearTimeout(timer);
    signal.removeEventListener('abort', stop);
    body.destroy();
  }
}

function changed(): MesoError {
  return new MesoError('REFUSED', 'cannot resume the download: the file changed while the agent was disconnected', {
    suggestions: ['retry the command'],
  });
}

function nowMs(): number {
  return systemClock.now().monotonicMs;
}
