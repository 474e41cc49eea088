/** The judge of this tier must notice a lost write, a failed write and a pause. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { WriteRecord } from './write-record.js';

test('reports lost writes, failed writes and the longest pause, and ignores an incomplete line', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'mesoctl-record-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, 'record'), '1 1000\n5 9000\n6 9200\n9 12200\n10 12400\n11 1');
  const record = new WriteRecord(join(directory, 'record'));

  expect(await record.missing(async () => [1, 2, 5, 9, 10])).toEqual([6]);
  expect([record.longestPauseMs(0), record.failuresSince(0)]).toEqual([8_000, 5]);
  expect([record.longestPauseMs(9_000), record.failuresSince(9_000)]).toEqual([3_000, 2]);
});
