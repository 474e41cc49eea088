/** Tests how init starts the task on hosts with unusual settings. See src/runtime/supervisor/init.c. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { getSupervisorPath } from '../../../src/runtime/supervisor-path.js';
import { until } from '../../harness/process.mjs';
import { runBare, startBare } from './bare-container.js';

const dir = mkdtempSync(join(tmpdir(), 'mesoctl-task-process-'));
afterAll(() => rmSync(dir, { recursive: true, force: true }));

/** Returns the path of a launcher that first runs the shell command `setup` in a mount namespace of its own. */
function launcherAfter(setup: string): string {
  const path = join(dir, 'launcher');
  const script = `#!/bin/sh\nexec unshare --mount sh -c '${setup} && exec "$0" "$@"' '${getSupervisorPath()}' "$@"\n`;
  writeFileSync(path, script, { mode: 0o755 });
  return path;
}

it('does not pass on the signals that were ignored when the launcher started', async () => {
  const { stdout } = await runBare(dir, 'grep SigIgn /proc/self/status', {}, launcherAfter('trap "" HUP TERM USR1'));
  expect(stdout).toBe(`SigIgn:\t${'0'.repeat(16)}\n`);
});

it("does not share init's memory with the task if fs.suid_dumpable lets the task's user trace it", async () => {
  writeFileSync(join(dir, 'mode'), '1\n');
  const launcher = launcherAfter(`mount --bind ${dir}/mode /proc/sys/fs/suid_dumpable`);
  // Init calls vfork only after "go".
  const untilForked = (pid: number) =>
    until('init has forked the task', () => readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8') !== '');
  const container = await startBare(dir, ['echo', 'ran'], {}, launcher, untilForked);
  await container.ended;
  expect(container.output('stdout')).toBe('ran\n');
});
