/** Tests the limits of the scheduler's log of deleted names, and its form in the store. */
import { expect, it } from 'vitest';
import { DeletionLog } from '../../../src/services/core/state/deletion-log.js';
import { type Deletion, deletionIdOf } from '../../../src/services/records/deletions.js';
import { RecordCodec } from '../../../src/services/store/record-codec.js';

const DAY_MS = 86_400_000;
const deleted = (name: string, at: number, role = 'a'): Deletion => ({ kind: 'app', name, at, role, users: [''] });
const namesIn = (log: DeletionLog) => [...log].map(({ name }) => name);

function logOf(...deletions: readonly Deletion[]): DeletionLog {
  const log = new DeletionLog();
  for (const deletion of deletions) log.add(deletion);
  return log;
}

it('keeps a name for seven days after its last deletion', () => {
  const log = logOf(deleted('/db', 0), deleted('/web', 1), deleted('/db', 2));
  expect(log.trim(7 * DAY_MS)).toEqual([]);
  expect(log.trim(7 * DAY_MS + 1)).toEqual([deletionIdOf(deleted('/web', 1))]);
  expect(namesIn(log)).toEqual(['/db']);
});

it('expires the oldest names after they were loaded in another order', () => {
  const log = logOf(deleted('/a', 5), deleted('/b', 1));
  log.sort();
  log.trim(7 * DAY_MS + 1);
  expect(namesIn(log)).toEqual(['/a']);
});

it("drops the oldest names of the largest top-level role at the limit, and keeps another role's", () => {
  const log = logOf(deleted('/db', 0, 'quiet'));
  for (let at = 1; at <= 8_000; at++) {
    log.add(deleted(`/ci${at}`, at, `busy/${at}`));
    log.trim(at);
  }
  const names = namesIn(log);
  expect([names[0], names.includes('/ci1'), names.at(-1)]).toEqual(['/db', false, '/ci8000']);
  expect(names.length).toBeGreaterThan(5_000);
  expect(names.length).toBeLessThan(6_000);
  log.trim(8_000, 800);
  expect(namesIn(log)).toEqual(['/db', '/ci8000']);
});

it('stores a deletion below part/, where an earlier release deletes unknown keys, and reads it again', () => {
  const record = { kind: 'deletion', deletion: deleted(`/${'x'.repeat(600)}`, 1) } as const;
  const codec = new RecordCodec();
  const [[key = '', value = new Uint8Array()] = []] = codec.encode([{ type: 'persist', kind: 'put', record }]);
  expect(key).toMatch(/^part\/-\d+\/.{1,400}$/);
  const decoding = new RecordCodec().decode([{ key, value }]);
  expect(decoding.next().value).toEqual({ records: [record], leftovers: [] });
  const name = { kind: 'deletion', id: deletionIdOf(record.deletion) } as const;
  expect([...codec.encode([{ type: 'persist', kind: 'remove', name }])]).toEqual([[key, undefined]]);
});
