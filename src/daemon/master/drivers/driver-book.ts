/**
 * Persists the address of each framework's driver in the registry. A driver configured with HOST:PORT never registers
 * again, so the next leader must know where it is.
 *
 * Invariants: the registry converges to the latest value for each framework. A rejected write is retried, for example
 * while one master is too old to support records.
 */
import { messageOf } from '../../../base/error.js';
import { isRejection } from '../../../base/rejection.js';
import { decodeProtobuf, encodeProtobuf } from '../../../wire/codec.js';
import { StoredDriver } from '../../../wire/gen/mesoctl-registry.js';
import type { Complaints } from '../../libprocess/complaints.js';
import { areSame, type RecordBook } from '../registry/record-book.js';

const KIND = 'driver';
const RETRY_MS = 10_000;

/** A pending write. An undefined `value` deletes the record. */
interface Wish {
  readonly value: Uint8Array | undefined;
}

export class DriverBook {
  readonly #records: Pick<RecordBook, 'all' | 'change' | 'get'>;
  readonly #complaints: Pick<Complaints, 'tell'>;
  /** Uncommitted writes, by framework id. */
  readonly #wishes = new Map<string, Wish>();
  readonly #retries = new Set<NodeJS.Timeout>();
  #isClosed = false;

  constructor(records: Pick<RecordBook, 'all' | 'change' | 'get'>, complaints: Pick<Complaints, 'tell'>) {
    this.#records = records;
    this.#complaints = complaints;
  }

  /** Returns the stored drivers by framework id. */
  all(): ReadonlyMap<string, StoredDriver> {
    const found = new Map<string, StoredDriver>();
    for (const frameworkId of this.#records.all(KIND).keys()) {
      const driver = this.#find(frameworkId);
      if (driver !== undefined) found.set(frameworkId, driver);
    }
    return found;
  }

  /**
   * Stores a driver's address. Resolves after the first attempt, even if it fails. Returns undefined if the record is
   * unchanged.
   */
  keep(frameworkId: string, driver: StoredDriver): Promise<void> | undefined {
    const value = encodeProtobuf(StoredDriver, driver);
    return areSame(this.#valueOf(frameworkId), value) ? undefined : this.#wish(frameworkId, { value });
  }

  /** Deletes the record, unless another driver has taken over the framework. */
  forget(frameworkId: string, pid: string): void {
    if (this.#find(frameworkId)?.pid === pid) void this.#wish(frameworkId, { value: undefined });
  }

  close(): void {
    this.#isClosed = true;
    for (const timer of this.#retries) clearTimeout(timer);
  }

  #valueOf(frameworkId: string): Uint8Array | undefined {
    return (this.#wishes.get(frameworkId) ?? { value: this.#records.get(KIND, frameworkId) }).value;
  }

  #find(frameworkId: string): StoredDriver | undefined {
    const value = this.#valueOf(frameworkId);
    const driver = value && decodeProtobuf(StoredDriver, value);
    return isRejection(driver) ? undefined : driver;
  }

  #wish(frameworkId: string, wish: Wish): Promise<void> {
    this.#wishes.set(frameworkId, wish);
    return this.#write(frameworkId, wish);
  }

  async #write(frameworkId: string, wish: Wish): Promise<void> {
    const isCurrent = () => !this.#isClosed && this.#wishes.get(frameworkId) === wish;
    if (!isCurrent()) return;
    const reason = await this.#records.change([{ kind: KIND, id: frameworkId, value: wish.value }]).then(
      (result) => (result.ok ? undefined : result.message),
      (error: unknown) => messageOf(error),
    );
    if (!isCurrent()) return;
    if (reason === undefined || areSame(this.#records.get(KIND, frameworkId), wish.value)) {
      this.#wishes.delete(frameworkId);
      return;
    }
    const fields = { frameworkId, reason };
    this.#complaints.tell(
      fields,
      'the address of a driver is not stored yet: after an election it must register again',
    );
    const timer = setTimeout(() => {
      this.#retries.delete(timer);
      void this.#write(frameworkId, wish);
    }, RETRY_MS);
    this.#retries.add(timer);
  }
}
