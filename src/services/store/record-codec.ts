/**
 * Converts between core records and store keys and values. It is stateful, because several records can share a key.
 *
 * Invariants: decoding returns the records that were encoded, except for the instance fields that are not stored. No
 * value exceeds the store's size limit.
 */

import { encodeSecretClaim, SECRET_CLAIM_PREFIX, type SecretClaim } from '../../security/secrets/project-claims.js';
import { formatSecretReference } from '../../security/secrets/secret-rules.js';
import type { Deployment } from '../core/model/records.js';
import { secretsNamedBy } from '../core/model/secret-catalog.js';
import type { ServicesEffect, StoredRecord, StoredRecordId } from '../core/protocol/protocol.js';
import { storedRecordIdOf } from '../core/protocol/record-name.js';
import { workloadOf } from '../core/read/project-definitions.js';
import { findLastHealthyVersion } from '../records/app-versions.js';
import type { ReleasePlan } from '../records/projects.js';
import { outlivesApp } from '../records/reservations.js';
import { archivedJobKeys, encodeArchivedJob } from './archived-jobs.js';
import { decodePartsRef, decodeValue, encodeValue, MAX_VALUE_BYTES } from './codec.js';
import { FileContents } from './file-contents.js';
import { InstanceJournal } from './instance-journal.js';
import { InstancePages } from './instance-pages.js';
import {
  APP_PREFIX,
  deploymentOriginalsPageKey,
  FILE_CONTENT_PREFIX,
  FRAMEWORK_KEY,
  INSTANCES_PREFIX,
  JOURNAL_PREFIX,
  recordStoreKey,
  USAGE_KEY,
  VERSIONS_PREFIX,
} from './record-keys.js';
import { fromStoredRuns, type StoredRuns, toStoredRuns } from './stored-runs.js';
import { type KeyChanges, type KeyValueEntry, LargeValueSplitter } from './value-parts.js';

export type RecordChange = Extract<ServicesEffect, { readonly type: 'persist' }>;

type KeyedRecord = Exclude<StoredRecord, { readonly kind: 'framework' | 'usage' | 'instance' }>;
type Originals = Deployment['original'];
type DeploymentHead = Omit<Deployment, 'original'>;

type StoredReservation = Extract<StoredRecord, { readonly kind: 'reservation' }>;

/**
 * Record kind for a reservation that outlives its app. Releases before 0.3.0 would destroy its volumes if it were a
 * normal reservation record. They ignore this kind, and treat the reservation as orphaned instead.
 */
const APPLESS_RESERVATION = 'project-reservation';

interface StoredOriginals {
  readonly deploymentId: string;
  readonly original: Originals;
}

/**
 * Number of a deployment's original apps per value. They are written once, while its progress is written at every step.
 */
const ORIGINALS_PER_VALUE = 50;
const SHRINK_FACTOR = 0.75;
/**
 * Size limit of an app's history while the store is over capacity. Needed because scaling and restarting are never
 * rejected, and each adds a version.
 */
const SHORT_HISTORY_BYTES = 8 * 1024;
/** Allowance for a record's metadata: versions, timestamps and author. */
const METADATA_BYTES = 4 * 1024;

/** Number of values decoded per slice. Each takes about 10 to 1,000 µs. */
const VALUES_PER_SLICE = 50;

export interface DecodedRecords {
  /** All records except instances, which `readInstances` returns. */
  readonly records: readonly StoredRecord[];
  /** Orphaned keys, which the caller should delete. */
  readonly leftovers: readonly string[];
}

export class RecordCodec {
  readonly #pages = new InstancePages();
  readonly journal = new InstanceJournal(this.#pages);
  readonly #parts = new LargeValueSplitter();
  readonly #files = new FileContents();
  /** The stored original apps, by deployment id. */
  readonly #originals = new Map<string, Originals>();
  /** The results of `parseAhead`, by stored value. */
  readonly #parsed = new Map<Uint8Array, unknown>();
  readonly #isOverCapacity: () => boolean;

  constructor(isOverCapacity = () => false) {
    this.#isOverCapacity = isOverCapacity;
  }

  /** Converts record changes to key changes, in the order in which keys are first touched. */
  encode(changes: readonly RecordChange[]): KeyChanges {
    const out = new Map<string, Uint8Array | undefined>();
    for (const change of changes) {
      if (change.kind === 'remove') this.#remove(change.name, out);
      else this.#put(change.record, out);
    }
    this.journal.endStep(out);
    return this.#parts.split(this.#files.withContentChanges(out));
  }

  /**
   * Returns the store writes that checkpoint up to `maxPages` pages and trim the journal. Empty if no checkpoint is
   * needed.
   */
  checkpoint(maxPages: number): KeyChanges {
    const out = new Map<string, Uint8Array | undefined>();
    this.journal.checkpoint(out, maxPages);
    return this.#parts.split(out);
  }

  get instanceCount(): number {
    return this.#pages.instanceCount;
  }

  /**
   * Decodes the instances page by page, to avoid holding them all in memory twice. Call it after `decode`, and iterate
   * to the end.
   */
  *readInstances(): Generator<StoredRecord, void> {
    for (const page of this.#pages.read()) for (const instance of page) yield { kind: 'instance', instance };
  }

  hasFileContent(digest: string): boolean {
    return this.#files.has(digest);
  }

  /** Parses an app or a history for `decode`, which lets that work overlap with reading the rest of the store. */
  parseAhead({ key, value }: KeyValueEntry): void {
    if ((key.startsWith(APP_PREFIX) || key.startsWith(VERSIONS_PREFIX)) && decodePartsRef(value) === undefined)
      this.#parsed.set(value, decodeValue(key, value));
  }

  /**
   * Decodes the entire store. Call it once, before `encode`. It yields between slices, because a large store takes
   * seconds.
   */
  *decode(stored: Iterable<KeyValueEntry>): Generator<undefined, DecodedRecords, undefined> {
    const { entries, leftovers } = this.#parts.join(stored);
    const records: StoredRecord[] = [];
    const heads: DeploymentHead[] = [];
    const originals = new Map<string, { readonly keys: string[]; readonly apps: Record<string, Originals[string]> }>();
    const journal: KeyValueEntry[] = [];
    const others: KeyValueEntry[] = [];
    let count = 0;
    for (const { key, value } of entries) {
      if (key.startsWith(INSTANCES_PREFIX)) this.#pages.load(key, value);
      else if (key.startsWith(FILE_CONTENT_PREFIX)) {
        if (++count % VALUES_PER_SLICE === 0) yield;
        this.#files.load(key, decodeValue(key, value) as string);
      } else (key.startsWith(JOURNAL_PREFIX) ? journal : others).push({ key, value });
    }
    for (const _ of this.journal.replay(journal)) if (++count % VALUES_PER_SLICE === 0) yield;
    for (const { key, value } of others) {
      if (key.startsWith(SECRET_CLAIM_PREFIX)) continue;
      const parsed = this.#parsed.get(value);
      if (parsed === undefined && ++count % VALUES_PER_SLICE === 0) yield;
      const read = parsed ?? decodeValue(key, value);
      if (key.startsWith('deployment/')) heads.push(read as DeploymentHead);
      else if (key.startsWith('reservation/')) records.push({ ...(read as StoredReservation), kind: 'reservation' });
      else if (key.startsWith('original/')) {
        const { deploymentId, original } = read as StoredOriginals;
        const known = originals.get(deploymentId) ?? { keys: [], apps: {} };
        known.keys.push(key);
        Object.assign(known.apps, original);
        originals.set(deploymentId, known);
      } else if (key.startsWith('runs/')) records.push(this.#files.attach(key, fromStoredRuns(read as StoredRuns)));
      else records.push(this.#files.attach(key, read as StoredRecord));
    }
    this.#parsed.clear();
    for (const head of heads) {
      const original = originals.get(head.id)?.apps ?? {};
      originals.delete(head.id);
      const key = recordStoreKey({ kind: 'deployment', id: head.id });
      const record = this.#files.attach(key, { kind: 'deployment', deployment: { ...head, original } });
      this.#originals.set(head.id, record.deployment.original);
      records.push(record);
    }
    return { records, leftovers: [...leftovers, ...[...originals.values()].flatMap(({ keys }) => keys)] };
  }

  #put(record: StoredRecord, out: Map<string, Uint8Array | undefined>): void {
    if (record.kind === 'release-plan')
      out.set(SECRET_CLAIM_PREFIX + record.id, encodeSecretClaim(secretClaimOf(record.plan)));
    switch (record.kind) {
      case 'framework':
        out.set(FRAMEWORK_KEY, encodeValue(record));
        return;
      case 'usage':
        out.set(
          USAGE_KEY,
          encodeWhatFits(record.accounts, (accounts) => ({ ...record, accounts })),
        );
        return;
      case 'app':
      case 'group':
      case 'deletion':
      case 'writer':
      case 'storage-class':
      case 'release':
      case 'release-plan':
      case 'job':
      case 'run':
      case 'member':
      case 'outcomes':
        out.set(recordStoreKey(storedRecordIdOf(record)), encodeValue(this.#detachFiles(record)));
        return;
      case 'archived-job':
        for (const { key, value } of encodeArchivedJob(record.entry)) out.set(key, value);
        return;
      case 'reservation': {
        const kind = outlivesApp(record.reservation) ? APPLESS_RESERVATION : record.kind;
        out.set(recordStoreKey(storedRecordIdOf(record)), encodeValue({ ...record, kind }));
        return;
      }
      case 'versions':
        out.set(recordStoreKey(storedRecordIdOf(record)), this.#encodeVersions(record));
        return;
      case 'runs':
        out.set(
          recordStoreKey(storedRecordIdOf(record)),
          encodeWhatFits(record.runs, (runs) => toStoredRuns(this.#detachFiles({ ...record, runs }))),
        );
        return;
      case 'instance':
        this.journal.record(this.#pages.put(record.instance), record.instance.id);
        return;
      case 'deployment':
        this.#putDeployment(record.deployment, out);
    }
  }

  /**
   * Encodes an app's history, shortened while the store is over capacity. Archive entries are exempt, because the
   * archive has its own limit.
   */
  #encodeVersions(record: Extract<StoredRecord, { readonly kind: 'versions' }>): Uint8Array {
    const maxBytes = record.archived === undefined && this.#isOverCapacity() ? SHORT_HISTORY_BYTES : MAX_VALUE_BYTES;
    const needed = findLastHealthyVersion(record.versions);
    return encodeWhatFits(record.versions, (versions) => this.#detachFiles({ ...record, versions }), {
      needed,
      maxBytes,
    });
  }

  #putDeployment({ original, ...head }: Deployment, out: Map<string, Uint8Array | undefined>): void {
    if (this.#originals.get(head.id) !== original) {
      this.#dropOriginals(head.id, out);
      this.#originals.set(head.id, original);
      const { deployment } = this.#detachFiles({ kind: 'deployment', deployment: { ...head, original } });
      for (const [page, apps] of inPages(deployment.original).entries()) {
        const value: StoredOriginals = { deploymentId: head.id, original: apps };
        out.set(deploymentOriginalsPageKey(head.id, page), encodeValue(value));
      }
    }
    const value: DeploymentHead = head;
    out.set(recordStoreKey({ kind: 'deployment', id: head.id }), encodeValue(value));
  }

  /** The last call for a record decides which contents it retains, so a shortened history frees those of its dropped versions. */
  #detachFiles<Kind extends KeyedRecord>(record: Kind): Kind {
    return this.#files.detach(recordStoreKey(storedRecordIdOf(record)), record);
  }

  #dropOriginals(id: string, out: Map<string, Uint8Array | undefined>): void {
    const original = this.#originals.get(id) ?? {};
    for (const page of inPages(original).keys()) out.set(deploymentOriginalsPageKey(id, page), undefined);
    this.#originals.delete(id);
  }

  #remove(name: StoredRecordId, out: Map<string, Uint8Array | undefined>): void {
    if (name.kind === 'instance') {
      const page = this.#pages.remove(name.appId, name.id);
      if (page !== undefined) this.journal.record(page, name.id);
      return;
    }
    if (name.kind === 'archived-job') {
      for (const key of archivedJobKeys(name.id, name.dataBytes)) out.set(key, undefined);
      return;
    }
    out.set(recordStoreKey(name), undefined);
    this.#files.release(recordStoreKey(name));
    if (name.kind === 'release-plan') out.set(SECRET_CLAIM_PREFIX + name.id, undefined);
    if (name.kind === 'deployment') this.#dropOriginals(name.id, out);
  }
}

/**
 * Whether a record with this definition fits into one value. A larger one would be rewritten in chunks at every change
 * of its app.
 */
export function fitsInOneStoreValue(definition: unknown): boolean {
  return encodeValue(definition).length <= MAX_VALUE_BYTES - METADATA_BYTES;
}

function secretClaimOf({ before = {}, spec }: ReleasePlan): SecretClaim {
  const references = [...Object.values(spec.services), ...Object.values(before)]
    .flatMap((service) => (service === null ? [] : secretsNamedBy(workloadOf(service))))
    .filter(({ name, version }) => version !== undefined && name.startsWith(`${spec.name}/`));
  return { role: spec.role, references: [...new Set(references.map(formatSecretReference))] };
}

/**
 * Encodes a newest-first history, dropping the oldest items to fit `maxBytes`. Always keeps the newest item and
 * `needed`.
 */
function encodeWhatFits<T>(
  items: readonly T[],
  recordOf: (items: readonly T[]) => unknown,
  { needed, maxBytes = MAX_VALUE_BYTES }: { readonly needed?: T | undefined; readonly maxBytes?: number } = {},
): Uint8Array {
  for (let count = items.length; ; count = Math.floor(count * SHRINK_FACTOR)) {
    const bytes = encodeValue(recordOf(items.filter((item, at) => at < count || item === needed)));
    if (bytes.length <= maxBytes || count <= 1) return bytes;
  }
}

/** Splits the original apps into pages. The split is stable, because the record is immutable. */
function inPages(original: Originals): readonly Originals[] {
  const entries = Object.entries(original);
  return Array.from({ length: Math.ceil(entries.length / ORIGINALS_PER_VALUE) }, (_, page) =>
    Object.fromEntries(entries.slice(page * ORIGINALS_PER_VALUE, (page + 1) * ORIGINALS_PER_VALUE)),
  );
}
