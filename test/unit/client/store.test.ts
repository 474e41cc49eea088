// Tests the store SDK: which calls it retries, and how long it considers a lease held.
import type { ServerResponse } from 'node:http';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import { systemClock } from '../../../src/base/system/clock.js';
import { acquireLease } from '../../../src/client/lease.js';
import type { ChangeOptions } from '../../../src/client/operator-client.js';
import { Store } from '../../../src/client/store.js';
import { encodeProtobuf } from '../../../src/wire/codec.js';
import * as api from '../../../src/wire/gen/mesoctl-api.js';
import { Event } from '../../../src/wire/gen/mesoctl-store.js';
import { FakeMaster } from './fake-master.js';

const answer = (response: ServerResponse, message: api.Response) =>
  void response.writeHead(200, { 'Content-Type': 'application/x-protobuf' }).end(encodeProtobuf(api.Response, message));

describe('Store client', () => {
  const open: { close(): unknown }[] = [];
  afterEach(async () => {
    for (const each of open.splice(0)) await each.close();
  });

  async function storeOf(...answers: readonly ((response: ServerResponse) => void)[]) {
    const left = [...answers];
    const master = await FakeMaster.start((_seen, response) => left.shift()?.(response));
    const store = new Store({ masters: master.address, namespace: 'n' });
    open.push(store, master);
    return { master, store };
  }

  test('retries a rate-limited write', async () => {
    const { master, store } = await storeOf(
      (response) => void response.writeHead(429, { 'Retry-After': '1' }).end('too fast'),
      (response) => answer(response, { type: 'STORE_WRITE', store_written: { revision: 5 } }),
    );
    expect(await store.write([{ key: 'k', value: undefined, ifRevision: 4 }])).toBe(5);
    const sent = { namespace: 'n', changes: [{ key: 'k', delete: true, if_revision: 4 }] };
    expect(master.seen.map(({ call }) => call.store_write)).toEqual([sent, sent]);
  });

  test('does not retry a write whose outcome is unknown', async () => {
    const { master, store } = await storeOf((response) => void response.writeHead(504).end('nobody knows'));
    await expect(store.write([{ key: 'k', value: undefined }])).rejects.toMatchObject({ code: 'OUTCOME_UNKNOWN' });
    expect(master.seen).toHaveLength(1);
  });

  test('fetches a long list page by page', async () => {
    const page = (key: string, more: boolean) => (response: ServerResponse) =>
      answer(response, {
        type: 'STORE_READ',
        store_entries: { entries: [{ key, value: Buffer.from(key), revision: 1 }], more, revision: 9 },
      });
    const { master, store } = await storeOf(page('a', true), page('b', false));
    const keys: string[] = [];
    for await (const { key } of store.list('')) keys.push(key);
    expect(keys).toEqual(['a', 'b']);
    expect(master.seen.map(({ call }) => (call.store_read as { after?: string }).after)).toEqual([undefined, 'a']);
  });

  const entries = [
    { key: 'empty', value: new Uint8Array(), revision: 1 },
    { key: 'text', value: Buffer.from('abc'), revision: 2 },
  ];
  const buffers = [Buffer.alloc(0), Buffer.from('abc')];

  test('read and list return each value as a Buffer', async () => {
    const page = (response: ServerResponse) =>
      answer(response, { type: 'STORE_READ', store_entries: { entries, revision: 2 } });
    const { store } = await storeOf(page, page);
    expect((await store.read(['empty', 'text'])).map(({ value }) => value)).toEqual(buffers);
    const listed: Uint8Array[] = [];
    for await (const { value } of store.list('')) listed.push(value);
    expect(listed).toEqual(buffers);
  });

  test('watch returns each value as a Buffer, and undefined for a deleted key', async () => {
    const event = encodeProtobuf(Event, { type: 'CHANGED', entries: [...entries, { key: 'deleted', revision: 3 }] });
    const { store } = await storeOf((response) => {
      response.writeHead(200, { 'Content-Type': 'application/x-protobuf' });
      response.write(Buffer.concat([Buffer.from(`${event.length}\n`), event]));
    });
    const { value: changed } = await store.watch('', new AbortController().signal).next();
    const values = changed?.type === 'CHANGED' && changed.entries.map(({ value }) => value);
    expect(values).toEqual([...buffers, undefined]);
  });
});

describe('a lease', () => {
  beforeEach(() => void vi.useFakeTimers());
  afterEach(() => void vi.useRealTimers());

  /** Starts acquiring a lease. `answers` controls the master's responses and their delays. */
  function take(answers: (call: api.Call, options?: ChangeOptions) => Promise<api.Response>, graceMs?: () => number) {
    const client = { callExtension: answers };
    const waiting: string[] = [];
    const lease = acquireLease({ client, clock: systemClock, namespace: 'n' }, 'l', {
      holder: 'h',
      ttlMs: 5_000,
      value: 'v',
      graceMs,
      onWaiting: ({ code }) => waiting.push(code),
    });
    return { lease, waiting };
  }

  const given = (token: number): api.Response => ({ type: 'LEASE_TAKE', lease: { holder: 'h', ttl_ms: 5_000, token } });
  const later = <T>(ms: number, value: T) => new Promise<T>((resolve) => setTimeout(() => resolve(value), ms));
  const refused = () => Promise.reject(new MesoError('REFUSED', 'somebody else has it'));

  test('is held for four fifths of its TTL, measured from when the request was sent', async () => {
    let calls = 0;
    const { lease } = take(() => (++calls === 1 ? later(900, given(1)) : new Promise(() => undefined)));
    await vi.advanceTimersByTimeAsync(900);
    const { id, lost } = await lease;
    expect([id, lost.aborted]).toEqual(['n/l/1', false]);
    await vi.advanceTimersByTimeAsync(3_099);
    expect(lost.aborted).toBe(false);
    await vi.advanceTimersByTimeAsync(2);
    expect(lost.aborted).toBe(true);
  });

  test('is extended from the time at which the renewal was sent', async () => {
    let calls = 0;
    const { lease } = take(() => {
      calls += 1;
      if (calls === 1) return Promise.resolve(given(1));
      return calls === 2 ? later(900, given(1)) : new Promise(() => undefined);
    });
    const { lost } = await lease;
    // The renewal is sent after one second.
    await vi.advanceTimersByTimeAsync(4_999);
    expect(lost.aborted).toBe(false);
    await vi.advanceTimersByTimeAsync(2);
    expect(lost.aborted).toBe(true);
  });

  /** Grants the lease after the delay that `delayOf` returns for each call, unless the call times out first. */
  function slowMaster(delayOf: (call: number) => number) {
    let calls = 0;
    return async (_: api.Call, { timeoutMs = 30_000 }: ChangeOptions = {}) => {
      const delayMs = delayOf(++calls);
      await later(Math.min(delayMs, timeoutMs), undefined);
      if (delayMs > timeoutMs) throw new MesoError('NO_MASTER', 'no response');
      return given(1);
    };
  }

  test.each([
    ['every response takes 1.2 s', () => 1_200],
    ['every renewal takes 2.9 s', (call: number) => (call === 1 ? 0 : 2_900)],
    ['every other renewal is never answered', (call: number) => (call % 2 === 1 ? 0 : 60_000)],
    ['responses overtake each other', (call: number) => (call % 3 === 2 ? 3_500 : 0)],
  ])('is acquired and kept while %s', async (_, delayOf) => {
    const { lease, waiting } = take(slowMaster(delayOf));
    await vi.advanceTimersByTimeAsync(60_000);
    expect(waiting).toEqual([]);
    expect((await lease).lost.aborted).toBe(false);
  });

  test('is reported as lost after it expires, even if no timer has run', async () => {
    const { lease } = take(() => Promise.resolve(given(1)));
    const held = await lease;
    vi.setSystemTime(Date.now() + 4_001);
    expect(held.lost.aborted).toBe(true);
  });

  test('is requested again after a rejection, and is lost as soon as a renewal is rejected', async () => {
    const answers = [refused, () => Promise.resolve(given(3)), refused];
    const { lease, waiting } = take(() => (answers.shift() ?? refused)());
    await vi.advanceTimersByTimeAsync(500);
    const { lost } = await lease;
    expect([waiting, lost.aborted]).toEqual([['REFUSED'], false]);
    await vi.advanceTimersByTimeAsync(1_000);
    expect(lost.aborted).toBe(true);
  });

  test.each([
    ['held', () => Promise.resolve(given(1)), true],
    ['revoked', refused, false],
  ])('is found %s within its TTL by a confirmation that renews it', async (_, renew, isHeld) => {
    const { lease } = take(({ lease_take }) => (lease_take?.token === undefined ? Promise.resolve(given(1)) : renew()));
    const held = await lease;
    await vi.advanceTimersByTimeAsync(10);
    expect([await held.confirm(), await held.confirm({ renew: true })]).toEqual([true, isHeld]);
  });

  describe('with a grace period', () => {
    test.each([
      ['confirmed', () => Promise.resolve(given(1)), true],
      ['lost', refused, false],
    ])('is in doubt after a pause, until the next renewal shows it %s', async (_, renew, isHeld) => {
      const { lease } = take(
        ({ lease_take }) => (lease_take?.grace_ms === 7 ? renew() : Promise.resolve(given(1))),
        () => 7,
      );
      const held = await lease;
      vi.setSystemTime(Date.now() + 60_000);
      const confirmed = vi.fn();
      void held.confirm().then(confirmed);
      await vi.advanceTimersByTimeAsync(999);
      expect([held.lost.aborted, confirmed.mock.calls]).toEqual([false, []]);
      await vi.advanceTimersByTimeAsync(1);
      expect([held.lost.aborted, confirmed.mock.calls]).toEqual([!isHeld, [[isHeld]]]);
    });

    test('is kept and confirmed while renewals take longer than the TTL', async () => {
      const held = await takeSlowly(8_000);
      await vi.advanceTimersByTimeAsync(30_000);
      const confirmed = held.confirm();
      await vi.advanceTimersByTimeAsync(9_000);
      expect(await confirmed).toBe(true);
    });

    test('is lost when no renewal is answered within the TTL and the grace period', async () => {
      const { lost } = await takeSlowly(60_000);
      await vi.advanceTimersByTimeAsync(14_900);
      expect(lost.aborted).toBe(false);
      await vi.advanceTimersByTimeAsync(200);
      expect(lost.aborted).toBe(true);
    });

    async function takeSlowly(renewalMs: number) {
      const master = slowMaster((call) => (call === 1 ? 0 : renewalMs));
      const { lease } = take(master, () => 10_000);
      await vi.advanceTimersByTimeAsync(0);
      return lease;
    }
  });

  test('fails to be acquired on a non-retryable error', async () => {
    const { lease } = take(() => Promise.reject(new MesoError('NOT_ALLOWED', 'it belongs to somebody else')));
    await expect(lease).rejects.toMatchObject({ code: 'NOT_ALLOWED' });
  });
});
