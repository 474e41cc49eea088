import { afterEach, describe, expect, test } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import { systemClock } from '../../../src/base/system/clock.js';
import type { Lease, StoreChange, StoreClient } from '../../../src/client/store.js';
import type { ServicesEffect, ServicesEvent } from '../../../src/services/core/protocol/protocol.js';
import { EventLoop, type ShellEffect } from '../../../src/services/shell/event-loop.js';
import { StoreWriter } from '../../../src/services/shell/store-writer.js';
import { RecordCodec } from '../../../src/services/store/record-codec.js';
import { until } from '../http/fixture.js';

const put = (id: string): ServicesEffect => ({
  type: 'persist',
  kind: 'put',
  record: { kind: 'group', group: { id, dependencies: [], enforceRole: false, version: '' } },
});
const kill = (id: number): ServicesEffect => ({ type: 'afterPersist', kind: 'kill', taskId: String(id) });
const log = (message: string): ServicesEffect => ({ type: 'now', kind: 'log', level: 'info', message, fields: {} });
const request = (id: number): ServicesEvent => ({
  kind: 'request',
  id,
  change: { type: 'reset-delay', appId: '/' },
  by: {},
});

/** Fake store whose writes the test completes. */
class SlowStore implements Pick<StoreClient, 'read' | 'write'> {
  /** The writes so far. `changes` omits the first change of each write, which the writer adds to those of the steps. */
  readonly writes: { readonly changes: readonly StoreChange[]; readonly end: (error?: Error) => void }[] = [];

  read(): Promise<readonly []> {
    return Promise.resolve([]);
  }

  write([, ...changes]: readonly StoreChange[]): Promise<number> {
    return new Promise((resolve, reject) => {
      this.writes.push({ changes, end: (error) => (error === undefined ? resolve(1) : reject(error)) });
    });
  }
}

const LEASE: Lease = {
  id: 'services/scheduler/1',
  lost: new AbortController().signal,
  confirm: () => Promise.resolve(true),
  release: () => Promise.resolve(),
};

const loops: EventLoop[] = [];
afterEach(() => {
  for (const loop of loops.splice(0)) loop.stop();
});

function run(script: (events: readonly ServicesEvent[]) => readonly ServicesEffect[], store: SlowStore) {
  const done: (number | string)[] = [];
  const failures: unknown[] = [];
  const writer = new StoreWriter({ store, lease: LEASE, sequence: 0, onFailure: (error) => failures.push(error) });
  const loop = new EventLoop({
    core: { step: script, nextDeadlineMs: () => undefined },
    clock: systemClock,
    records: new RecordCodec(),
    writer,
    answer: () => undefined,
    perform: (effect: ShellEffect) => {
      if (effect.kind === 'kill') done.push(Number(effect.taskId));
      else done.push(effect.kind === 'log' ? effect.message : effect.kind);
    },
    onFatal: (error) => failures.push(error),
  });
  loops.push(loop);
  return { loop, done, failures };
}

describe('the event loop of services', () => {
  test('performs immediate effects at once and the others after the write completes', async () => {
    const store = new SlowStore();
    const { done, loop } = run(() => [put('/a'), kill(1), log('now')], store);
    loop.post(request(1));
    await until('a write', () => store.writes.length === 1);
    expect(done).toEqual(['now']);
    store.writes[0]?.end();
    await until('the kill', () => done.length === 2);
    expect(done).toEqual(['now', 1]);
  });

  test('keeps effects in order across steps, including steps that write nothing', async () => {
    const store = new SlowStore();
    const { done, loop } = run(
      (events) =>
        events.flatMap((event) =>
          event.kind === 'request' ? [...(event.id === 1 ? [put('/a')] : []), kill(event.id)] : [],
        ),
      store,
    );
    loop.post(request(1));
    await until('a write', () => store.writes.length === 1);
    loop.post(request(2));
    await new Promise((resolve) => setImmediate(() => setImmediate(resolve)));
    expect(done).toEqual([]);
    store.writes[0]?.end();
    await until('both kills', () => done.length === 2);
    expect(done).toEqual([1, 2]);
  });

  test('sends REVIVE and SUPPRESS behind an ACCEPT that waits for its write, and otherwise at once', async () => {
    const store = new SlowStore();
    const call = (kind: 'revive' | 'suppress'): ServicesEffect => ({ type: 'now', kind, roles: ['*'], budgets: [] });
    const accept: ServicesEffect = { type: 'afterPersist', kind: 'accept', offerIds: [], operations: [], taskIds: [] };
    const steps = [[put('/a'), accept, call('suppress')], [call('revive')], [put('/b'), call('revive')]];
    const { done, loop } = run(() => steps.shift() ?? [], store);
    loop.post(request(1));
    await until('the first step', () => steps.length === 2);
    loop.post(request(2));
    await until('the second step', () => steps.length === 1);
    expect(done).toEqual([]);
    store.writes[0]?.end();
    await until('the calls', () => done.length === 3);
    loop.post(request(3));
    await until('the third step', () => steps.length === 0);
    expect(done).toEqual(['accept', 'suppress', 'revive', 'revive']);
  });

  test('batches the steps that arrive during a write, with one change per key', async () => {
    const store = new SlowStore();
    const { done, loop } = run(
      (events) =>
        events.flatMap((event) =>
          event.kind === 'request' ? [put(event.id === 1 ? '/a' : '/b'), kill(event.id)] : [],
        ),
      store,
    );
    for (const id of [1, 2, 3]) {
      loop.post(request(id));
      await new Promise((resolve) => setImmediate(() => setImmediate(resolve)));
    }
    expect(store.writes.map(({ changes }) => changes.map(({ key }) => key))).toEqual([['group/a']]);
    store.writes[0]?.end();
    await until('the second write', () => store.writes.length === 2);
    expect(store.writes[1]?.changes.map(({ key }) => key)).toEqual(['group/b']);
    store.writes[1]?.end();
    await until('all kills', () => done.length === 3);
  });

  test('retries a write on NO_LEADER and fails when it is rejected', async () => {
    const store = new SlowStore();
    const { done, failures, loop } = run(() => [put('/a'), kill(1)], store);
    loop.post(request(1));
    await until('a write', () => store.writes.length === 1);
    store.writes[0]?.end(new MesoError('NO_LEADER', 'an election'));
    await until('the same again', () => store.writes.length === 2);
    expect([done, failures]).toEqual([[], []]);
    store.writes[1]?.end(new MesoError('REFUSED', 'the lease has gone to somebody else'));
    await until('the failure', () => failures.length === 1);
    expect(done).toEqual([]);
  });

  test('stages a step that is too large for one write, and waits until all of it is applied', async () => {
    const store = new SlowStore();
    const step = Array.from({ length: 2_500 }, (_, at) => put(`/group${at}`));
    const { done, loop } = run(() => [...step, kill(1)], store);
    loop.post(request(1));
    for (const at of [0, 1, 2, 3, 4, 5, 6, 7]) {
      await until(`write ${at}`, () => store.writes.length === at + 1);
      expect(done).toEqual([]);
      store.writes[at]?.end();
    }
    await until('the kill', () => done.length === 1);
    expect(store.writes.map(({ changes }) => changes.length)).toEqual([
      1_023, 1_023, 454, 1_022, 1_022, 1_022, 1_022, 912,
    ]);
  });
});
