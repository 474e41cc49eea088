/** Runs one container directly through the launcher, exactly as its plan says, without isolators or an agent. */
import { randomUUID } from 'node:crypto';
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { encodeLaunchPlan, type LaunchPlan } from '../../../src/runtime/launcher/launch-plan.js';
import { Launcher } from '../../../src/runtime/launcher/launcher.js';
import { getSupervisorPath } from '../../../src/runtime/supervisor-path.js';

const CLONE_NEWNS = 0x0002_0000;
const CLONE_NEWUSER = 0x1000_0000;
const CLONE_NEWPID = 0x2000_0000;
const ALL_IDS = '0 0 4294967295';

/** A minimal logger for the launcher that discards errors. */
const SILENT = { error: () => undefined } as never;

export const IN_USER_NAMESPACE: Partial<LaunchPlan> = {
  cloneFlags: CLONE_NEWNS | CLONE_NEWPID | CLONE_NEWUSER,
  userMap: { uidMap: ALL_IDS, gidMap: ALL_IDS, denySetgroups: false },
};

export interface BareContainer {
  readonly recordDir: string;
  readonly initPid: number;
  readonly supervisorPid: number;
  /** Returns the container's output so far. */
  output(name: 'stdout' | 'stderr'): string;
  readonly ended: Promise<void>;
}

/** Starts a container whose sandbox is a new subdirectory of `dir`. */
export async function startBare(
  dir: string,
  argv: readonly string[],
  more: Partial<LaunchPlan> = {},
  supervisorPath = getSupervisorPath(),
  beforeGo?: (initPid: number) => Promise<unknown>,
): Promise<BareContainer> {
  const sandboxDir = join(dir, randomUUID());
  const recordDir = `${sandboxDir}.record`;
  mkdirSync(sandboxDir);
  const launcher = await Launcher.open({ supervisorPath, lockDirs: [], logger: SILENT });
  const plan: LaunchPlan = {
    containerId: randomUUID(),
    bootId: 'boot',
    recordDir,
    sandboxDir,
    argv,
    environment: { PATH: '/usr/sbin:/usr/bin:/sbin:/bin' },
    cgroupWrites: [],
    cloneFlags: CLONE_NEWNS | CLONE_NEWPID,
    mounts: [],
    rlimits: [],
    maxLogSizeBytes: 100_000,
    maxLogFiles: 1,
    ...more,
  };
  const launch = launcher.launch(encodeLaunchPlan(plan));
  const starting = await launch.starting;
  if (starting.kind !== 'starting') {
    await launcher.close();
    throw new Error(JSON.stringify(starting));
  }
  await beforeGo?.(starting.processes.initPid).catch(async (error: unknown) => {
    await launcher.close();
    throw error;
  });
  launch.go();
  return {
    recordDir,
    initPid: starting.processes.initPid,
    supervisorPid: starting.processes.supervisorPid,
    output: (name) => readFileSync(join(sandboxDir, name), 'utf8'),
    ended: launch.gone.then(() => launcher.close()),
  };
}

export async function runBare(
  dir: string,
  script: string,
  more?: Partial<LaunchPlan>,
  supervisorPath?: string,
): Promise<{ readonly stdout: string; readonly stderr: string }> {
  const container = await startBare(dir, ['sh', '-c', script], more, supervisorPath);
  await container.ended;
  return { stdout: container.output('stdout'), stderr: container.output('stderr') };
}
