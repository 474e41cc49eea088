// Tests how a master's main thread applies the records that the log thread shares.
import { expect, test } from 'vitest';
import type { RecordKey } from '../../../src/daemon/master/registry/record-store.js';
import { ReplicatedRecords } from '../../../src/daemon/master/registry/replicated-records.js';
import { encodeProtobuf } from '../../../src/wire/codec.js';
import * as registry from '../../../src/wire/gen/mesoctl-registry.js';

type Text = readonly [kind: string, id: string, value?: string];

function bytesOf(records: readonly Text[], isAll = false): Uint8Array {
  return encodeProtobuf(registry.Records, {
    is_all: isAll,
    records: records.map(([kind, id, value]) => ({
      kind,
      id,
      value: value === undefined ? value : Buffer.from(value),
    })),
  });
}

function open() {
  const records = new ReplicatedRecords(() => Promise.reject(new Error('nobody writes')));
  const heard: string[] = [];
  const hear = (changed: readonly RecordKey[]) => heard.push(changed.map(({ kind, id }) => `${kind} ${id}`).join());
  return { records, heard, end: records.onChange(hear) };
}

test('a snapshot replaces all records and notifies listeners only of differences', () => {
  const { records, heard } = open();
  records.onShared(
    bytesOf(
      [
        ['user', 'ann', '1'],
        ['user', 'vic', '1'],
        ['token', 'a', '1'],
      ],
      true,
    ),
  );
  records.onShared(
    bytesOf(
      [
        ['user', 'ann', '1'],
        ['user', 'new', '1'],
        ['token', 'a', '2'],
      ],
      true,
    ),
  );
  expect(heard).toEqual(['user ann,user vic,token a', 'user vic,user new,token a']);
  expect([...records.all('user').keys()]).toEqual(['ann', 'new']);
  records.onShared(bytesOf([], true));
  expect([records.all('user').size, records.all('token').size]).toEqual([0, 0]);
  // An empty snapshot on empty state, as at startup, causes no notification.
  records.onShared(bytesOf([], true));
  expect(heard).toHaveLength(3);
});

test('record changes notify listeners in order until they unsubscribe', () => {
  const { records, heard, end } = open();
  records.onShared(bytesOf([['user', 'ann', '1']]));
  records.onShared(
    bytesOf([
      ['user', 'ann', '1'],
      ['later-kind', 'x', '1'],
    ]),
  );
  records.onShared(
    bytesOf([
      ['user', 'ann'],
      ['user', 'nobody'],
    ]),
  );
  end();
  records.onShared(bytesOf([['user', 'vic', '1']]));
  expect(heard).toEqual(['user ann', 'later-kind x', 'user ann']);
  expect(records.get('user', 'vic')).toBeDefined();
});
