/** `mesoctl dev` as an ordinary user. The test needs root to become that user. */
import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { startDev } from '../e2e/dev-fixture.js';
import { mesoctlPath } from '../harness/process.mjs';

const NOBODY = 65534;

it('runs a task without root, and reports the reduced isolation', async (context) => {
  const read = `require('node:fs').readFileSync(${JSON.stringify(mesoctlPath)})`;
  const probe = spawnSync(process.execPath, ['-e', read], { uid: NOBODY, gid: NOBODY });
  context.skip(probe.status !== 0, 'other users cannot read this checkout');
  const script = 'id -u; echo $$ $(ls -d /proc/[0-9]* | wc -l); exit 9';
  const { status, stdout, stderr } = await startDev(['--', 'sh', '-c', script], { HOME: '/' }, NOBODY).done;
  const [uid, processes = ''] = stdout.split('\n');
  expect(status).toBe(9);
  expect(uid).toBe(String(NOBODY));
  expect(stderr).toContain('reduced: without ');
  // Where user namespaces are allowed, the task has its own pid namespace.
  if (stderr.includes('namespaces/pid,')) expect(Number(processes.split(' ')[1])).toBeLessThan(20);
});
