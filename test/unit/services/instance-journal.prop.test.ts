/** The journal of instances, through the real writer, against a model of what was acknowledged. */
import { randomBytes } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';
import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { systemClock } from '../../../src/base/system/clock.js';
import type { StoreChange, StoreEntry } from '../../../src/client/store.js';
import type { Instance } from '../../../src/services/records/instances.js';
import { FeatureGate, type FeatureGateOptions } from '../../../src/services/shell/feature-gate.js';
import { maintainJournal } from '../../../src/services/shell/journal-maintenance.js';
import { TermStore } from '../../../src/services/shell/term-store.js';
import { decodeValue, encodeValue } from '../../../src/services/store/codec.js';
import { type RecordChange, RecordCodec } from '../../../src/services/store/record-codec.js';
import { withoutBudget } from '../../harness/random-budget.js';
import { until } from '../http/fixture.js';
import { MemoryStore, newLease } from './memory-store.js';

/** It makes a journal entry or a page so large that it needs parts and a staged step. */
const HUGE = randomBytes(540_000).toString('base64');
/** Negative numbers belong to many small apps, so that one checkpoint does not empty the journal. */
const nameOf = (number: number) => ({ appId: number < 0 ? `/a${number >> 2}` : '/b', id: `i${number}` });
const range = (from: number, length: number) => Array.from({ length }, (_, at) => from + at);

function put(number: number, incarnation = 1, host = 'h",\n,"appId":'): RecordChange {
  const place = { agentId: 'S1', host, values: {}, ports: [], launchedAt: 1 };
  const { appId, id } = nameOf(number);
  const instance: Instance = {
    appId,
    id,
    incarnation,
    configId: 'v',
    phase: 'placed',
    phaseSince: 1,
    place,
    health: [],
    isReady: false,
  };
  return { type: 'persist', kind: 'put', record: { kind: 'instance', instance } };
}

function remove(number: number): RecordChange {
  return { type: 'persist', kind: 'remove', name: { kind: 'instance', ...nameOf(number) } };
}

async function open(store: MemoryStore) {
  const lease = newLease();
  const onFailure = (error: unknown) => expect.unreachable(String(error));
  const { entries, termStore } = await TermStore.open({
    store,
    lease,
    clock: systemClock,
    signal: lease.lost,
    onFailure,
  });
  const codec = new RecordCodec();
  Array.from(codec.decode(entries));
  const write = (changes: readonly RecordChange[]) => termStore.writer.write(codec.encode(changes), () => undefined);
  /** Rewrites an instance often enough to count as a burst, if its page is full. */
  const burst = (change: RecordChange) => {
    for (let count = 0; count < 100; count++) write([change]);
    return termStore.whenDurable();
  };
  return { codec, termStore, write, burst };
}

const summarize = (incarnations: Iterable<readonly [string, number]>) =>
  Array.from(incarnations, String).sort().join(' ');
const readState = (codec: RecordCodec) =>
  summarize(
    [...codec.readInstances()].flatMap((one) =>
      one.kind === 'instance' ? [[one.instance.id, one.instance.incarnation] as const] : [],
    ),
  );
const journalOf = (store: MemoryStore) => [...store.entries.values()].filter(({ key }) => key.startsWith('journal/'));

/** Keeps what a crash after each write would leave. */
class RecordingStore extends MemoryStore {
  readonly crashes: { entries: readonly StoreEntry[]; acknowledged: number }[] = [];

  override async write(changes: readonly StoreChange[]): Promise<number> {
    const revision = await super.write(changes);
    this.crashes.push({ entries: [...this.entries.values()], acknowledged: this.crashes.at(-1)?.acknowledged ?? 0 });
    return revision;
  }
}

function storeWith(entries: Iterable<StoreEntry>): MemoryStore {
  const store = new MemoryStore();
  for (const entry of entries) store.entries.set(entry.key, entry);
  return store;
}

/** Without a burst, even an allowed journal stays unused. The changes cancel out, and each visits a new page. */
const BURST = range(0, 400).flatMap((at): RecordChange[] => {
  const name = { appId: `/burst${at}`, id: `b${at}` };
  return [
    { type: 'persist', kind: 'put', record: { kind: 'instance', instance: name as Instance } },
    { type: 'persist', kind: 'remove', name: { kind: 'instance', ...name } },
  ];
});
const edits = fc.record({
  from: fc.noBias(fc.integer({ min: -80, max: 10 })),
  count: fc.constantFrom(1, 1, 2, 2, 3, 3, 5, 20, 300),
  isRemoval: fc.boolean(),
});
const steps = fc.record({
  edits: fc.array(edits, { minLength: 1, maxLength: 2 }),
  /** The journal's new limit. It is 0 in a full store, and beside an older master. */
  maxBytes: fc.option(fc.constantFrom(0, 2_000, 8_000), { freq: 2 }),
  checkpoints: fc.nat(2),
  sharesWrite: fc.boolean(),
});
const terms = fc.record({ steps: fc.array(steps, { minLength: 15, maxLength: 25 }), hugeAt: fc.noBias(fc.nat(300)) });

test('a crash after any write leaves whole steps, including all that were acknowledged', async () => {
  const seen = new Set<string>();
  const property = fc.property(fc.array(terms, { minLength: 2, maxLength: 3 }), async (all) => {
    const store = new RecordingStore();
    const model = new Map<string, number>();
    const states = [''];
    for (const term of all) {
      const { codec, termStore, write } = await open(store);
      const { writer } = termStore;
      // A checkpoint may reach a page that has not been read yet.
      writer.write(codec.checkpoint(term.hugeAt % 2), () => undefined);
      expect(readState(codec)).toBe(states.at(-1));
      if (term.hugeAt % 3 !== 1) for (let count = 0; count < 8; count++) write(BURST);
      codec.journal.tick(2 ** 24);
      for (const [at, step] of term.steps.entries()) {
        const serial = states.length;
        if (step.maxBytes !== null && at % 8 === 2) codec.journal.tick(step.maxBytes);
        const changes = step.edits.flatMap(({ count, from, isRemoval }) =>
          range(from, count).map((number) => {
            if (isRemoval) model.delete(`i${number}`);
            else model.set(`i${number}`, serial);
            return isRemoval ? remove(number) : put(number, serial);
          }),
        );
        changes.push(put(0, serial, at === term.hugeAt ? HUGE : 'h'));
        states.push(summarize(model.set('i0', serial)));
        writer.write(codec.encode(changes), () => Object.assign(store.crashes.at(-1) ?? {}, { acknowledged: serial }));
        writer.write(codec.checkpoint(step.checkpoints), () => undefined);
        if (!step.sharesWrite) await writer.whenDurable();
      }
      await writer.whenDurable();
      expect(codec.instanceCount).toBe(model.size);
    }
    for (const { acknowledged, entries } of store.crashes) {
      for (const { key } of entries) seen.add(key.replace(/\d+$/, ''));
      const { codec } = await open(storeWith(entries));
      expect(states.indexOf(readState(codec))).toBeGreaterThanOrEqual(acknowledged);
    }
    await setImmediate();
  });
  const step = { edits: [{ from: 0, count: 300, isRemoval: false }], maxBytes: 0, checkpoints: 1, sharesWrite: false };
  await fc.assert(property, {
    numRuns: 10,
    plugins: [withoutBudget],
    endOnFailure: true,
    examples: [[[{ steps: [step, step, step], hugeAt: 0 }]]],
  });
  expect([...seen]).toEqual(expect.arrayContaining(['journal/', 'part/-1/journal/']));
}, 120_000);

test('a chunk whose data begins like a reference to chunks is written and loaded', async () => {
  const store = new MemoryStore();
  const { termStore } = await open(store);
  const chunk = Uint8Array.of(3, 0xff);
  termStore.writer.write(new Map([['part/0/1', chunk]]), () => undefined);
  expect(await termStore.whenDurable()).toBe(true);
  await open(store);
  expect(store.entries.get('part/0/1')?.value).toEqual(chunk);
});

test('a long burst keeps the journal near its limit, in a format that earlier releases refuse', async () => {
  const store = new MemoryStore();
  const { codec, termStore, write } = await open(store);
  codec.journal.tick(20_000);
  for (const number of range(0, 2_000)) write([put(number)]);
  await termStore.whenDurable();
  const values = journalOf(store).map(({ value }) => value);
  expect(Buffer.concat(values).length).toBeLessThan(21_000);
  expect(new Set(values.map(([format]) => format))).toEqual(new Set([5]));
  expect([...(await open(store)).codec.readInstances()]).toHaveLength(2_000);
});

test('a page of an earlier release keeps its other instances when it changes', async () => {
  const instances = [1, 2, 3].map((number) => ({ incarnation: 1, ...nameOf(number), version: 'v' }));
  const key = 'instances/b/0';
  const { codec } = await open(
    storeWith([{ key, value: encodeValue({ appId: '/b', number: 0, instances }), revision: 1 }]),
  );
  expect(readState(codec)).toBe('i1,1 i2,1 i3,1');
  const value = codec.encode([put(1, 2), remove(3)]).get(key);
  expect(value && decodeValue(key, value)).toMatchObject({ instances: [{ id: 'i1', incarnation: 2 }, instances[1]] });
});

test.each([
  ['a small cluster', 1_999, 6, false],
  ['a cluster with an older master', 2_000, 5, false],
  ['a large cluster', 2_000, 6, true],
  ['a large cluster with a master that is down', 2_000, undefined, true],
])(
  '%s has only pages once a burst is over',
  async (_, count, features, isJournaled) => {
    const store = new MemoryStore();
    const { burst, codec, termStore, write } = await open(store);
    write(range(0, count).map((number) => put(number)));
    const listMasters = async () => [
      { name: 'm1', features: 6 },
      { name: 'm2', features },
    ];
    const gate = new FeatureGate({ listMasters } as unknown as FeatureGateOptions);
    const term = newLease();
    onTestFinished(term.release);
    void maintainJournal(codec, termStore, gate, term.lost);
    await setImmediate();
    await burst(put(1, 7));
    expect(journalOf(store).length > 0).toBe(isJournaled);
    await until('the journal is empty', () => journalOf(store).length === 0, 20_000);
    expect(readState((await open(store)).codec)).toContain('i1,7 ');
  },
  30_000,
);
