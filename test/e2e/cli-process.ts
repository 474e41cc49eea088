/** Runs the built command line and captures stdout and stderr separately. */
import { type ChildProcess, spawn } from 'node:child_process';
import { join } from 'node:path';
import { cleanEnvironment } from '../harness/cluster.mjs';
import { mesoctlPath, projectRoot, until } from '../harness/process.mjs';

export interface CliResult {
  /** The exit status as a shell reports it: 128 plus the signal number if a signal killed the process. */
  readonly status: number;
  readonly stdout: string;
  readonly stderr: string;
}

const SIGNAL_NUMBERS: Readonly<Record<string, number>> = { SIGINT: 2, SIGKILL: 9, SIGTERM: 15 };

type Environment = Readonly<Record<string, string>>;

export function commandEnvironment(env: Environment): NodeJS.ProcessEnv {
  const { NO_COLOR: _noColor, FORCE_COLOR: _forceColor, ...inherited } = cleanEnvironment();
  return { ...inherited, ...env };
}

/** A command reports its progress after ten seconds of waiting. Whether it has to wait that long depends on the machine's load. */
function withoutProgress(result: CliResult): CliResult {
  return { ...result, stderr: result.stderr.replaceAll(/^.+, \d{2,}s\n/gm, '') };
}

/** One command in a process of its own. */
export class CliRun {
  readonly child: ChildProcess;
  readonly done: Promise<CliResult>;
  readonly #stdout: Buffer[] = [];
  readonly #stderr: Buffer[] = [];

  /** `uid` is the user and group to run as. `input` is written to stdin, which is otherwise /dev/null. */
  constructor(
    args: readonly string[],
    env: Readonly<Record<string, string>> = {},
    uid?: number,
    input?: string | Buffer,
  ) {
    this.child = spawn(process.execPath, [mesoctlPath, ...args], {
      env: commandEnvironment(env),
      stdio: [input === undefined ? 'ignore' : 'pipe', 'pipe', 'pipe'],
      ...(uid === undefined ? {} : { uid, gid: uid }),
    });
    this.child.stdin?.end(input);
    this.child.stdout?.on('data', (chunk: Buffer) => this.#stdout.push(chunk));
    this.child.stderr?.on('data', (chunk: Buffer) => this.#stderr.push(chunk));
    this.done = new Promise((resolve) => {
      this.child.once('close', (code, signal) => {
        const { stdout, stderr } = this;
        const status = code ?? 128 + (SIGNAL_NUMBERS[signal ?? ''] ?? 0);
        resolve(withoutProgress({ status, stdout, stderr }));
      });
    });
  }

  get stdout(): string {
    return Buffer.concat(this.#stdout).toString('utf8');
  }

  get stderr(): string {
    return Buffer.concat(this.#stderr).toString('utf8');
  }

  /** Resolves once the given stream contains `text`. */
  async shows(stream: 'stdout' | 'stderr', text: string): Promise<void> {
    await until(`${stream} shows "${text}"`, () => this[stream].includes(text), {
      explain: () => `--- stdout\n${this.stdout}\n--- stderr\n${this.stderr}`,
    });
  }
}

/** Runs one command in a process of its own. */
export function mesoctl(args: readonly string[], env?: Environment): Promise<CliResult> {
  return new CliRun(args, env).done;
}

export interface CommandHostOptions {
  /** The installation whose commands run. Default: this checkout. */
  readonly root?: string;
  /** The program and arguments that start Node. */
  readonly node?: readonly string[];
  readonly cwd?: string;
  /** Environment variables for every command. */
  readonly env?: Environment;
}

/**
 * Runs commands of the built command line in one long-lived process (command-host.mjs). Starting Node and loading the program
 * costs about ten times as much CPU as a typical command, so tables of cases should use this class.
 *
 * Commands may run concurrently. They share loaded modules, and their stdin is empty. Use `CliRun` for daemons and for tests of
 * signals, pipes, stdin, live output or modules that fail to load.
 *
 * The process starts with the first command; call `stop` in `afterAll`.
 */
export class CommandHost {
  readonly #options: CommandHostOptions;
  readonly #pending = new Map<number, (result: CliResult | Error) => void>();
  #host: { readonly child: ChildProcess; readonly closed: Promise<void> } | undefined;
  #nextId = 0;

  constructor(options: CommandHostOptions = {}) {
    this.#options = options;
  }

  readonly run = (args: readonly string[], env: Environment = {}): Promise<CliResult> => {
    this.#host ??= this.#start();
    const id = this.#nextId++;
    this.#host.child.send({ id, args, env: commandEnvironment({ ...this.#options.env, ...env }) });
    return new Promise((resolve, reject) => {
      this.#pending.set(id, (result) => {
        this.#pending.delete(id);
        if (result instanceof Error) reject(result);
        else resolve(withoutProgress(result));
      });
    });
  };

  readonly stop = async (): Promise<void> => {
    this.#pending.clear();
    this.#host?.child.kill('SIGKILL');
    await this.#host?.closed;
  };

  #start() {
    const { root = projectRoot, node = [process.execPath], cwd, env = {} } = this.#options;
    const [command = '', ...args] = [...node, join(projectRoot, 'test/e2e/command-host.mjs'), root];
    const child = spawn(command, args, { cwd, env: commandEnvironment(env), stdio: ['ignore', 'pipe', 'pipe', 'ipc'] });
    let output = '';
    const record = (text: unknown) => {
      output += String(text);
    };
    child.stdout?.on('data', record);
    child.stderr?.on('data', record);
    child.on('error', record);
    child.on('message', (message) => {
      const { id, ...result } = message as { id: number } & CliResult;
      // Output that bypasses the streams of a command, such as a warning of Node, must not escape the assertions.
      this.#pending.get(id)?.({ ...result, stderr: result.stderr + output });
      output = '';
    });
    const closed = new Promise<void>((resolve) => {
      child.once('close', (code, signal) => {
        this.#host = undefined;
        const error = new Error(`The command host exited with ${code ?? signal}:\n${output}`);
        for (const settle of this.#pending.values()) settle(error);
        resolve();
      });
    });
    return { child, closed };
  }
}
