/**
 * Compares the incremental RecordIO decoder with a parser of whole streams, and checks that its records survive a round
 * trip. The first byte of an input is the chunk size. The second is the amount of filler after the stream, in KiB,
 * which completes records that are larger than any input.
 */
import assert from 'node:assert/strict';
import { isRejection } from '../../../src/base/rejection.js';
import { encodeRecord, RecordDecoder } from '../../../src/wire/recordio.js';
import { Dice } from '../../unit/wire/random-message.js';
import { type FuzzTarget, splitIntoChunks } from '../fuzz-target.js';

const MAX_RECORD_BYTES = 200_000;
const FILLER = Buffer.alloc(255 << 10, new Dice(1).bytes(1021));

function parseReference(stream: Buffer): { records: Buffer[]; end: number | 'malformed' | 'too-large' } {
  const records: Buffer[] = [];
  for (let rest = stream; ;) {
    const head = rest.toString('latin1', 0, 21);
    if (/^\d{0,20}$/.test(head)) return { records, end: rest.length };
    const line = /^\d{1,20}\n/.exec(head)?.[0] ?? '';
    const size = Number(line);
    if (size === 0) return { records, end: 'malformed' };
    if (size > MAX_RECORD_BYTES) return { records, end: 'too-large' };
    if (line.length + size > rest.length) return { records, end: rest.length };
    records.push(rest.subarray(line.length, line.length + size));
    rest = rest.subarray(line.length + size);
  }
}

function check(input: Buffer): void {
  const [chunkSize = 0, fillerKiB = 0] = input;
  const [start, filler] = [input.subarray(2), FILLER.subarray(0, fillerKiB << 10)];
  const expected = parseReference(Buffer.concat([start, filler]));
  const decoder = new RecordDecoder({ maxRecordBytes: MAX_RECORD_BYTES });
  const records: Buffer[] = [];
  for (const chunk of [...splitIntoChunks(start, chunkSize), ...splitIntoChunks(filler, 3000 + chunkSize)]) {
    const result = decoder.push(chunk);
    if (isRejection(result)) {
      assert.equal(result.code, expected.end);
      assert.equal(decoder.push(encodeRecord('valid')), result);
      // The records of the rejected chunk are not returned.
      assert.deepEqual(records, expected.records.slice(0, records.length));
      return;
    }
    records.push(...result);
  }
  assert.deepEqual({ records, end: decoder.pendingBytes }, expected);
  const encoded = Buffer.concat(records.map((record) => encodeRecord(record)));
  assert.deepEqual(new RecordDecoder({ maxRecordBytes: MAX_RECORD_BYTES }).push(encoded), records);
}

export const target: FuzzTarget = {
  sources: ['wire/recordio'],
  dictionary: ['1\n', '0000000000', `${MAX_RECORD_BYTES}\n`],
  seeds: () => [
    ...[0, 1, 7].map((chunkSize) =>
      Buffer.concat([
        Buffer.of(chunkSize, 0),
        ...['{"type":"HEARTBEAT"}', 'größe', '\n'].map((text) => encodeRecord(text)),
      ]),
    ),
    Buffer.concat([Buffer.of(0, 150), Buffer.from(`${150 << 10}\n`)]),
  ],
  check,
};
