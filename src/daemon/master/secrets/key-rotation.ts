/**
 * Re-encrypts all values with the data key of the newest CA, and then deletes the other keys. The remaining work follows
 * from the records alone, so a new leader continues where the previous one stopped.
 */
import { isRejection, type Rejection } from '../../../base/rejection.js';
import type { Logger } from '../../../base/system/logger.js';
import type { StoredVersion } from '../../../wire/gen/mesoctl-secrets.js';
import type { RecordStore, RecordValue } from '../registry/record-store.js';
import { proposalErrorToRejection } from '../registry/registry-result.js';
import { type DataKeys, type EncryptionKey, encryptValue } from './data-keys.js';
import { DATA_KEY_RECORDS, SEALED_RECORDS, SECRET_RECORDS, totalValueBytes } from './secret-records.js';
import type { SecretTransaction, SecretTransactions } from './secret-transactions.js';

/** A slice ends with the secret that reaches one of these limits. They bound a log entry and the time to compute it. */
const SLICE_LIMIT = { versions: 200, bytes: 256 * 1024 };
const RETRY_MS = 2_000;

export interface KeyRotationDeps {
  readonly records: RecordStore;
  readonly keys: DataKeys;
  readonly transactions: SecretTransactions;
  readonly logger: Logger;
}

export class KeyRotation {
  readonly #deps: KeyRotationDeps;
  /** Identifies the latest background run. Undefined while the rotation is stopped. */
  #run: object | undefined;
  #retry: NodeJS.Timeout | undefined;

  constructor(deps: KeyRotationDeps) {
    this.#deps = deps;
  }

  /** Does any remaining work in the background, and retries until it is done. Leader only. */
  start(): void {
    this.stop();
    if (this.#deps.records.all('secret-key').size === 0) return;
    this.#run = {};
    void this.#runInBackground(this.#run);
  }

  stop(): void {
    this.#run = undefined;
    clearTimeout(this.#retry);
  }

  /** Resolves to undefined once no value depends on an outdated key, or `isWanted` returns false. Leader only. */
  async complete(isWanted = () => true): Promise<Rejection | undefined> {
    while (isWanted()) {
      const isDone = await this.#deps.transactions.run((key) => this.#planSlice(key)).catch(proposalErrorToRejection);
      if (isRejection(isDone)) return isDone;
      if (isDone) break;
    }
    return undefined;
  }

  async #runInBackground(run: object): Promise<void> {
    const { keys, logger } = this.#deps;
    const failure = await this.complete(() => this.#run === run);
    if (this.#run !== run) return;
    if (failure !== undefined) logger.warn({ reason: failure.message }, 'failed to re-encrypt secrets; retrying');
    if (failure !== undefined || keys.isSealingPending) this.#retry = setTimeout(() => this.start(), RETRY_MS).unref();
  }

  /** Plans the next transaction. Its result is true if it is the last one. */
  #planSlice(key: EncryptionKey): SecretTransaction<boolean> {
    const { keys, records } = this.#deps;
    // Keys that this master cannot unseal are left alone: a master with the right security file can still use them.
    const outdated = keys.readable().flatMap(({ id }) => (id === key.id ? [] : [id]));
    if (outdated.length === 0) return { changes: [], result: true };
    const isOutdated = ({ key_id }: StoredVersion) => key_id !== undefined && outdated.includes(key_id);
    const changes: RecordValue[] = [];
    const size = { versions: 0, bytes: 0 };
    for (const [name, stored] of SECRET_RECORDS.entries(records)) {
      if (!stored.versions?.some(isOutdated)) continue;
      const versions = stored.versions.map((one) => (isOutdated(one) ? this.#reencrypt(name, one, key) : one));
      changes.push(SECRET_RECORDS.record(name, { ...stored, versions }));
      size.versions += versions.length;
      size.bytes += totalValueBytes(stored);
      if (size.versions >= SLICE_LIMIT.versions || size.bytes >= SLICE_LIMIT.bytes) break;
    }
    for (const [name, stored] of SEALED_RECORDS.entries(records)) {
      if (size.versions >= SLICE_LIMIT.versions || size.bytes >= SLICE_LIMIT.bytes) break;
      if (!isOutdated(stored)) continue;
      changes.push(SEALED_RECORDS.record(name, this.#reencrypt(name, stored, key)));
      size.versions++;
      size.bytes += stored.ciphertext.length;
    }
    const isLast = changes.length === 0;
    if (isLast) changes.push(...outdated.map((id) => DATA_KEY_RECORDS.record(id, undefined)));
    return { changes: [...key.changes, ...changes], result: isLast };
  }

  #reencrypt(name: string, stored: StoredVersion, key: EncryptionKey): StoredVersion {
    const value = this.#deps.keys.decryptValue(name, stored);
    if (!isRejection(value)) return { ...stored, ...encryptValue(key, name, stored.version, value) };
    // A damaged ciphertext must not block the rotation of a CA that may be compromised.
    this.#deps.logger.error({ reason: value.message }, 'cannot re-encrypt a version of a secret; marking it as lost');
    return { ...stored, key_id: undefined };
  }
}
