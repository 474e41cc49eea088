/** Progress and signal handling shared by `volume export`, `import` and `restore`. */
import { formatBytes } from '../../../base/text/format.js';
import { InterruptSignalListener } from '../../shared/input/interrupts.js';
import { Progress } from '../../shared/output/progress.js';
import type { ClusterSession } from '../../shared/sessions/session.js';

export interface Transfer {
  /** Aborts at the first signal, which lets the transfer clean up. A second signal exits at once. */
  readonly signal: AbortSignal;
  /** Passes chunks through, and shows their total size as the progress. */
  count(chunks: AsyncIterable<Buffer>, totalBytes?: number): AsyncIterable<Buffer>;
  report(message: string): void;
}

export interface TransferSummary {
  readonly messages: readonly string[];
  /** The result to print, with `--json` only. */
  readonly json: object | undefined;
}

/** Runs a transfer, prints its summary and returns the exit status. */
export async function runTransfer(
  label: string,
  { console, nowMs }: ClusterSession,
  run: (transfer: Transfer) => Promise<TransferSummary>,
): Promise<number> {
  const interrupts = new InterruptSignalListener(1);
  const progress = new Progress(console, label, nowMs);
  async function* count(chunks: AsyncIterable<Buffer>, totalBytes = 0): AsyncGenerator<Buffer> {
    let bytes = 0;
    for await (const chunk of chunks) {
      bytes += chunk.length;
      progress.update(`${label}: ${formatBytes(bytes)}${bytes < totalBytes ? ` of ${formatBytes(totalBytes)}` : ''}`);
      yield chunk;
    }
  }
  const report = (message: string) => progress.printAbove(message);
  try {
    const { json, messages } = await run({ signal: interrupts.stage(0), count, report }).finally(() => progress.end());
    for (const message of messages) console.printMessage(message);
    if (json !== undefined) await console.print(`${JSON.stringify(json)}\n`);
    return 0;
  } catch (error) {
    if (interrupts.first === undefined) throw error;
    console.printMessage(`${label} was interrupted.`);
    return 128 + interrupts.first.signal;
  } finally {
    interrupts.close();
  }
}
