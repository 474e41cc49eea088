/**
 * Stored form of the job archive. An entry has the keys `PREFIX ID/0`, `ID/1` and so on. The first value starts with a
 * line of JSON that holds all fields except `data`, and the rest of the values is `data`.
 */

import { deflateRawSync, inflateRawSync } from 'node:zlib';
import type { ArchivedJob, FinishedJob } from '../core/protocol/job-archive.js';
import { MAX_VALUE_BYTES } from './codec.js';
import { archivedJobKey } from './record-keys.js';
import { fromStoredRuns, type StoredRuns, toStoredRuns } from './stored-runs.js';
import type { KeyValueEntry } from './value-parts.js';

type Header = Omit<ArchivedJob, 'data'> & { readonly dataBytes: number };

/** The bytes of `data` in one value. The other half is free for the header. */
const CHUNK_BYTES = MAX_VALUE_BYTES / 2;
const NEWLINE = 0x0a;

/** File contents stay inline, so that an archived job holds no other record. */
export function compressJob({ job, pages, runs }: FinishedJob): Uint8Array {
  const history = toStoredRuns({ kind: 'runs', jobId: job.spec.id, runs });
  // Copy the result, which would otherwise pin zlib's 16 KiB output buffer.
  return new Uint8Array(deflateRawSync(JSON.stringify({ job, pages, history })));
}

export function decompressJob(data: Uint8Array): FinishedJob {
  const { history, job, pages } = JSON.parse(inflateRawSync(data).toString()) as FinishedJob & { history: StoredRuns };
  return { job, pages, runs: fromStoredRuns(history).runs };
}

export function archivedJobKeys(id: string, dataBytes: number): readonly string[] {
  return Array.from({ length: Math.ceil(dataBytes / CHUNK_BYTES) }, (_, at) => archivedJobKey(id, at));
}

export function encodeArchivedJob({ data, ...fields }: ArchivedJob): readonly KeyValueEntry[] {
  const header = Buffer.from(`${JSON.stringify({ ...fields, dataBytes: data.length })}\n`);
  return archivedJobKeys(fields.id, data.length).map((key, at) => {
    const chunk = data.subarray(at * CHUNK_BYTES, (at + 1) * CHUNK_BYTES);
    return { key, value: at === 0 ? Buffer.concat([header, chunk]) : chunk };
  });
}

/** Reassembles entries from a listing in key order. */
export class ArchivedJobDecoder {
  readonly entries: ArchivedJob[] = [];
  #header: Header | undefined;
  readonly #chunks = new Map<string, Uint8Array>();

  /** A listing is no snapshot, so it can have only some keys of an entry that this term has changed. Such an entry is skipped. */
  add({ key, value }: KeyValueEntry): void {
    let chunk = value;
    if (key.endsWith('/0')) {
      const end = value.indexOf(NEWLINE);
      this.#header = JSON.parse(Buffer.from(value.subarray(0, end)).toString()) as Header;
      this.#chunks.clear();
      chunk = value.subarray(end + 1);
    }
    if (this.#header === undefined) return;
    this.#chunks.set(key, chunk);
    const { dataBytes, ...fields } = this.#header;
    const chunks = archivedJobKeys(fields.id, dataBytes).map((one) => this.#chunks.get(one));
    if (!chunks.every((one) => one !== undefined)) return;
    // The copy does not pin the response that the chunks came in.
    const data = new Uint8Array(Buffer.concat(chunks));
    this.entries.push({ ...fields, data });
    this.#header = undefined;
  }
}
