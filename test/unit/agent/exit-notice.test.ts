import { linkSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { writeExitNotice } from '../../../src/daemon/agent/shell/exit-notice.js';

it.each([
  ['symbolic', symlinkSync],
  ['hard', linkSync],
])("does not write the cause of a task's end through a %s link", async (_, link) => {
  const sandbox = mkdtempSync(join(tmpdir(), 'mesoctl-notice-'));
  onTestFinished(() => rmSync(sandbox, { recursive: true }));
  writeFileSync(join(sandbox, 'results'), 'data');
  link(join(sandbox, 'results'), join(sandbox, 'stderr'));
  await writeExitNotice(sandbox, 'was stopped');
  expect(readFileSync(join(sandbox, 'results'), 'utf8')).toBe('data');
});
