/**
 * Runs a program to completion, without a shell and with limits on time and output. See `start-process.ts` for
 * long-running programs. A fork of this process costs milliseconds, so launches use this only for external programs
 * such as network plugins.
 */
import type { ChildProcess } from 'node:child_process';
import { execa } from 'execa';
import { MesoError } from '../../base/error.js';
import { checkFreeDescriptors } from '../../base/system/descriptors.js';
import { SEARCH_PATH } from './search-path.js';
import { killGroup } from './start-process.js';

export interface CommandOptions {
  /** Timeout after which the command and its child processes are killed. */
  readonly timeoutMs: number;
  /** Aborting kills the process group and throws the abort reason. */
  readonly signal?: AbortSignal | undefined;
  /**
   * The command's complete environment. Defaults to only PATH and the C locale, because the daemon's environment may
   * contain its join token.
   */
  readonly environment?: NodeJS.ProcessEnv | undefined;
  readonly input?: string | undefined;
  /** The command is killed if its output exceeds this size. Defaults to 1 MiB. */
  readonly maxOutputBytes?: number | undefined;
}

export interface CommandResult {
  /** Undefined if the command was killed by a signal. */
  readonly exitStatus?: number | undefined;
  readonly signal?: string | undefined;
  readonly stdout: string;
  readonly stderr: string;
}

const DEFAULT_MAX_OUTPUT_BYTES = 1 << 20;
/** Free file descriptors needed to spawn a command: three pipe pairs plus a margin. */
const DESCRIPTORS = 12;
/** How long to read output after exit, because a background child may keep the pipes open. */
const LINGER_MS = 1000;

/**
 * Runs a program to completion and returns its result, whatever the exit status. Throws MesoError NOT_FOUND if the
 * program does not exist, OVERLOADED if no more processes can be started, and TIMEOUT or PROTOCOL if it had to be
 * killed.
 */
export async function runCommand(
  program: string,
  args: readonly string[],
  options: CommandOptions,
): Promise<CommandResult> {
  const { signal } = options;
  signal?.throwIfAborted();
  const descriptorError = checkFreeDescriptors(DESCRIPTORS);
  if (descriptorError !== undefined) throw notStarted(program, descriptorError.message, descriptorError);
  const what = [program, ...args].join(' ');
  const child = execa(program, args, {
    reject: false,
    stripFinalNewline: false,
    // A separate process group lets the timeout kill all children.
    detached: true,
    cleanup: false,
    maxBuffer: options.maxOutputBytes ?? DEFAULT_MAX_OUTPUT_BYTES,
    encoding: 'utf8',
    ...(options.input === undefined ? { stdin: 'ignore' as const } : { input: options.input }),
    env: options.environment ?? { PATH: [process.env.PATH, SEARCH_PATH].filter(Boolean).join(':'), LC_ALL: 'C' },
    extendEnv: false,
  });
  const end = () => {
    killGroup(child);
    closePipes(child);
  };
  let hasTimedOut = false;
  const deadline = setTimeout(() => {
    hasTimedOut = true;
    end();
  }, options.timeoutMs);
  signal?.addEventListener('abort', end, { once: true });
  let linger: NodeJS.Timeout | undefined;
  child.nodeChildProcess.once('exit', () => {
    linger = setTimeout(() => closePipes(child), LINGER_MS);
  });
  const result = await child;
  clearTimeout(deadline);
  clearTimeout(linger);
  signal?.removeEventListener('abort', end);
  signal?.throwIfAborted();
  if (hasTimedOut) throw new MesoError('TIMEOUT', `${what} timed out after ${options.timeoutMs} ms`);
  if (result.isMaxBuffer) {
    killGroup(child);
    throw new MesoError('PROTOCOL', `${what} exceeded the output size limit`);
  }
  if (result.exitCode === undefined && result.signal === undefined)
    throw notStarted(program, result.originalMessage ?? 'unknown', result.cause);
  return { exitStatus: result.exitCode, signal: result.signal, stdout: result.stdout, stderr: result.stderr };
}

function closePipes({ stdout, stderr }: Pick<ChildProcess, 'stdout' | 'stderr'>): void {
  stdout?.destroy();
  stderr?.destroy();
}

function notStarted(program: string, reason: string, cause: unknown): MesoError {
  const { code = '' } = (cause ?? {}) as NodeJS.ErrnoException;
  const isMissing = ['ENOENT', 'EACCES', 'ENOTDIR', 'ENOEXEC'].includes(code);
  return new MesoError(isMissing ? 'NOT_FOUND' : 'OVERLOADED', `cannot run ${program}: ${reason}`, { cause });
}
