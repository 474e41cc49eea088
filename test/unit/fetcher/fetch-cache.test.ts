/** Failure handling of the fetch cache. Normal operation is tested in test/containers/fetcher.test.ts. */
import { chmodSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { type CacheLease, FetchCache } from '../../../src/runtime/fetcher/fetch-cache.js';

const { signal } = new AbortController();
let scratch: string;
let directory: string;
let cache: FetchCache;

beforeEach(() => {
  scratch = mkdtempSync(join(tmpdir(), 'mesoctl-cache-'));
  directory = join(scratch, 'cache');
  cache = new FetchCache(directory, 1000);
});
afterEach(() => rmSync(scratch, { recursive: true, force: true }));

async function take(key: string): Promise<CacheLease> {
  const lease = await cache.take(key, signal);
  if (lease === undefined) throw new Error(`no place for ${key}`);
  return lease;
}

test('fails to reserve space if the cache directory was removed', async () => {
  const lease = await take('a');
  rmSync(directory, { recursive: true });
  expect(lease.reserve(10)).toBe(false);
});

test('evicts an entry even if its file cannot be removed', async () => {
  const lease = await take('a');
  expect(lease.reserve(600)).toBe(true);
  lease.fill();
  lease.release();
  mkdirSync(join(lease.path, 'in the way'), { recursive: true });
  expect((await take('b')).reserve(600)).toBe(true);
  expect(cache.sizes.usedBytes).toBe(600);
});

test.each([
  [
    'to make space for another',
    async () => {
      const other = await take('b');
      other.reserve(600);
      other.release();
    },
  ],
  ['to free the disk', async () => cache.freeDiskSpace()],
])('evicts an entry %s only after its last user has released it', async (_reason, evict) => {
  const first = await take('a');
  expect(first.reserve(600)).toBe(true);
  writeFileSync(first.path, '');
  first.fill();
  const second = await take('a');
  first.release();
  const tryToEvict = async () => {
    await evict();
    return !existsSync(first.path);
  };
  expect(await tryToEvict()).toBe(false);
  second.release();
  expect(await tryToEvict()).toBe(true);
});

test('passes the mode of a cached file to the next task', async () => {
  const lease = await take('a');
  writeFileSync(lease.path, '');
  lease.fill(0o750);
  expect(await take('a')).toMatchObject({ isFilled: true, mode: 0o750 });
});

test('reserves and stores nothing for a released lease', async () => {
  const lease = await take('a');
  lease.release();
  expect(lease.reserve(600)).toBe(false);
  lease.fill();
  expect(cache.sizes.usedBytes).toBe(0);
  expect((await take('a')).isFilled).toBe(false);
});

test('does not use a world-writable cache directory', async () => {
  mkdirSync(directory);
  chmodSync(directory, 0o777);
  writeFileSync(join(directory, 'theirs'), 'x');
  expect(await cache.take('a', signal)).toBeUndefined();
  chmodSync(directory, 0o755);
  expect(await cache.take('a', signal)).toBeDefined();
});
