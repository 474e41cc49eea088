import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { test } from 'vitest';
import { projectRoot } from '../harness/process.mjs';

/** The script holds the assertions. It is a separate process because it needs a new network namespace. */
const SCRIPT = fileURLToPath(new URL('peer-address.ts', import.meta.url));

test('rejects and never dials a driver that advertises an address other than its source, unless a flag allows it', async () => {
  await promisify(execFile)('unshare', ['--net', process.execPath, '--import', 'tsx', SCRIPT], { cwd: projectRoot });
});
