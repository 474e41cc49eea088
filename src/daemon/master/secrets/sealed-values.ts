/** Stores the masters' internal credentials. They are encrypted like secrets, but no API call or task can read them. */
import { isRejection, type Rejection } from '../../../base/rejection.js';
import type { RecordTransaction } from '../accounts/change-records.js';
import type { RecordStore, RecordValue } from '../registry/record-store.js';
import { type DataKeys, encryptValue } from './data-keys.js';
import { SEALED_RECORDS } from './secret-records.js';
import type { SecretTransactions } from './secret-transactions.js';

/**
 * The version with which all sealed values are encrypted. No secret has version 0, so a sealed ciphertext cannot be
 * decrypted as a secret of the same name.
 */
const VERSION = 0;

/** Returns the change that stores `value`, or deletes it if it is undefined. */
export type Seal = (name: string, value: string | undefined) => RecordValue;

export class SealedValues {
  constructor(
    private readonly records: RecordStore,
    private readonly keys: DataKeys,
    private readonly transactions: SecretTransactions,
  ) {}

  /** Returns the decrypted value, or undefined if it is missing or cannot be decrypted. */
  read(name: string): string | undefined {
    const stored = SEALED_RECORDS.find(this.records, name);
    const value = stored && this.keys.decryptValue(name, stored);
    return value === undefined || isRejection(value) ? undefined : Buffer.from(value).toString('utf8');
  }

  /** Commits sealed values together with other records, like `commitRecordsWithRetry`. */
  commit<T>(plan: (seal: Seal) => RecordTransaction<T> | Rejection): Promise<T | Rejection> {
    return this.transactions.run((key) => {
      const planned = plan((name, value) => {
        const encrypted = value === undefined ? undefined : encryptValue(key, name, VERSION, Buffer.from(value));
        return SEALED_RECORDS.record(name, encrypted && { ...encrypted, version: VERSION, created_at: 0 });
      });
      if (isRejection(planned)) return planned;
      const { answer: result, changes, expected } = planned;
      return { changes: changes.length === 0 ? [] : [...key.changes, ...changes], expected, result };
    });
  }
}
