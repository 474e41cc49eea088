/**
 * Between the records of the core and the keys and values of the store: what a change of records means for them, and what was read of them.
 * Knows what is kept, because several records share a key.
 *
 * Invariants: whatever was encoded is decoded to the same records, but for what is not kept of instances; no value is larger than the store takes.
 */
import type { Deployment, Instance } from '../core/model.js';
import type { RecordName, ServicesEffect, StoredRecord } from '../core/protocol.js';
import { nameOf } from '../core/record-name.js';
import { lastHealthyOf } from '../core/releases.js';
import { decodeValue, encodeValue, MAX_VALUE_BYTES } from './codec.js';
import { type InstancePage, InstancePages, type KeptInstance } from './instance-pages.js';
import { type KeptRuns, keptRunsOf, runsOfKept } from './kept-runs.js';
import { FRAMEWORK_KEY, keyOf, keyOfInstances, keyOfOriginals } from './record-keys.js';
import { type Entry, type KeyChanges, ValueParts } from './value-parts.js';

export type RecordChange = Extract<ServicesEffect, { readonly type: 'persist' }>;

type Originals = Deployment['original'];
type DeploymentHead = Omit<Deployment, 'original'>;

/** Forms of values, by the beginning of their keys. */
interface KeptInstances {
  readonly appId: string;
  readonly number: number;
  readonly instances: readonly KeptInstance[];
}
interface KeptOriginals {
  readonly deploymentId: string;
  readonly original: Originals;
}

/** What a deployment changed is written once, its progress with each step: apps of one value. */
const ORIGINALS_PER_VALUE = 50;
const LEAST_KEPT = 0.75;
/** The limit of an app's history while the store is over its capacity. Scaling and restarting are never refused, and each adds a version. */
const SHORT_HISTORY_BYTES = 8 * 1024;
/** Versions, times, who changed it. */
const BESIDE_DEFINITION_BYTES = 4 * 1024;

/** Each of some 10 to 1,000 us. */
const VALUES_OF_A_SLICE = 50;

export interface DecodedRecords {
  readonly records: readonly StoredRecord[];
  /** Keys that belong to nothing. */
  readonly leftovers: readonly string[];
}

export class KeptRecords {
  readonly #pages = new InstancePages();
  readonly #parts = new ValueParts();
  /** By deployment. */
  readonly #originals = new Map<string, Originals>();
  readonly #isOverCapacity: () => boolean;

  constructor(isOverCapacity = () => false) {
    this.#isOverCapacity = isOverCapacity;
  }

  /** In the order in which the keys are first touched. */
  encode(changes: readonly RecordChange[]): KeyChanges {
    const out = new Map<string, Uint8Array | undefined>();
    const pages = new Set<InstancePage>();
    for (const change of changes) {
      if (change.kind === 'remove') this.#remove(change.name, out, pages);
      else this.#put(change.record, out, pages);
    }
    for (const page of pages) {
      const { appId, instances, number } = page;
      const value: KeptInstances = { appId, number, instances: [...instances.values()] };
      out.set(keyOfInstances(appId, number), instances.size === 0 ? undefined : encodeValue(value));
      this.#pages.forget(page);
    }
    return this.#parts.split(out);
  }

  /** All that the store has, once, first: in slices, because of many it takes seconds. */
  *decode(stored: Iterable<Entry>): Generator<undefined, DecodedRecords, undefined> {
    const { entries, leftovers } = this.#parts.join(stored);
    const records: StoredRecord[] = [];
    const heads: DeploymentHead[] = [];
    const originals = new Map<string, { readonly keys: string[]; readonly apps: Record<string, Originals[string]> }>();
    let count = 0;
    for (const { key, value } of entries) {
      if (++count % VALUES_OF_A_SLICE === 0) yield;
      const read = decodeValue(key, value);
      if (key.startsWith('instances/')) records.push(...this.#readInstances(read as KeptInstances));
      else if (key.startsWith('deployment/')) heads.push(read as DeploymentHead);
      else if (key.startsWith('original/')) {
        const { deploymentId, original } = read as KeptOriginals;
        const known = originals.get(deploymentId) ?? { keys: [], apps: {} };
        known.keys.push(key);
        Object.assign(known.apps, original);
        originals.set(deploymentId, known);
      } else if (key.startsWith('runs/')) records.push(runsOfKept(read as KeptRuns));
      else records.push(read as StoredRecord);
    }
    for (const head of heads) {
      const original = originals.get(head.id)?.apps ?? {};
      originals.delete(head.id);
      this.#originals.set(head.id, original);
      records.push({ kind: 'deployment', deployment: { ...head, original } });
    }
    return { records, leftovers: [...leftovers, ...[...originals.values()].flatMap(({ keys }) => keys)] };
  }

  #put(record: StoredRecord, out: Map<string, Uint8Array | undefined>, pages: Set<InstancePage>): void {
    switch (record.kind) {
      case 'framework':
        out.set(FRAMEWORK_KEY, encodeValue(record));
        return;
      case 'app':
      case 'group':
      case 'reservation':
      case 'job':
      case 'run':
        out.set(keyOf(nameOf(record)), encodeValue(record));
        return;
      case 'versions':
        out.set(keyOf(nameOf(record)), this.#encodeVersions(record));
        return;
      case 'runs':
        out.set(
          keyOf(nameOf(record)),
          encodeWhatFits(record.runs, (runs) => keptRunsOf({ ...record, runs })),
        );
        return;
      case 'instance':
        pages.add(this.#pages.put(record.instance));
        return;
      case 'deployment':
        this.#putDeployment(record.deployment, out);
    }
  }

  /** The archive has its own limit. */
  #encodeVersions(record: Extract<StoredRecord, { readonly kind: 'versions' }>): Uint8Array {
    const maxBytes = record.archived === undefined && this.#isOverCapacity() ? SHORT_HISTORY_BYTES : MAX_VALUE_BYTES;
    const needed = lastHealthyOf(record.versions);
    return encodeWhatFits(record.versions, (versions) => ({ ...record, versions }), { needed, maxBytes });
  }

  #putDeployment({ original, ...head }: Deployment, out: Map<string, Uint8Array | undefined>): void {
    if (this.#originals.get(head.id) !== original) {
      this.#dropOriginals(head.id, out);
      this.#originals.set(head.id, original);
      for (const [page, apps] of inPages(original).entries()) {
        const value: KeptOriginals = { deploymentId: head.id, original: apps };
        out.set(keyOfOriginals(head.id, page), encodeValue(value));
      }
    }
    const value: DeploymentHead = head;
    out.set(keyOf({ kind: 'deployment', id: head.id }), encodeValue(value));
  }

  #dropOriginals(id: string, out: Map<string, Uint8Array | undefined>): void {
    const original = this.#originals.get(id) ?? {};
    for (const page of inPages(original).keys()) out.set(keyOfOriginals(id, page), undefined);
    this.#originals.delete(id);
  }

  #remove(name: RecordName, out: Map<string, Uint8Array | undefined>, pages: Set<InstancePage>): void {
    if (name.kind === 'instance') {
      const page = this.#pages.remove(name.id);
      if (page !== undefined) pages.add(page);
      return;
    }
    out.set(keyOf(name), undefined);
    if (name.kind === 'deployment') this.#dropOriginals(name.id, out);
  }

  #readInstances({ appId, instances, number }: KeptInstances): readonly StoredRecord[] {
    this.#pages.add(appId, number, instances);
    return instances.map((kept) => ({ kind: 'instance', instance: instanceOf(kept) }));
  }
}

/** Whether a record with this definition is one value: larger ones would be written in parts with each change of their app. */
export function isStorable(definition: unknown): boolean {
  return encodeValue(definition).length <= MAX_VALUE_BYTES - BESIDE_DEFINITION_BYTES;
}

function instanceOf(kept: KeptInstance): Instance {
  return { ...kept, health: [], isReady: kept.isReady === true };
}

/** Histories begin with the newest item. If one exceeds `maxBytes`, its oldest items are dropped, except for `needed`. */
function encodeWhatFits<T>(
  items: readonly T[],
  recordOf: (items: readonly T[]) => unknown,
  { needed, maxBytes = MAX_VALUE_BYTES }: { readonly needed?: T | undefined; readonly maxBytes?: number } = {},
): Uint8Array {
  for (let count = items.length; ; count = Math.floor(count * LEAST_KEPT)) {
    const bytes = encodeValue(recordOf(items.filter((item, at) => at < count || item === needed)));
    if (bytes.length <= maxBytes || count <= 1) return bytes;
  }
}

/** By their order, which stays: the record is never changed. */
function inPages(original: Originals): readonly Originals[] {
  const entries = Object.entries(original);
  return Array.from({ length: Math.ceil(entries.length / ORIGINALS_PER_VALUE) }, (_, page) =>
    Object.fromEntries(entries.slice(page * ORIGINALS_PER_VALUE, (page + 1) * ORIGINALS_PER_VALUE)),
  );
}
