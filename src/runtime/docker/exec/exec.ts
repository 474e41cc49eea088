/**
 * One exec process in a Docker container. Docker starts it and records its exit code, but does not announce the exit,
 * signal it, or kill it when its client disconnects. This class does all three.
 *
 * Invariant: after a successful start, `ended` resolves once, when the process has exited or Docker no longer knows it.
 */
import { type FileHandle, mkdir } from 'node:fs/promises';
import { setTimeout as delay } from 'node:timers/promises';
import { nextBackoffMs } from '../../../base/backoff.js';
import type { Clock } from '../../../base/clock.js';
import { MesoError } from '../../../base/error.js';
import { SIGKILL } from '../../../base/signals.js';
import { deferred } from '../../../base/system/deferred.js';
import type { ContainerSpec, ContainerTermination } from '../../containerizer.js';
import { SANDBOX_MODE } from '../../sandbox/create.js';
import type { ContainerStreams } from '../../streams/container-streams.js';
import type { ContainerIdAndInitPid } from '../container-init.js';
import type { DockerEngine } from '../engine/engine.js';
import { exitCodeToWaitStatus } from '../exit-status.js';
import { LogFile, type LogFileOptions, openSandboxDirectory } from '../output/log-file.js';
import { ProgramStdioConnection } from '../streams/program-connection.js';
import { TerminalResizer } from '../streams/terminal-resizer.js';
import { execMarkerEnvEntry, signalMarkedProcesses } from './marked-processes.js';
import { signalViaExec } from './signal-via-exec.js';

export type ExecEngine = Pick<DockerEngine, 'createExec' | 'findExec' | 'resizeExec' | 'startExec'>;

export interface ExecOptions extends Omit<LogFileOptions, 'owner'> {
  readonly engine: ExecEngine;
  readonly clock: Clock;
}

/** Initial interval for polling the exit status. */
const FIRST_POLL_MS = 10;
const MAX_POLL_MS = 2_000;
const FIRST_KILL_MS = 20;
const MAX_KILL_MS = 1_000;

export class DockerExec {
  readonly ended: Promise<ContainerTermination>;
  readonly #end = deferred<ContainerTermination>();
  readonly #connection = deferred<ProgramStdioConnection>();
  readonly #window: TerminalResizer;
  readonly #mark: string;
  #id = '';
  #isKilled = false;
  #startedAtMs = 0;

  constructor(
    private readonly spec: ContainerSpec & { readonly joins: string },
    private readonly container: ContainerIdAndInitPid,
    private readonly options: ExecOptions,
  ) {
    this.ended = this.#end.promise;
    this.#mark = execMarkerEnvEntry(spec.joins, spec.containerId);
    this.#window = new TerminalResizer((rows, columns) => options.engine.resizeExec(this.#id, rows, columns));
    this.#connection.promise.catch(() => undefined);
  }

  get #hasTerminal(): boolean {
    return this.spec.streams?.terminal !== undefined;
  }

  /** Calls `starting` and then starts the process. If Docker or `starting` throws, the process never runs. */
  async run(starting: () => Promise<void>): Promise<void> {
    const { argv, environment, execUser, program, streams, user, workingDir } = this.spec;
    const { clock, engine } = this.options;
    try {
      this.#id = await engine.createExec(this.container.id, {
        Cmd: program === undefined ? argv : [program, ...argv.slice(1)],
        Env: [...Object.entries(environment).map(([name, value]) => `${name}=${value}`), this.#mark],
        User: execUser ?? user,
        WorkingDir: workingDir,
        Tty: this.#hasTerminal,
      });
      await starting();
      if (this.#isKilled)
        throw new MesoError('LAUNCH_FAILED', 'the exec session was killed before its command started');
      const stream = await engine.startExec(this.#id, this.#hasTerminal);
      this.#startedAtMs = clock.now().unixMs;
      const connection = new ProgramStdioConnection(stream, this.#hasTerminal);
      this.#connection.resolve(connection);
      if (streams?.terminal !== undefined) this.#window.resize(streams.terminal);
      void this.#watch(connection);
    } catch (error) {
      this.#connection.reject(error as Error);
      throw error;
    }
    if (this.#isKilled) await this.kill();
  }

  /** Returns the streams, which are usable from the `starting` callback on. Closing them kills the process. */
  attach(): ContainerStreams {
    const connection = this.#connection.promise;
    const close = () => {
      connection.then((opened) => opened.close()).catch(() => undefined);
      void this.kill();
    };
    return {
      async *read() {
        const opened = await connection.catch(() => undefined);
        if (opened !== undefined) yield* opened.read();
      },
      write: async (data) => (await connection.catch(() => undefined))?.write(data),
      endInput: async () => (await connection.catch(() => undefined))?.endInput(),
      resize: (size) => void connection.then(() => this.#window.resize(size)).catch(() => undefined),
      leave: close,
      close,
    };
  }

  /** Signals the process and its descendants. */
  async signal(signalNumber: number): Promise<void> {
    if (signalNumber === SIGKILL) await this.kill();
    else await this.#signal(signalNumber);
  }

  /**
   * Sends SIGKILL until the process exits or the retries run out. Retries are needed because a starting process may not
   * exist yet.
   */
  async kill(): Promise<void> {
    this.#isKilled = true;
    if (this.#startedAtMs === 0) return;
    for (let delayMs = FIRST_KILL_MS; delayMs < MAX_KILL_MS; delayMs = nextBackoffMs(delayMs, MAX_KILL_MS)) {
      await this.#signal(SIGKILL);
      const hasEnded = await Promise.race([this.ended.then(() => true), delay(delayMs, false)]);
      if (hasEnded) return;
    }
  }

  async #signal(signalNumber: number): Promise<void> {
    if (process.geteuid?.() === 0) await signalMarkedProcesses([this.container], [this.#mark], signalNumber);
    else await signalViaExec(this.options.engine, this.container.id, this.#id, signalNumber);
  }

  async #watch(connection: ProgramStdioConnection): Promise<void> {
    if (this.spec.streams === undefined) await this.#saveOutput(connection);
    else await connection.ended;
    const exitCode = await this.#findExitCode();
    // Docker restarted, and the process may have survived.
    if (exitCode === undefined)
      await signalMarkedProcesses([this.container], [this.#mark], SIGKILL).catch(() => undefined);
    this.#end.resolve({
      containerId: this.spec.containerId,
      waitStatus: exitCode === undefined ? undefined : exitCodeToWaitStatus(exitCode),
      startedAtMs: this.#startedAtMs,
      finishedAtMs: this.options.clock.now().unixMs,
    });
  }

  /**
   * Writes the output of an unattached exec to its sandbox. On a full disk, output is dropped and the process
   * continues.
   */
  async #saveOutput(connection: ProgramStdioConnection): Promise<void> {
    connection.endInput();
    const sandbox = await this.#openSandbox().catch(() => undefined);
    const files = sandbox && {
      stdout: new LogFile(sandbox, 'stdout', this.options),
      stderr: new LogFile(sandbox, 'stderr', this.options),
    };
    for await (const { data, name } of connection.read()) await files?.[name].append(data);
    await Promise.allSettled([files?.stdout.close(), files?.stderr.close()]);
    await sandbox?.close();
  }

  async #openSandbox(): Promise<FileHandle> {
    const { sandboxDir } = this.spec;
    await mkdir(sandboxDir, { recursive: true, mode: SANDBOX_MODE });
    return openSandboxDirectory(sandboxDir);
  }

  /** Polls for the exit code after the output has closed. Returns undefined if Docker does not know it. */
  async #findExitCode(): Promise<number | undefined> {
    for (let delayMs = FIRST_POLL_MS; ; delayMs = nextBackoffMs(delayMs, MAX_POLL_MS)) {
      const found = await this.options.engine.findExec(this.#id).catch(() => 'unknown' as const);
      if (found === undefined) return undefined;
      if (found !== 'unknown' && !found.Running) return found.ExitCode ?? undefined;
      await delay(delayMs, undefined, { ref: false });
    }
  }
}
