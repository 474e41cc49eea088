/**
 * A scheduler in a process of its own, led by two files of JSON lines: it does what `orders` says, and writes what it learns into `diary`. Whichever
 * starts in its place reads both from the beginning.
 */
import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { cleanEnvironment } from '../harness/cluster.mjs';
import { type Exit, StartedProcess, until } from '../harness/process.mjs';
import { buildGo } from '../interop/go-programs.mjs';

export type Order =
  /** `text`: for a shell, in which MESOS_TASK_ID is set. */
  | { readonly kind: 'launch'; readonly id: string; readonly text: string }
  /** One such task for each offer from now on; empty: no more. */
  | { readonly kind: 'fill'; readonly text: string }
  /** To the executor of that task. */
  | { readonly kind: 'message'; readonly id: string; readonly text: string }
  | { readonly kind: 'kill' | 'reconcile'; readonly id: string }
  | { readonly kind: 'stop' };

export interface Entry {
  readonly kind:
    | 'registered'
    | 'reregistered'
    | 'disconnected'
    | 'launch'
    | 'status'
    | 'message'
    | 'agent-lost'
    | 'executor-lost'
    | 'error'
    | 'ended';
  /** Of the framework, the task or the executor. */
  readonly id?: string;
  readonly agent?: string;
  /** Of a task; of the driver when it has ended. */
  readonly state?: string;
  readonly reason?: string;
  /** Of a registration: the master's UPID. */
  readonly text?: string;
}

export interface FrameworkOptions {
  readonly name: string;
  /** Gets a directory of that name. */
  readonly scratchDir: string;
  /** The scheduler; it is given `--name` and `--dir` as well. */
  readonly program: readonly [command: string, ...args: string[]];
  /** More for the message of a wait that fails. */
  readonly explain: () => string;
}

/** Flags of an agent whose executors are to come back after a restart, however busy the machine is. */
export const PATIENT_AGENT = ['--executor-reregistration-timeout', '15secs'];

const LAST_ENTRIES = 20;

/** The scheduler on mesos-go's old driver; go/main.go has its flags. */
export function goScheduler(...args: string[]): FrameworkOptions['program'] {
  return [buildGo('old-driver', fileURLToPath(new URL('go', import.meta.url))), ...args];
}

export class Framework {
  readonly name: string;
  readonly #options: FrameworkOptions;
  readonly #directory: string;
  #process: StartedProcess;

  constructor(options: FrameworkOptions) {
    this.name = options.name;
    this.#options = options;
    this.#directory = join(options.scratchDir, options.name);
    mkdirSync(this.#directory);
    for (const file of ['orders', 'diary']) writeFileSync(join(this.#directory, file), '');
    this.#process = this.#start();
  }

  get running(): boolean {
    return this.#process.running;
  }

  kill(): Promise<Exit> {
    return this.#process.end('SIGKILL');
  }

  /** After it has ended. */
  restart(): void {
    this.#process = this.#start();
  }

  order(order: Order): void {
    appendFileSync(join(this.#directory, 'orders'), `${JSON.stringify(order)}\n`);
  }

  /** Those that have all of `like`. */
  entries(like: Partial<Entry> = {}): readonly Entry[] {
    const wanted = Object.entries(like) as [keyof Entry, string][];
    return readFileSync(join(this.#directory, 'diary'), 'utf8')
      .split('\n')
      .slice(0, -1)
      .map((line) => JSON.parse(line) as Entry)
      .filter((entry) => wanted.every(([key, value]) => entry[key] === value));
  }

  /** Waits for the `nth` entry that has all of `like`. */
  learns(like: Partial<Entry>, nth = 1): Promise<Entry> {
    return this.until(`learns ${JSON.stringify(like)} (${nth})`, () => this.entries(like)[nth - 1]);
  }

  /** Tears the framework down; resolves when its scheduler has ended. */
  async stop(): Promise<Exit> {
    this.order({ kind: 'stop' });
    await this.until('ends', () => !this.running);
    return this.#process.exited;
  }

  until<T>(what: string, probe: () => T | undefined | false | Promise<T | undefined | false>): Promise<T> {
    const explain = () => `${this.describe()}\n${this.#options.explain()}`;
    return until(`${this.name} ${what}`, probe, { pollMs: 50, explain });
  }

  log(): string {
    return this.#process.log();
  }

  describe(): string {
    const last = this.entries().slice(-LAST_ENTRIES);
    return [`--- ${this.name}`, ...last.map((entry) => JSON.stringify(entry)), this.log()].join('\n');
  }

  #start(): StartedProcess {
    const [command, ...args] = this.#options.program;
    return new StartedProcess({
      name: this.name,
      logPath: join(this.#directory, 'log'),
      command,
      args: [...args, `--name=${this.name}`, `--dir=${this.#directory}`],
      env: cleanEnvironment(),
    });
  }
}
