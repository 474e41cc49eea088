/** Helpers for the tests of `mesoctl migrate check`. Everything that they start is stopped when the test finishes. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { freePorts, WITHOUT_SERVICES } from '../harness/cluster.mjs';
import { type OldCluster, OldMesos } from '../harness/old-mesos.js';
import { mesoctlPath, sweep } from '../harness/process.mjs';

/** Starts a fake Mesos cluster. The port of its master stays reserved for the master that replaces it. */
export async function startOld(old: OldCluster): Promise<OldMesos> {
  const mesos = await OldMesos.start(old, (await freePorts(1))[0]);
  onTestFinished(() => mesos.close());
  return mesos;
}

export interface Command {
  readonly starts: 'master' | 'agent';
  readonly command: string;
}

/** Runs a printed command in a shell. `workDir` replaces the default work directory, which a real machine has only once. */
export function paste({ command, starts }: Command, workDir?: string): void {
  const daemon = spawn('sh', ['-c', `mesoctl() { exec "$NODE" "$PROGRAM" "$@"; }; ${command}`], {
    env: {
      ...WITHOUT_SERVICES,
      PATH: process.env.PATH,
      NODE: process.execPath,
      PROGRAM: mesoctlPath,
      MESOS_WORK_DIR: workDir,
    },
    stdio: 'ignore',
  });
  const exited = once(daemon, 'exit');
  onTestFinished(async () => {
    daemon.kill(starts === 'agent' ? 'SIGUSR1' : 'SIGTERM');
    await exited;
  });
}

/** Creates a directory that is removed together with the processes that use it. */
export function makeScratch(): string {
  const scratch = mkdtempSync(join(tmpdir(), 'mesoctl-moved-'));
  onTestFinished(() => sweep(scratch));
  return scratch;
}
