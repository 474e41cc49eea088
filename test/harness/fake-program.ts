/**
 * The process of a fake container: an ordinary host process, with or without a terminal. Its process group is killed
 * when it exits.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { closeSync, constants, openSync } from 'node:fs';
import { constants as system } from 'node:os';
import { type IPty, spawn as spawnInTerminal } from 'node-pty';

export type StreamName = 'stdout' | 'stderr';

export interface ProgramOptions {
  readonly argv: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly cwd: string;
  readonly hasTerminal: boolean;
}

interface ProgramEvents {
  output: [name: StreamName, data: Buffer];
  end: [exitCode: number];
}

const running = new Set<FakeProgram>();
process.once('exit', () => {
  for (const program of running) program.signal(system.signals.SIGKILL);
});

export abstract class FakeProgram extends EventEmitter<ProgramEvents> {
  abstract readonly pid: number;
  /** The exit code, or 128 plus the signal number. Undefined while the process runs. */
  exitCode: number | undefined;

  /** Starts the program. Throws if it does not exist. */
  static async start(options: ProgramOptions): Promise<FakeProgram> {
    const program = options.hasTerminal ? new TerminalProgram(options) : await PipedProgram.spawn(options);
    running.add(program);
    return program;
  }

  abstract write(data: Buffer): void;
  abstract endInput(): void;
  abstract resize(rows: number, columns: number): void;

  signal(signalNumber: number): void {
    this.#kill(this.pid, signalNumber);
  }

  protected ended(exitCode: number | null, signalNumber: number): void {
    running.delete(this);
    this.exitCode = signalNumber === 0 ? (exitCode ?? 0) : 128 + signalNumber;
    this.emit('end', this.exitCode);
  }

  protected endFamily(): void {
    this.#kill(-this.pid, system.signals.SIGKILL);
  }

  #kill(pid: number, signalNumber: number): void {
    try {
      process.kill(pid, signalNumber);
    } catch {
      // The process has already exited.
    }
  }
}

class PipedProgram extends FakeProgram {
  readonly #child: ChildProcess;

  static async spawn({ argv: [program = '', ...args], cwd, env }: ProgramOptions): Promise<PipedProgram> {
    const child = spawn(program, args, { cwd, env, detached: true, stdio: 'pipe' });
    await once(child, 'spawn');
    return new PipedProgram(child);
  }

  private constructor(child: ChildProcess) {
    super();
    this.#child = child;
    child.stdin?.on('error', () => undefined);
    child.stdout?.on('data', (data: Buffer) => this.emit('output', 'stdout', data));
    child.stderr?.on('data', (data: Buffer) => this.emit('output', 'stderr', data));
    child.once('exit', () => this.endFamily());
    child.once('close', (code, signal) => this.ended(code, signal === null ? 0 : system.signals[signal]));
  }

  get pid(): number {
    return this.#child.pid as number;
  }

  write(data: Buffer): void {
    this.#child.stdin?.write(data);
  }

  endInput(): void {
    this.#child.stdin?.end();
  }

  resize(): void {}
}

class TerminalProgram extends FakeProgram {
  readonly #pty: IPty;
  /**
   * The program's end of the pty. It stays open, because otherwise Node would treat the first pause in output as end of
   * file.
   */
  readonly #otherSide: number;

  constructor({ argv: [program = '', ...args], cwd, env }: ProgramOptions) {
    super();
    this.#pty = spawnInTerminal(program, args, { cwd, env, encoding: null });
    this.#otherSide = openSync(Reflect.get(this.#pty, 'ptsName') as string, constants.O_RDWR | constants.O_NOCTTY);
    // Without an encoding, node-pty emits buffers.
    this.#pty.onData((data: unknown) => this.emit('output', 'stdout', data as Buffer));
    this.#pty.onExit(({ exitCode, signal = 0 }) => {
      closeSync(this.#otherSide);
      this.endFamily();
      this.ended(exitCode, signal);
    });
  }

  get pid(): number {
    return this.#pty.pid;
  }

  write(data: Buffer): void {
    this.#pty.write(data.toString());
  }

  endInput(): void {}

  resize(rows: number, columns: number): void {
    this.#pty.resize(columns, rows);
  }
}
