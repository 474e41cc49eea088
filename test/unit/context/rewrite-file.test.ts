/** Concurrent rewrites of one file, including slow and killed writers. */
import { chownSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { rewriteFile } from '../../../src/client/contexts/rewrite-file.js';

const LONG_MS = 100_000;

let directory: string;
let path: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'mesoctl-rewrite-'));
  path = join(directory, 'count');
  writeFileSync(path, '0');
});
afterEach(() => rmSync(directory, { recursive: true }));

const read = () => readFileSync(path, 'utf8');
const oneMore = () => String(Number(read()) + 1);
const leaveClaim = (name = 'count') => writeFileSync(join(directory, `.${name}.0123456789abcdef.claim`), 'half');

it.each([
  ['wait for each other', LONG_MS],
  ['treat the lock as stale', 1],
])('loses no update when concurrent writers %s', async (_, claimMs) => {
  await Promise.all(Array.from({ length: 16 }, () => rewriteFile(path, oneMore, { claimMs, totalMs: LONG_MS })));
  expect([read(), readdirSync(directory)]).toEqual(['16', ['count']]);
});

it('removes the stale claim of a killed writer', async () => {
  leaveClaim();
  await rewriteFile(path, oneMore, { claimMs: 20, totalMs: LONG_MS });
  expect([read(), readdirSync(directory)]).toEqual(['1', ['count']]);
});

it('retries if its own claim was removed', async () => {
  let rounds = 0;
  await rewriteFile(path, () => {
    if (rounds++ === 0) for (const name of readdirSync(directory)) if (name !== 'count') rmSync(join(directory, name));
    return `round ${rounds}`;
  });
  expect(read()).toBe('round 2');
});

it('times out waiting for a claim, and ignores claims on other files', async () => {
  const timeouts = { claimMs: LONG_MS, totalMs: 20 };
  leaveClaim('count.more');
  await rewriteFile(path, oneMore, timeouts);
  leaveClaim();
  await expect(rewriteFile(path, oneMore, timeouts)).rejects.toMatchObject({ code: 'OVERLOADED' });
  expect(read()).toBe('1');
});

it('leaves the file unchanged and removes its claim if the callback throws', async () => {
  const refuse = () => {
    throw new Error('no');
  };
  await expect(rewriteFile(path, refuse)).rejects.toThrow('no');
  expect([read(), readdirSync(directory)]).toEqual(['0', ['count']]);
});

it.skipIf(process.getuid?.() !== 0)("preserves the file's owner (needs root)", async () => {
  chownSync(path, 54_321, 54_322);
  await rewriteFile(path, oneMore);
  expect(statSync(path)).toMatchObject({ uid: 54_321, gid: 54_322, mode: 0o100600 });
});
