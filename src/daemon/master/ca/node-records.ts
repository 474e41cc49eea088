/** Reads and encodes the registry's node and CA records. Each record is one protobuf message. */
import { assert } from '../../../base/assert.js';
import { isRejection } from '../../../base/rejection.js';
import { encodeProtobuf } from '../../../wire/codec.js';
import { AuthorityRecord, NodeRecord } from '../../../wire/gen/mesoctl-security.js';
import { DecodedRecordCache } from '../registry/decoded-records.js';
import type { RecordKind, RecordStore, RecordValue } from '../registry/record-store.js';

type RecordReader = Pick<RecordStore, 'all' | 'get'>;

const NODES = new DecodedRecordCache(NodeRecord);
const AUTHORITIES = new DecodedRecordCache(AuthorityRecord);

export function readNodeRecord(records: RecordReader, id: string): NodeRecord | undefined {
  return read(NODES, records.get('node', id));
}

export function readNodeRecords(records: RecordReader): ReadonlyMap<string, NodeRecord> {
  return readAll(NODES, records, 'node');
}

export function encodeNodeRecord(id: string, record: NodeRecord): RecordValue {
  return { kind: 'node', id, value: encodeProtobuf(NodeRecord, record) };
}

/**
 * Returns the CA records by fingerprint. Empty before the first rotation, when the only CA is the one on the masters'
 * disks.
 */
export function readCaRecords(records: RecordReader): ReadonlyMap<string, AuthorityRecord> {
  return readAll(AUTHORITIES, records, 'authority');
}

export function encodeCaRecord(fingerprint: string, record: AuthorityRecord): RecordValue {
  return { kind: 'authority', id: fingerprint, value: encodeProtobuf(AuthorityRecord, record) };
}

function readAll<T extends object>(
  decoded: DecodedRecordCache<T>,
  records: RecordReader,
  kind: RecordKind,
): ReadonlyMap<string, T> {
  const all = new Map<string, T>();
  for (const [id, value] of records.all(kind)) {
    const record = read(decoded, value);
    if (record !== undefined) all.set(id, record);
  }
  return all;
}

function read<T extends object>(decoded: DecodedRecordCache<T>, value: Uint8Array | undefined): T | undefined {
  if (value === undefined) return undefined;
  const record = decoded.decode(value);
  // Rows are checksummed and only this module encodes these records, so a decoding failure is a bug.
  assert(!isRejection(record), 'node and CA records must be decodable');
  return record;
}
