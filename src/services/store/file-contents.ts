/**
 * Stores the content of each configuration file once, under its SHA-256. Definitions hold the content in memory, and only its digest in the store.
 *
 * Invariant: a content is stored exactly as long as a stored record names it. It is added and deleted in the same atomic step as that record.
 * The reference counts are not stored: a takeover rebuilds them from the records.
 */
import { createHash } from 'node:crypto';
import { assertPresent } from '../../base/assert.js';
import { getOrInsert } from '../../base/get-or-insert.js';
import type { StoredRecord } from '../core/protocol/protocol.js';
import type { App } from '../records/apps.js';
import type { FileSpec } from '../spec/common-spec.js';
import type { ServiceSpec } from '../spec/project-spec.js';
import { hasFiles, mapFiles, mapJobFiles } from '../spec/secrets/file-map.js';
import { encodeFileContent } from './codec.js';
import { FILE_CONTENT_PREFIX } from './record-keys.js';
import type { KeyChanges } from './value-parts.js';

interface StoredFile extends FileSpec {
  readonly sha256?: string;
}

interface Content {
  readonly digest: string;
  readonly text: string;
  /** The number of records that name this content. */
  references: number;
  isStored: boolean;
}

/** Cached forms, because a history is encoded again at every change of its app. */
const storedFiles = new WeakMap<FileSpec, StoredFile>();

/** Replaces a file's content with its digest. */
export function toStoredFile(file: FileSpec): StoredFile {
  const { content, ...others } = file;
  if (content === undefined) return file;
  return getOrInsert(storedFiles, file, () => ({
    ...others,
    sha256: createHash('sha256').update(content).digest('hex'),
  }));
}

export class FileContents {
  readonly #byDigest = new Map<string, Content>();
  readonly #byRecordKey = new Map<string, Set<Content>>();
  /** The contents that `withContentChanges` may have to write or delete. */
  readonly #changed = new Set<Content>();

  has(digest: string): boolean {
    return this.#byDigest.has(digest);
  }

  /** Registers a stored content. Call it for all contents before `attach`. */
  load(key: string, text: string): void {
    const content = { digest: key.slice(FILE_CONTENT_PREFIX.length), text, references: 0, isStored: true };
    this.#byDigest.set(content.digest, content);
    this.#changed.add(content);
  }

  /** Replaces the digests of a decoded record with their contents. */
  attach<Kind extends StoredRecord>(key: string, record: Kind): Kind {
    return mapRecordFiles(record, (stored: StoredFile) => {
      const { sha256, ...others } = stored;
      if (sha256 === undefined) return stored;
      const content = assertPresent(this.#byDigest.get(sha256), 'the content of every stored file must exist');
      this.#retain(key, content);
      const file = { ...others, content: content.text };
      storedFiles.set(file, stored);
      return file;
    }) as Kind;
  }

  /** Returns the record with digests instead of contents. Its references replace the earlier ones of `key`. */
  detach<Kind extends StoredRecord>(key: string, record: Kind): Kind {
    this.release(key);
    return mapRecordFiles(record, (file) => {
      const stored = toStoredFile(file);
      const { sha256: digest } = stored;
      if (digest === undefined || file.content === undefined) return stored;
      const content = this.#byDigest.get(digest) ?? { digest, text: file.content, references: 0, isStored: false };
      this.#byDigest.set(digest, content);
      this.#retain(key, content);
      // Each request brings its own copy of the string. Interning it saves memory, and no reader can observe the change.
      Reflect.set(file, 'content', content.text);
      return stored;
    }) as Kind;
  }

  release(key: string): void {
    for (const content of this.#byRecordKey.get(key) ?? []) {
      content.references--;
      this.#changed.add(content);
    }
    this.#byRecordKey.delete(key);
  }

  /** Completes the changes of a step: new contents come before the records, and deletions after them. */
  withContentChanges(records: KeyChanges): KeyChanges {
    if (this.#changed.size === 0) return records;
    const added = new Map<string, Uint8Array | undefined>();
    const deleted = new Map<string, undefined>();
    for (const content of this.#changed) {
      const { digest, isStored, references, text } = content;
      if (references > 0 && !isStored) added.set(FILE_CONTENT_PREFIX + digest, encodeFileContent(text));
      if (references === 0 && isStored) deleted.set(FILE_CONTENT_PREFIX + digest, undefined);
      if (references === 0) this.#byDigest.delete(digest);
      else content.isStored = true;
    }
    this.#changed.clear();
    return new Map([...added, ...records, ...deleted]);
  }

  #retain(key: string, content: Content): void {
    const named = this.#byRecordKey.get(key) ?? new Set();
    if (named.has(content)) return;
    this.#byRecordKey.set(key, named.add(content));
    content.references++;
    this.#changed.add(content);
  }
}

/** Converts the files of every definition in a record. */
function mapRecordFiles(record: StoredRecord, convert: (file: FileSpec) => FileSpec): StoredRecord {
  const mapApp = (app: App): App => (hasFiles(app.spec) ? { ...app, spec: mapFiles(app.spec, convert) } : app);
  switch (record.kind) {
    case 'app':
      return { ...record, app: mapApp(record.app) };
    case 'versions':
      return { ...record, versions: record.versions.map(mapApp) };
    case 'deployment': {
      const original = Object.entries(record.deployment.original).map(([id, app]) => [id, app && mapApp(app)]);
      return { ...record, deployment: { ...record.deployment, original: Object.fromEntries(original) } };
    }
    case 'release-plan': {
      const { before, spec } = record.plan;
      const mapService = <Service extends ServiceSpec | null>(service: Service): Service =>
        service && {
          ...service,
          spec: service.kind === 'app' ? mapFiles(service.spec, convert) : mapJobFiles(service, convert).spec,
        };
      const mapAll = <Service extends ServiceSpec | null>(services: Readonly<Record<string, Service>>) =>
        Object.fromEntries(Object.entries(services).map(([key, service]) => [key, mapService(service)]));
      const plan = {
        ...record.plan,
        spec: { ...spec, services: mapAll(spec.services) },
        before: before && mapAll(before),
      };
      return { ...record, plan };
    }
    case 'job':
      return { ...record, job: mapJobFiles(record.job, convert) };
    case 'run':
      return { ...record, run: mapJobFiles(record.run, convert) };
    case 'runs': {
      // Runs that share a definition still share it afterwards.
      const specs = new Map(record.runs.map(({ spec }) => [spec, spec]));
      for (const spec of specs.keys()) specs.set(spec, mapJobFiles({ spec }, convert).spec);
      return { ...record, runs: record.runs.map((run) => ({ ...run, spec: specs.get(run.spec) ?? run.spec })) };
    }
    default:
      return record;
  }
}
