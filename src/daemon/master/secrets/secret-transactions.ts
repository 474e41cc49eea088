/**
 * Serializes all changes of the secret store. Each is a compare-and-swap on the store's revision, so it applies only to
 * the state that it was computed from, even after a leader change or a proposal with an unknown outcome.
 */
import { isRejection, type Rejection, reject } from '../../../base/rejection.js';
import { Semaphore } from '../../../base/system/semaphore.js';
import { commitRecordsWithRetry } from '../accounts/change-records.js';
import type { RecordStore, RecordValue } from '../registry/record-store.js';
import type { DataKeys, EncryptionKey } from './data-keys.js';
import { nextStoreState, STATE_ID, STATE_RECORDS } from './secret-records.js';

const MAX_QUEUED = 1_000;

export interface SecretTransaction<T> {
  /** If empty, nothing is written to the log. */
  readonly changes: readonly RecordValue[];
  /** Preconditions on records outside the secret store. */
  readonly expected?: readonly RecordValue[];
  /** Raises `SecretStoreState.version_floor` to at least this value. */
  readonly versionFloor?: number;
  readonly result: T;
}

export class SecretTransactions {
  readonly #records: RecordStore;
  readonly #keys: DataKeys;
  readonly #queue = new Semaphore(1);

  constructor(records: RecordStore, keys: DataKeys) {
    this.#records = records;
    this.#keys = keys;
  }

  /** Commits what `plan` computes from the current records. `plan` may run repeatedly. Rejects like `RecordStore.change`. */
  async run<T>(plan: (key: EncryptionKey) => SecretTransaction<T> | Rejection): Promise<T | Rejection> {
    if (this.#queue.queueLength >= MAX_QUEUED)
      return reject('too-many', `${MAX_QUEUED} changes of secrets are already waiting: try again later`);
    return this.#queue.run(async () => {
      const records = this.#records;
      const ca = await this.#keys.chooseCa();
      return commitRecordsWithRetry(records, () => {
        const transaction = plan(this.#keys.encryptionKey(ca));
        if (isRejection(transaction)) return transaction;
        const { changes, expected = [], result, versionFloor } = transaction;
        if (changes.length === 0) return { changes, expected: [], answer: result };
        return {
          changes: [...changes, nextStoreState(records, versionFloor)],
          expected: [...expected, STATE_RECORDS.now(records, STATE_ID)],
          answer: result,
        };
      });
    });
  }
}
