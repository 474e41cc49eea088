/** Runs `mesoctl dev`, and checks after each test that the command has left nothing behind. */
import { randomUUID } from 'node:crypto';
import { chmodSync, existsSync, mkdtempSync, readdirSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { findProcesses, sweep } from '../harness/process.mjs';
import { CliRun } from './cli-process.js';

const PREFIX = 'mesoctl-dev-';
const CGROUP_MOUNTS = ['/sys/fs/cgroup', '/sys/fs/cgroup/unified'];

/** A task that has this text in its command line or environment must not outlive its test. */
export const MARK = `dev-test-${randomUUID()}`;

/** Starts `mesoctl dev` with a temporary directory of its own. `uid`: runs it as that user. */
export function startDev(args: readonly string[], env: Readonly<Record<string, string>> = {}, uid?: number): CliRun {
  const scratch = mkdtempSync(join(tmpdir(), 'dev-'));
  chmodSync(scratch, 0o1777);
  const dev = new CliRun(['dev', ...args], { TMPDIR: scratch, ...env }, uid);
  onTestFinished(async () => {
    // The command is still running only if its test has failed.
    dev.child.kill('SIGTERM');
    await dev.done;
    const clusterDir = join(scratch, PREFIX);
    const leftovers = {
      directories: readdirSync(scratch).filter((name) => name.startsWith(PREFIX)),
      mounts: readFileSync('/proc/mounts', 'utf8')
        .split('\n')
        .filter((line) => line.includes(clusterDir)),
      processes: findProcesses(clusterDir),
      marked: findProcesses(MARK),
      cgroups: CGROUP_MOUNTS.map((mount) => join(mount, `${PREFIX}${dev.child.pid}`)).filter((path) =>
        existsSync(path),
      ),
    };
    await sweep(scratch);
    expect(leftovers).toEqual({ directories: [], mounts: [], processes: [], marked: [], cgroups: [] });
  });
  return dev;
}
