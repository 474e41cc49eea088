/** Tests records that exceed the size limit of one store value. */
import { randomBytes } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../../src/base/random.js';
import type { StoredRecord } from '../../../src/services/core/protocol/protocol.js';
import type { App } from '../../../src/services/records/apps.js';
import type { Instance } from '../../../src/services/records/instances.js';
import { MAX_VALUE_BYTES } from '../../../src/services/store/codec.js';
import { RecordCodec } from '../../../src/services/store/record-codec.js';
import type { KeyChanges } from '../../../src/services/store/value-parts.js';

type Store = Map<string, Uint8Array>;

const random = seededRandom(1);
/** Returns random numbers, which compress poorly. */
const numbers = (length: number) => Array.from({ length }, () => 1 + Math.floor(random.next() * 65_535));

function instanceWith(number: number, ports: number): StoredRecord {
  const place = { agentId: 'S1', host: 'a1', values: {}, ports: numbers(ports), launchedAt: 1 };
  const instance: Instance = {
    id: `web.instance-${number}`,
    appId: '/web',
    incarnation: 1,
    configId: 'v',
    phase: 'placed',
    phaseSince: 1,
    place,
    health: [],
    isReady: false,
  };
  return { kind: 'instance', instance };
}

function groupWith(bytes: number): StoredRecord {
  const group = { id: '/g', dependencies: [randomBytes(bytes).toString('base64')], enforceRole: false, version: 'v' };
  return { kind: 'group', group };
}

function put(kept: RecordCodec, records: readonly StoredRecord[]): KeyChanges {
  return kept.encode(records.map((record) => ({ type: 'persist', kind: 'put', record })));
}

/** Applies the changes, and enforces the masters' limit on the value size. */
function write(store: Store, changes: Iterable<readonly [string, Uint8Array | undefined]>): Store {
  for (const [key, value] of changes) {
    expect(value?.length ?? 0).toBeLessThanOrEqual(MAX_VALUE_BYTES);
    if (value === undefined) store.delete(key);
    else store.set(key, value);
  }
  return store;
}

function takeOver(store: Store) {
  const kept = new RecordCodec();
  const work = kept.decode([...store].map(([key, value]) => ({ key, value })));
  for (;;) {
    const { done, value } = work.next();
    if (done !== true) continue;
    const records = [...value.records, ...kept.readInstances()];
    return { kept, ...value, records, text: JSON.stringify(records) };
  }
}

describe('a record larger than one store value', () => {
  it('round-trips for 200 instances that grow to 800 ports each', () => {
    const kept = new RecordCodec();
    const all = (ports: number) => Array.from({ length: 200 }, (_, number) => instanceWith(number, ports));
    const store = write(new Map(), put(kept, all(1)));
    const records = all(800);
    expect(takeOver(write(store, put(kept, records))).records).toEqual(records);
  });

  it('is avoided for instances that start with many ports, so one change writes little', () => {
    const kept = new RecordCodec();
    put(
      kept,
      Array.from({ length: 200 }, (_, number) => instanceWith(number, 800)),
    );
    const [only, ...others] = put(kept, [instanceWith(7, 800)]).values();
    expect(others).toEqual([]);
    expect(only?.length).toBeLessThan(MAX_VALUE_BYTES / 4);
  });

  it('round-trips for a deployment that replaced many large apps', () => {
    const original = Object.fromEntries(
      Array.from({ length: 50 }, (_, at) => [`/a${at}`, { spec: { cmd: numbers(3_000).join(' ') } } as App]),
    );
    const deployment = { id: 'd', version: 'v', affectedApps: [], steps: [], step: 0, original };
    const records = [{ kind: 'deployment', deployment }] as const;
    expect(takeOver(write(new Map(), put(new RecordCodec(), records))).records).toEqual(records);
  });

  it('is trimmed if it is a history, which keeps the last healthy version', () => {
    const versions = [true, true, true, false, false].map(
      (isUnproven, at) =>
        ({ version: `v${at}`, isUnproven, spec: { cmd: randomBytes(150_000).toString('base64') } }) as App,
    );
    const { records } = takeOver(
      write(new Map(), put(new RecordCodec(), [{ kind: 'versions', appId: '/web', versions }])),
    );
    const kept = records.flatMap((record) => (record.kind === 'versions' ? record.versions : []));
    expect(kept.map(({ version }) => version)).toEqual(['v0', 'v3']);
  });

  it.each([
    ['a large one', 550_000, 300_000],
    ['a small one', 300_000, 1],
    ['a large one from a small one', 1, 300_000],
  ])('is replaced atomically by %s, wherever the writes are interrupted', (_, from, to) => {
    const [before, after, later] = [groupWith(from), groupWith(to), groupWith(300_000)];
    const writer = new RecordCodec();
    const first = write(new Map(), put(writer, [before]));
    const changes = [...put(writer, [after])];
    const texts = [before, after].map((record) => JSON.stringify([record]));
    for (let done = 0; done <= changes.length; done++) {
      const store = write(new Map(first), changes.slice(0, done));
      const { kept, leftovers, text } = takeOver(store);
      expect(texts.includes(text)).toBe(true);
      // A successor may write before it has deleted the leftover keys.
      write(store, put(kept, [later]));
      for (const key of leftovers) store.delete(key);
      expect(takeOver(store).text === JSON.stringify([later])).toBe(true);
      write(store, kept.encode([{ type: 'persist', kind: 'remove', name: { kind: 'group', id: '/g' } }]));
      expect([...store.keys()]).toEqual([]);
    }
  });
});
