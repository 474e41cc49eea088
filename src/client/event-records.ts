/**
 * Reads the RecordIO records of an event stream in batches, with an inactivity timeout. The timeout runs only while
 * waiting for bytes, so a slow consumer causes backpressure and does not make the server appear dead.
 */
import { MesoError } from '../base/error.js';
import { isRejection } from '../base/rejection.js';
import { setIoTimeout } from '../base/system/io-timeout.js';
import { formatAddress } from '../net/address.js';
import { RecordDecoder } from '../wire/recordio.js';
import type { HttpResponse } from './http-request.js';

/** Maximum size of an event record. The snapshot of a large cluster arrives as a single record. */
const MAX_RECORD_BYTES = 512 * 1024 ** 2;

export interface ReadRecordBatchesOptions {
  /**
   * Returns the inactivity timeout. Called before each read, because the server announces its heartbeat interval in the
   * first event.
   */
  readonly silenceTimeoutMs: () => number;
  /** Treats a clean end of the stream as success. By default it is an error. */
  readonly mayEnd?: boolean | undefined;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Yields non-empty batches of records until the signal aborts or, with `mayEnd`, the stream ends. Throws
 * CONNECTION_LOST on a timeout or broken connection, and PROTOCOL on invalid RecordIO. Leaving the loop closes the
 * connection.
 */
export async function* readRecordBatches(
  response: HttpResponse,
  options: ReadRecordBatchesOptions,
): AsyncGenerator<readonly Buffer[], void> {
  const { body } = response;
  const address = formatAddress(response.address);
  const lost = (why: string, cause?: unknown) =>
    new MesoError('CONNECTION_LOST', `${address} ${why}`, { cause, details: { address } });
  const decoder = new RecordDecoder({ maxRecordBytes: MAX_RECORD_BYTES });
  const onAbort = () => body.destroy();
  options.signal?.addEventListener('abort', onAbort, { once: true });
  if (options.signal?.aborted === true) onAbort();
  const chunks = (body as AsyncIterable<Buffer>)[Symbol.asyncIterator]();
  try {
    for (;;) {
      const ms = options.silenceTimeoutMs();
      const cancelTimer = setIoTimeout(ms, () => body.destroy(lost(`has sent no data for ${Math.round(ms / 1000)}s`)));
      let next: IteratorResult<Buffer>;
      try {
        next = await chunks.next();
      } catch (error) {
        if (options.signal?.aborted === true) return;
        throw error instanceof MesoError ? error : lost('closed the connection', error);
      } finally {
        cancelTimer();
      }
      if (options.signal?.aborted === true) return;
      if (next.done === true && options.mayEnd === true) return;
      if (next.done === true) throw lost('closed the event stream');
      const records = decoder.push(next.value);
      if (isRejection(records))
        throw new MesoError('PROTOCOL', `${address} sent an invalid event stream: ${records.message}`, {
          details: { address },
        });
      if (records.length > 0) yield records;
    }
  } finally {
    options.signal?.removeEventListener('abort', onAbort);
    body.destroy();
  }
}
