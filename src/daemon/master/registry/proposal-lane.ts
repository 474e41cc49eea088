/**
 * The way of operations into the log: group commit, one entry after the other. While one is on its way further proposals collect and share the next
 * ones. The core's operations and those of the store have a lane each, so that neither waits for the other's.
 *
 * Invariants: results come in the order of the proposals; a result of a term that is over is never told.
 */
import type { Clock } from '../../../base/clock.js';
import { MesoError, type MesoErrorCode, messageOf } from '../../../base/error.js';
import type { RaftMember } from '../../../raft/node/raft-member.js';
import type * as registry from '../../../wire/gen/mesoctl-registry.js';
import type { RegistryResult } from '../core/protocol.js';
import {
  decodeResults,
  encodeEntry,
  featuresNeeded,
  type Lot,
  MAX_ENTRY_OPERATIONS,
  splitOperations,
} from './registry-codec.js';

export interface ProposalLaneOptions {
  readonly clock: Clock;
  /** The term that this master leads; 0: it does not. */
  leadTerm(): number;
  readonly propose: RaftMember['propose'];
}

interface Proposal {
  readonly operations: readonly registry.Operation[];
  readonly resolve: (results: readonly RegistryResult[]) => void;
  readonly reject: (error: MesoError) => void;
}

/** One try after the other while the log is full of what is not committed yet. Ms. */
const OVERLOAD_PAUSE_MS = 20;
/** Mesos' own --registry_store_timeout. */
const STORE_TIMEOUT_MS = 20_000;
/** Timers count whole milliseconds, and so may end by less than one too early. */
const TIMER_GRAIN_MS = 1;
/** Until a leader that was stopped has heard of the next one. */
const RESUME_GRACE_MS = 1_000;
/** Of an entry: it is too large, or not every member knows its operations. */
const REFUSALS: ReadonlySet<MesoErrorCode> = new Set<MesoErrorCode>(['BAD_INPUT', 'REFUSED']);

export class ProposalLane {
  readonly #options: ProposalLaneOptions;
  #proposals: Proposal[] = [];
  #committing: Promise<void> | undefined;

  constructor(options: ProposalLaneOptions) {
    this.#options = options;
  }

  propose(operations: readonly registry.Operation[]): Promise<readonly RegistryResult[]> {
    return new Promise((resolve, reject) => {
      if (this.#options.leadTerm() === 0) {
        reject(new MesoError('NOT_LEADER', 'this master does not lead'));
        return;
      }
      this.#proposals.push({ operations, resolve, reject });
      this.#committing ??= this.#commitAll();
    });
  }

  /** What waits was decided in a term that is over. */
  leaveOffice(): void {
    const lost = new MesoError('NOT_LEADER', 'this master leads no more');
    for (const { reject } of this.#proposals.splice(0)) reject(lost);
  }

  /** At once, in as many entries as their size and kinds ask for, one after the other. */
  async commit(operations: readonly registry.Operation[]): Promise<readonly RegistryResult[]> {
    const term = this.#options.leadTerm();
    const results: RegistryResult[] = [];
    for (const run of runsOfOneLevel(operations))
      for (const lot of splitOperations(run)) results.push(...(await this.#commitLot(term, lot)));
    return results;
  }

  async #commitAll(): Promise<void> {
    // What the same turn proposes shares the first entry.
    await Promise.resolve();
    while (this.#proposals.length > 0) await this.#commitBatch(this.#takeBatch());
    this.#committing = undefined;
  }

  /** At least one proposal; no more operations than one entry takes, unless a single proposal has them. */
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
        error instanceof MesoError ? error : new MesoError('INTERNAL', messageOf(error), { cause: error });
      for (const { reject } of batch) reject(failure);
    }
  }

  /** What the log does not take has not happened and never will: that is the answer to it, and not the end of this master. */
  async #commitLot(term: number, lot: Lot): Promise<readonly RegistryResult[]> {
    const data = encodeEntry(lot, this.#options.clock.now().unixMs);
    let result: Uint8Array;
    try {
      result = await this.#proposeEntry(term, data, featuresNeeded(lot.operations));
    } catch (error) {
      if (!(error instanceof MesoError) || !REFUSALS.has(error.code)) throw error;
      return lot.operations.map(() => ({ ok: false, message: error.message }));
    }
    // A result of a term that is over must not be taken for one of the next.
    if (this.#options.leadTerm() !== term) throw new MesoError('OUTCOME_UNKNOWN', 'this master leads no more');
    return decodeResults(result);
  }

  async #proposeEntry(term: number, data: Uint8Array, features: number): Promise<Uint8Array> {
    const { clock, leadTerm, propose } = this.#options;
    const deadlineMs = clock.now().monotonicMs + STORE_TIMEOUT_MS;
    for (;;) {
      if (leadTerm() !== term) throw new MesoError('NOT_LEADER', 'this master leads no more');
      try {
        return (await propose(data, features)).result;
      } catch (error) {
        // An outcome that is unknown although this master leads on would be taken for the loss of its office.
        const isOver = clock.now().monotonicMs + TIMER_GRAIN_MS >= deadlineMs;
        if (isOver && leadTerm() === term) {
          // A machine that slept hears only now that others lead.
          await new Promise((resolve) => setTimeout(resolve, RESUME_GRACE_MS));
          if (leadTerm() === term) throw storeTimedOut(error);
        }
        if (!(error instanceof MesoError) || error.code !== 'OVERLOADED') throw error;
      }
      await new Promise((resolve) => setTimeout(resolve, OVERLOAD_PAUSE_MS));
    }
  }
}

function storeTimedOut(cause: unknown): MesoError {
  const why = 'the disks of a majority of the masters, or the network between them, are too slow';
  return new MesoError('TIMEOUT', `the registry could not be written within ${STORE_TIMEOUT_MS / 1000} s: ${why}`, {
    cause,
  });
}

/** An operation that not every member knows is refused without its neighbours. */
function runsOfOneLevel(operations: readonly registry.Operation[]): readonly (readonly registry.Operation[])[] {
  const runs: registry.Operation[][] = [];
  let level = 0;
  for (const operation of operations) {
    const needed = featuresNeeded([operation]);
    if (needed !== level) runs.push([]);
    level = needed;
    runs.at(-1)?.push(operation);
  }
  return runs;
}
