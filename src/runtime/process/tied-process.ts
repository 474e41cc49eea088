/**
 * Starts subprocesses that are killed when this process exits. This requires the supervisor binary, so client commands
 * must not import this module.
 */
import { type ChildProcess, type SpawnOptions, spawn } from 'node:child_process';
import { getPriority } from 'node:os';
import { buildNodeArgsAndEnv } from '../../base/system/node-command.js';
import { getSupervisorPath } from '../supervisor-path.js';
import { requireDescriptors, startProcess } from './start-process.js';

/**
 * Like `startProcess`, but the program never outlives this process and gets no terminal signals. Its path must be
 * absolute.
 */
export function startProcessTiedToParent(
  program: string,
  args: readonly string[],
  options: Pick<SpawnOptions, 'cwd' | 'stdio'> & { readonly environment: Readonly<NodeJS.ProcessEnv> },
): ChildProcess {
  const tied = ['--tied', String(process.pid), String(getPriority()), program, ...args];
  return startProcess(getSupervisorPath(), tied, { ...options, detached: true });
}

/**
 * Like `startWorkerProcess`, but the worker never outlives this process. `niceness` is added to that of this process.
 * `stderr` is inherited or a file descriptor.
 */
export function startWorkerTiedToParent(
  moduleUrl: string,
  name: string,
  {
    environment,
    flags,
    niceness,
    args = [],
    stderr = 'inherit',
    stdinAndStdout = 'ignore',
  }: {
    readonly environment: Readonly<Record<string, string>>;
    readonly flags: readonly string[];
    readonly niceness: number;
    readonly args?: readonly string[];
    readonly stderr?: number | 'inherit';
    readonly stdinAndStdout?: 'ignore' | 'pipe';
  },
): ChildProcess {
  requireDescriptors(name);
  const node = buildNodeArgsAndEnv(new URL(`./${name}.js`, moduleUrl), flags, environment);
  const program = [process.execPath, ...node.args, ...args];
  return spawn(getSupervisorPath(), ['--tied', String(process.pid), String(getPriority() + niceness), ...program], {
    stdio: [stdinAndStdout, stdinAndStdout, stderr, 'ipc'],
    serialization: 'advanced',
    env: node.environment,
    cwd: '/',
    // Shield the worker from terminal signals, which this process handles.
    detached: true,
  });
}
