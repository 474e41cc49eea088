/** The job archive in the store: what a takeover reads, and how the archive yields its space. */
import { randomBytes } from 'node:crypto';
import { expect, it, vi } from 'vitest';
import { ArchivedJobDecoder, archivedJobKeys, encodeArchivedJob } from '../../../src/services/store/archived-jobs.js';
import { JOB_ARCHIVE_PREFIX } from '../../../src/services/store/record-keys.js';
import { StoreUsageTracker } from '../../../src/services/store/store-space.js';
import { until } from '../../harness/process.mjs';
import { encodeSubmissions, submissionId } from './finished-submissions.js';
import { MemoryStore } from './memory-store.js';
import { startScheduler } from './real-scheduler.js';

function storeWith(total: number, limitBytes?: number): MemoryStore {
  const store = new MemoryStore(limitBytes);
  for (const entry of encodeSubmissions(total, 10)) store.entries.set(entry.key, { ...entry, revision: 0 });
  return store;
}

const countArchived = ({ entries }: MemoryStore) =>
  [...entries.keys()].filter((key) => key.startsWith(JOB_ARCHIVE_PREFIX)).length;

it('does the same work for a takeover and for the lists, however many jobs are archived', async () => {
  const measure = async (total: number) => {
    const store = storeWith(total);
    const { ask, services } = await startScheduler(store);
    const takeoverReads = store.listed;
    await services.loadArchive?.();
    const { entries } = services.jobs.archive;
    expect(entries.size).toBe(total - 10);
    const accesses = (['get', 'has', 'keys', 'values', 'entries'] as const).map((name) => vi.spyOn(entries, name));
    const sizes = [];
    for (const path of ['/mesoctl/v1/jobs', '/mesoctl/v1/queue?all=true', '/mesoctl/v2/runs', '/v1/jobs'])
      sizes.push((await ask('GET', path)).text.length);
    return { takeoverReads, sizes, accesses: accesses.flatMap(({ mock }) => mock.calls) };
  };
  const few = await measure(100);
  expect(few).toMatchObject({ takeoverReads: 22, accesses: [] });
  expect(await measure(3_000)).toEqual(few);
});

it.each([
  ['GET', `/mesoctl/v2/jobs/${submissionId(15)}`, undefined],
  ['GET', `/mesoctl/v1/jobs?name=${submissionId(15)}`, undefined],
  ['POST', '/mesoctl/v2/runs', { job: submissionId(15) }],
  ['POST', '/mesoctl/v2/runs', { job: submissionId(0), after: [{ job: submissionId(15), on: 'any' }] }],
])('waits for the archive in %s %s, directly after a takeover', async (method, path, body) => {
  const { ask, services } = await startScheduler(storeWith(20));
  const { status, text } = await ask(method, path, body);
  expect([status, text, services.jobs.archive.isLoaded]).toEqual([200, expect.stringContaining('run-0'), true]);
});

it('shrinks to the free space, oldest first, and is not counted when a change is admitted', async () => {
  const store = storeWith(1_000, 2 ** 20);
  const { services } = await startScheduler(store);
  await services.loadArchive?.();
  await until('the archive has shrunk', () => store.bytes < 0.4 * 2 ** 20);
  expect(countArchived(store)).toBeGreaterThan(300);
  expect([10, 999].map((number) => services.jobs.findJob(submissionId(number)) !== undefined)).toEqual([true, false]);

  const space = new StoreUsageTracker();
  space.capacity = { bytes: 1_000, keys: 10, totalBytes: 1_100 };
  space.record(new Map(Array.from(encodeSubmissions(20, 0), ({ key, value }) => [key, value])));
  expect([typeof space.reserve({ bytes: 800, keys: 8 }), space.jobArchiveBudgetBytes]).toEqual(['function', 340]);
});

it('splits a large entry into values, and skips one that a listing shows only in part', () => {
  const data = new Uint8Array(randomBytes(1_500_000));
  const entryOf = (id: string) => ({ id, role: '*', users: [''], endedAt: 1, runCount: 1, data });
  const values = ['a', 'b'].flatMap((id) => encodeArchivedJob(entryOf(id))).sort((a, b) => (a.key < b.key ? -1 : 1));
  expect(values.map(({ key }) => key).slice(0, 12)).toEqual(archivedJobKeys('a', data.length).toSorted());
  const decoder = new ArchivedJobDecoder();
  for (const value of values.toSpliced(3, 1)) decoder.add(value);
  expect(decoder.entries.map((entry) => [entry.id, Buffer.compare(entry.data, data)])).toEqual([['b', 0]]);
});
