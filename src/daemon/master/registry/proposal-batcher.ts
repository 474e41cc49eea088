/**
 * Batches registry operations into log entries (group commit). One entry is in flight at a time, and proposals that
 * arrive meanwhile share the next ones. The core and the store each have a batcher, so neither waits for the other.
 *
 * Invariants: results are delivered in proposal order, and never after their term has ended.
 */
import type { Clock } from '../../../base/clock.js';
import { getErrorMessage, MesoError, type MesoErrorCode } from '../../../base/error.js';
import { PROPOSE_TIMEOUT_MS, type RaftMember, RaftTimeoutError } from '../../../raft/node/raft-member.js';
import type * as registry from '../../../wire/gen/mesoctl-registry.js';
import type { RegistryResult } from '../core/protocol.js';
import {
  decodeResults,
  encodeEntry,
  MAX_ENTRY_OPERATIONS,
  type OperationBatch,
  requiredFeatureLevel,
  splitOperations,
} from './registry-codec.js';

export interface ProposalBatcherOptions {
  readonly clock: Clock;
  /** Returns the term that this master leads, or 0 if it is not the leader. */
  leadTerm(): number;
  readonly propose: RaftMember['propose'];
}

interface Proposal {
  readonly operations: readonly registry.Operation[];
  readonly resolve: (results: readonly RegistryResult[]) => void;
  readonly reject: (error: MesoError) => void;
}

/** Retry delay while the log has too many uncommitted entries, in ms. */
const OVERLOAD_PAUSE_MS = 20;
/** Errors that definitively reject an entry: it is too large, or a member does not support its operations. */
const REJECTION_CODES: ReadonlySet<MesoErrorCode> = new Set<MesoErrorCode>(['BAD_INPUT', 'REFUSED']);

export class ProposalBatcher {
  readonly #options: ProposalBatcherOptions;
  #proposals: Proposal[] = [];
  #committing: Promise<void> | undefined;

  constructor(options: ProposalBatcherOptions) {
    this.#options = options;
  }

  propose(operations: readonly registry.Operation[]): Promise<readonly RegistryResult[]> {
    return new Promise((resolve, reject) => {
      if (this.#options.leadTerm() === 0) {
        reject(new MesoError('NOT_LEADER', 'this master is not the leader'));
        return;
      }
      this.#proposals.push({ operations, resolve, reject });
      this.#committing ??= this.#commitAll();
    });
  }

  /** Rejects the queued proposals, because their term has ended. */
  rejectQueued(): void {
    const lost = new MesoError('NOT_LEADER', 'this master is no longer the leader');
    for (const { reject } of this.#proposals.splice(0)) reject(lost);
  }

  /** Commits operations without queueing, as sequential entries split by size and feature level. */
  async commit(operations: readonly registry.Operation[]): Promise<readonly RegistryResult[]> {
    const term = this.#options.leadTerm();
    const results: RegistryResult[] = [];
    for (const run of runsOfOneLevel(operations))
      for (const entry of splitOperations(run)) results.push(...(await this.#commitEntry(term, entry)));
    return results;
  }

  async #commitAll(): Promise<void> {
    // Let the proposals of the current tick share the first entry.
    await Promise.resolve();
    while (this.#proposals.length > 0) await this.#commitBatch(this.#takeBatch());
    this.#committing = undefined;
  }

  /** Dequeues as many proposals as fit into one entry, and always at least one. */
  #takeBatch(): readonly Proposal[] {
    let count = 0;
    let operations = 0;
    for (const proposal of this.#proposals) {
      operations += proposal.operations.length;
      if (count > 0 && operations > MAX_ENTRY_OPERATIONS) break;
      count += 1;
    }
    return this.#proposals.splice(0, count);
  }

  async #commitBatch(batch: readonly Proposal[]): Promise<void> {
    try {
      const results = await this.commit(batch.flatMap(({ operations }) => operations));
      let from = 0;
      for (const { operations: own, resolve } of batch) {
        resolve(results.slice(from, from + own.length));
        from += own.length;
      }
    } catch (error) {
      const failure =
        error instanceof MesoError ? error : new MesoError('INTERNAL', getErrorMessage(error), { cause: error });
      for (const { reject } of batch) reject(failure);
    }
  }

  /**
   * Commits one entry. If the log rejects it, it can never take effect, so this returns failed results instead of a
   * fatal error.
   */
  async #commitEntry(term: number, entry: OperationBatch): Promise<readonly RegistryResult[]> {
    const data = encodeEntry(entry, this.#options.clock.now().unixMs);
    let result: Uint8Array;
    try {
      result = await this.#proposeEntry(term, data, requiredFeatureLevel(entry.operations));
    } catch (error) {
      if (!(error instanceof MesoError) || !REJECTION_CODES.has(error.code)) throw error;
      return entry.operations.map(() => ({ ok: false, message: error.message }));
    }
    // A result from an ended term must not reach the next term.
    if (this.#options.leadTerm() !== term)
      throw new MesoError('OUTCOME_UNKNOWN', 'this master is no longer the leader');
    return decodeResults(result);
  }

  async #proposeEntry(term: number, data: Uint8Array, features: number): Promise<Uint8Array> {
    const { leadTerm, propose } = this.#options;
    // The pauses are counted instead of measured, so that a suspension of this process does not use up the timeout.
    for (let pausedMs = 0; ; pausedMs += OVERLOAD_PAUSE_MS) {
      if (leadTerm() !== term) throw new MesoError('NOT_LEADER', 'this master is no longer the leader');
      try {
        return (await propose(data, features)).result;
      } catch (error) {
        const isOverloaded = error instanceof MesoError && error.code === 'OVERLOADED';
        const isOver = isOverloaded ? pausedMs >= PROPOSE_TIMEOUT_MS : error instanceof RaftTimeoutError;
        // Report a timeout explicitly while still leading. OUTCOME_UNKNOWN would be mistaken for a loss of leadership.
        if (isOver && leadTerm() === term) throw storeTimedOut(error);
        if (!isOverloaded) throw error;
      }
      await new Promise((resolve) => setTimeout(resolve, OVERLOAD_PAUSE_MS));
    }
  }
}

function storeTimedOut(cause: unknown): MesoError {
  const why = 'the disks of a majority of the masters, or the network between them, are too slow';
  const message = `the cluster state could not be written within ${PROPOSE_TIMEOUT_MS / 1000} s: ${why}`;
  return new MesoError('TIMEOUT', message, { cause });
}

/** Splits operations into runs of equal feature level, so that an unsupported one does not fail its neighbours. */
function runsOfOneLevel(operations: readonly registry.Operation[]): readonly (readonly registry.Operation[])[] {
  const runs: registry.Operation[][] = [];
  let level = 0;
  for (const operation of operations) {
    const needed = requiredFeatureLevel([operation]);
    if (needed !== level) runs.push([]);
    level = needed;
    runs.at(-1)?.push(operation);
  }
  return runs;
}
