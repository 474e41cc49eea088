import { closeSync, openSync, readSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { describeIgnoredInput } from '../../../src/cli/workloads/job/ignored-input.js';

function open(path: string): number {
  const fd = openSync(path, 'r');
  onTestFinished(() => closeSync(fd));
  return fd;
}

test('job run warns of a file on its standard input, and suggests -i only for a single task', async () => {
  const fd = open(import.meta.filename);
  expect(await describeIgnoredInput(false, fd)).toContain('Add -i, or redirect inside the quoted command');
  expect(await describeIgnoredInput(true, fd)).toContain('input. Redirect inside the quoted command');
});

test("job run does not warn of a device, or of the file of a shell's loop", async () => {
  expect(await describeIgnoredInput(false, open('/dev/null'))).toBeUndefined();
  const fd = open(import.meta.filename);
  readSync(fd, Buffer.alloc(1));
  expect(await describeIgnoredInput(false, fd)).toBeUndefined();
});
