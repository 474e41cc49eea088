/** A container of the fake Docker daemon: its configuration, its process and a Docker-style log. */
import { randomBytes } from 'node:crypto';
import { EventEmitter, once } from 'node:events';
import type { EngineContainer, EngineContainerConfig } from '../../src/runtime/docker/engine/engine.js';
import { FakeProgram, type StreamName } from './fake-program.js';

export interface FakeImage {
  readonly Entrypoint?: readonly string[];
  readonly Cmd?: readonly string[];
  readonly Env?: readonly string[];
}

export interface FakeLogEntry {
  readonly name: StreamName;
  readonly nanoseconds: bigint;
  readonly data: Buffer;
}

interface ContainerEvents {
  start: [];
  end: [];
  removed: [];
}

const NEVER = '0001-01-01T00:00:00Z';
/** Docker splits log lines at this length. */
const LONGEST_ENTRY_BYTES = 16 << 10;
const NEWLINE = 10;
const BRIDGE_ADDRESS = '172.17.0.2';

export class FakeContainer extends EventEmitter<ContainerEvents> {
  isOomKilled = false;
  readonly id = randomBytes(32).toString('hex');
  readonly log: FakeLogEntry[] = [];
  program: FakeProgram | undefined;
  #startedAt = NEVER;
  #finishedAt = NEVER;
  /** Incomplete lines that have not been added to the log yet. */
  readonly #unfinished: Record<StreamName, Buffer> = { stdout: Buffer.alloc(0), stderr: Buffer.alloc(0) };

  constructor(
    readonly name: string,
    readonly config: EngineContainerConfig,
    private readonly image: FakeImage,
  ) {
    super();
    this.setMaxListeners(0);
  }

  get isRunning(): boolean {
    return this.program !== undefined && this.program.exitCode === undefined;
  }

  get hasTerminal(): boolean {
    return this.config.Tty === true;
  }

  async start(): Promise<void> {
    const { Cmd, Entrypoint } = this.config;
    const { image } = this;
    const program = await this.run([
      ...(Entrypoint ?? image.Entrypoint ?? []),
      ...(Cmd ?? (Entrypoint === undefined ? image.Cmd : undefined) ?? []),
    ]);
    this.program = program;
    this.#startedAt = new Date().toISOString();
    program.on('output', (name, data) => this.#take(name, data));
    program.once('end', () => {
      this.#finishedAt = new Date().toISOString();
      for (const name of ['stdout', 'stderr'] as const) this.#enter(name, this.#unfinished[name]);
      this.emit('end');
    });
    if (this.config.OpenStdin !== true) program.endInput();
    this.emit('start');
  }

  /** Sends a signal and resolves when the container has exited. */
  async kill(signalNumber: number): Promise<void> {
    if (!this.isRunning) return;
    const ended = once(this, 'end');
    this.program?.signal(signalNumber);
    await ended;
  }

  /**
   * Starts a process in the container. Volumes are not mounted, so only the working directory is mapped to its host
   * path.
   */
  run(
    argv: readonly string[],
    {
      env = [],
      hasTerminal = this.hasTerminal,
    }: { readonly env?: readonly string[]; readonly hasTerminal?: boolean } = {},
  ): Promise<FakeProgram> {
    const pairs = [`PATH=${process.env.PATH}`, ...(this.image.Env ?? []), ...(this.config.Env ?? []), ...env];
    return FakeProgram.start({
      argv,
      hasTerminal,
      cwd: this.#onMachine(this.config.WorkingDir ?? '/'),
      env: Object.fromEntries(pairs.map((pair) => [pair.split('=', 1)[0], pair.slice(pair.indexOf('=') + 1)])),
    });
  }

  inspect(): EngineContainer {
    const { HostConfig, Labels = null } = this.config;
    const mode = HostConfig.NetworkMode;
    const network = { IPAddress: mode === 'host' || mode === 'none' ? '' : BRIDGE_ADDRESS };
    return {
      Id: this.id,
      Name: `/${this.name}`,
      State: {
        Status: this.program === undefined ? 'created' : this.isRunning ? 'running' : 'exited',
        Running: this.isRunning,
        Pid: this.isRunning ? (this.program?.pid ?? 0) : 0,
        ExitCode: this.program?.exitCode ?? 0,
        OOMKilled: this.isOomKilled,
        Error: '',
        StartedAt: this.#startedAt,
        FinishedAt: this.#finishedAt,
      },
      Config: { ...this.config, Labels, Tty: this.hasTerminal, OpenStdin: this.config.OpenStdin === true },
      HostConfig: { ...HostConfig, Memory: HostConfig.Memory ?? 0 },
      NetworkSettings: { ...network, Networks: { [mode]: network } },
    };
  }

  #onMachine(directory: string): string {
    const binds = (this.config.HostConfig.Binds ?? []).map((bind) => bind.split(':'));
    const mounts = (this.config.HostConfig.Mounts ?? []).map(({ Source, Target }) => [Source, Target]);
    const found = [...binds, ...mounts].find(([, target]) => target === directory);
    return found?.[0] ?? directory;
  }

  #take(name: StreamName, data: Buffer): void {
    let rest = Buffer.concat([this.#unfinished[name], data]);
    for (;;) {
      const line = rest.subarray(0, LONGEST_ENTRY_BYTES);
      const end = line.indexOf(NEWLINE) + 1 || (line.length === LONGEST_ENTRY_BYTES ? line.length : 0);
      if (end === 0) break;
      this.#enter(name, rest.subarray(0, end));
      rest = rest.subarray(end);
    }
    this.#unfinished[name] = rest;
  }

  #enter(name: StreamName, data: Buffer): void {
    if (data.length === 0) return;
    const entry = { name, data, nanoseconds: BigInt(Date.now()) * 1_000_000n + BigInt(this.log.length % 1_000_000) };
    this.log.push(entry);
  }
}
