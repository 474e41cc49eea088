/**
 * Programs that go on beside ours and are read or talked to meanwhile. Who starts one ends it: `killGroup` also ends what it started.
 */
import { type ChildProcess, type SpawnOptions, spawn } from 'node:child_process';
import { MesoError } from '../../base/error.js';
import { findDescriptorLack } from '../../base/system/descriptors.js';
import { nodeCommand } from '../../base/system/node-command.js';
import { getSupervisorPath } from '../supervisor-path.js';

export type { ChildProcess };

const DESCRIPTORS = 12;

/** Nothing is inherited but what is named. A program that is not there is told by its `error` event. */
export function startProcess(
  program: string,
  args: readonly string[],
  options: Pick<SpawnOptions, 'detached' | 'stdio'> & { readonly environment: Readonly<Record<string, string>> },
): ChildProcess {
  requireDescriptors(program);
  const { detached = false, environment, stdio } = options;
  return spawn(program, args, { detached, stdio, env: { ...environment }, cwd: '/' });
}

/**
 * Another Node process on a compiled file of ours, with a channel for messages and in a process group of its own. `moduleUrl`:
 * `import.meta.url` of the caller; `name`: the file beside it, without extension; `flags`: for Node.
 */
export function startWorkerProcess(
  moduleUrl: string,
  name: string,
  { environment, flags }: { readonly environment: Readonly<Record<string, string>>; readonly flags: readonly string[] },
): ChildProcess {
  requireDescriptors(name);
  const node = nodeCommand(new URL(`./${name}.js`, moduleUrl), flags, environment);
  return spawn(process.execPath, node.args, {
    stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    env: node.environment,
    cwd: '/',
    detached: true,
  });
}

/**
 * The same for a process that serves as long as ours does. Whatever happens to either, it does not outlive us; it yields to others by `niceness`. Its
 * stderr is ours, or the file `stderr`.
 */
export function startTiedWorker(
  moduleUrl: string,
  name: string,
  {
    environment,
    flags,
    niceness,
    args = [],
    stderr = 'inherit',
  }: {
    readonly environment: Readonly<Record<string, string>>;
    readonly flags: readonly string[];
    readonly niceness: number;
    readonly args?: readonly string[];
    readonly stderr?: number | 'inherit';
  },
): ChildProcess {
  requireDescriptors(name);
  const node = nodeCommand(new URL(`./${name}.js`, moduleUrl), flags, environment);
  const program = [process.execPath, ...node.args, ...args];
  return spawn(getSupervisorPath(), ['--tied', String(process.pid), String(niceness), ...program], {
    stdio: ['ignore', 'ignore', stderr, 'ipc'],
    serialization: 'advanced',
    env: node.environment,
    cwd: '/',
    // What a terminal tells everybody in front of it is for us to pass on.
    detached: true,
  });
}

function requireDescriptors(program: string): void {
  const lack = findDescriptorLack(DESCRIPTORS);
  if (lack !== undefined) throw new MesoError('OVERLOADED', `cannot run ${program}: ${lack.message}`, { cause: lack });
}

/** Collects the end of what it says on stderr; returns what gives it. */
export function lastWordsOf({ stderr }: Pick<ChildProcess, 'stderr'>, mostChars: number): () => string {
  let text = '';
  stderr?.on('data', (data: Buffer) => {
    text = `${text}${data.toString()}`.slice(-mostChars);
  });
  return () => text.trim();
}

/** Ends a process that was started in a group of its own, and all that it started. */
export function killGroup({ pid }: Pick<ChildProcess, 'pid'>): void {
  if (pid === undefined) return;
  try {
    process.kill(-pid, 'SIGKILL');
  } catch {
    // It has ended.
  }
}
