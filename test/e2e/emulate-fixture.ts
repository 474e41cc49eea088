/** Helpers for the tests of `mesoctl emulate`. They clean up when the test finishes. */
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { onTestFinished } from 'vitest';
import { cleanEnvironment } from '../harness/cluster.mjs';
import { mesoctlPath, sweep } from '../harness/process.mjs';

export function emulate(...args: string[]) {
  const options = { env: cleanEnvironment(), extendEnv: false, reject: false, stdin: 'ignore' } as const;
  const running = execa(process.execPath, [mesoctlPath, 'emulate', ...args], options);
  onTestFinished(() => void running.kill('SIGKILL'));
  return running;
}

export function scratch(): string {
  const directory = mkdtempSync(join(tmpdir(), 'mesoctl-test-'));
  onTestFinished(() => sweep(directory));
  return directory;
}

export const SMALL = ['--agents', '20', '--frameworks', '3', '--task-length', '200ms'];
