/**
 * Enables the instance journal (store/instance-journal.ts) in a large cluster whose masters can read it, and empties
 * the journal after a burst of writes.
 */
import { pause } from '../../base/system/pause.js';
import type { RecordCodec } from '../store/record-codec.js';
import type { FeatureGate } from './feature-gate.js';
import type { TermStore } from './term-store.js';

/**
 * Minimum number of instances for enabling the journal. Smaller clusters do without, so earlier releases can read their
 * store.
 */
const MIN_INSTANCES = 2_000;
const TICK_MS = 1_000;
/** This and `PAGES_PER_CHECKPOINT` limit checkpoint writes to half of the store's rate limit. */
const CHECKPOINTS_PER_TICK = 10;
const PAGES_PER_CHECKPOINT = 20;

/** Enables or disables the journal and writes its checkpoints, until the signal aborts. */
export async function maintainJournal(
  records: RecordCodec,
  { space, writer }: TermStore,
  gate: Pick<FeatureGate, 'allowsJournal'>,
  signal: AbortSignal,
): Promise<void> {
  let isAllowed = false;
  while (!signal.aborted) {
    // Keep the previous decision if the masters do not respond, as during an election.
    isAllowed = records.instanceCount >= MIN_INSTANCES && ((await gate.allowsJournal()) ?? isAllowed);
    records.journal.tick(isAllowed ? space.journalBudgetBytes : 0);
    let left = CHECKPOINTS_PER_TICK;
    for (; left > 0 && records.journal.needsCheckpoint && !signal.aborted; left--) {
      writer.write(records.checkpoint(PAGES_PER_CHECKPOINT), () => undefined);
      await Promise.all([writer.whenDurable(), pause(TICK_MS / CHECKPOINTS_PER_TICK, signal)]);
    }
    await pause((left * TICK_MS) / CHECKPOINTS_PER_TICK, signal);
  }
}
