/** The key with which an agent signs executor tokens must never change across restarts. */
import { mkdirSync, mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { loadOrCreateExecutorJwtKey } from '../../../src/daemon/agent/auth/executor-key.js';

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'mesoctl-executor-key-'));
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

it('the executor key is generated once and then reused', async () => {
  const made = await loadOrCreateExecutorJwtKey(undefined, folder);
  expect(await loadOrCreateExecutorJwtKey(undefined, folder)).toEqual(made);
});

it('an unreadable executor key is an error and is not replaced', async () => {
  const path = join(folder, 'executor.key');
  // Use a directory, because root can read a file of any mode.
  mkdirSync(path);
  await expect(loadOrCreateExecutorJwtKey(undefined, folder)).rejects.toMatchObject({
    code: 'WORK_DIR_CORRUPT',
    message: expect.stringContaining('cannot read the signing key'),
  });
  expect(statSync(path).isDirectory()).toBe(true);
});
