/** The machine of a new user: `mesoctl` is on the PATH, `mesoctl dev` runs on its default ports, and nothing is configured. */
import { mkdirSync, mkdtempSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { execa } from 'execa';
import { cleanEnvironment } from '../harness/cluster.mjs';
import { mesoctlPath, StartedProcess, sweep, until } from '../harness/process.mjs';

const PROGRAM_TIMEOUT_MS = 240_000;

/** Runs a program beside the cluster, and resolves with its stdout. Rejects unless it exits with 0. */
export type RunProgram = (command: readonly string[]) => Promise<string>;

/** Returns the environment of a user whose home is the empty directory `home`. */
export function createUserEnvironment(home: string): NodeJS.ProcessEnv {
  const bin = join(home, 'bin');
  mkdirSync(bin, { recursive: true });
  symlinkSync(mesoctlPath, join(bin, 'mesoctl'));
  const inherited = Object.entries(cleanEnvironment()).filter(([name]) => !/^(MESOCTL|XDG)_/.test(name));
  return { ...Object.fromEntries(inherited), HOME: home, PATH: `${bin}${delimiter}${process.env.PATH}` };
}

/** The cluster and the programs share a new network namespace, so the programs cannot download anything. */
export async function withDevCluster<T>(use: (run: RunProgram) => Promise<T>, flags: string[] = []): Promise<T> {
  const home = mkdtempSync(join(tmpdir(), 'mesoctl-user-'));
  const env = { ...createUserEnvironment(home), TMPDIR: home };
  const args = ['--net', 'sh', '-ec', 'ip link set lo up; exec mesoctl dev "$@"', 'sh', ...flags];
  const dev = new StartedProcess({ name: 'dev', logPath: join(home, 'dev.log'), command: 'unshare', args, env });
  try {
    await until('mesoctl dev is ready', () => dev.log().includes('/v2/apps'), { explain: () => dev.log() });
    return await use(async (command) => {
      const options = { cwd: home, env, extendEnv: false, timeout: PROGRAM_TIMEOUT_MS };
      return (await execa('nsenter', [`--net=/proc/${dev.pid}/ns/net`, ...command], options)).stdout;
    });
  } finally {
    await dev.end();
    await sweep(home);
  }
}
