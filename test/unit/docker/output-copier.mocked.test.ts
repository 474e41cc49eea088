/** What the agent hands to the copier, with a fake process. */
import { EventEmitter } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { expect, it, onTestFinished, vi } from 'vitest';
import { startCopier } from '../../../src/runtime/docker/output/output-copier.js';
import { startProcess } from '../../../src/runtime/process/start-process.js';

vi.mock('../../../src/runtime/process/start-process.js', () => ({ startProcess: vi.fn() }));

it('passes on every chunk that the agent has already read from the connection', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'mesoctl-copier-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const child = Object.assign(new EventEmitter(), { pid: process.pid, stdin: new PassThrough(), unref() {} });
  vi.mocked(startProcess).mockImplementation(() => {
    setImmediate(() => child.emit('spawn'));
    return child as never;
  });
  const connection = new PassThrough();
  for (const chunk of ['ab', 'cd', 'ef']) connection.push(chunk);
  await startCopier(connection, true, { recordPath: join(directory, 'record') } as never);
  expect(await text(child.stdin)).toBe('abcdef');
});
