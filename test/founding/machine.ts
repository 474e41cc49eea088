/**
 * Simulates one host: a master with its own loopback address, the default ports, a disk that can be wiped and a fixed
 * command line. No other program listens on these addresses, so traffic for a dead master cannot reach an unrelated
 * process.
 */
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { cleanEnvironment } from '../harness/cluster.mjs';
import { mesoctlPath, StartedProcess } from '../harness/process.mjs';

/** Delay before a master that exited is restarted, as a service manager would do. */
const RESTART_MS = 1_000;
/** Number of log lines per master in a failure message. */
const LOG_TAIL_LINES = 20;

/** A line of the log of a master. */
export interface LogLine {
  readonly level: number;
  readonly msg: string;
  readonly clusterId?: string | undefined;
  readonly memberId?: string | undefined;
  /** Suggested action for the operator. */
  readonly advice?: string | undefined;
}

export class Machine {
  readonly name: string;
  readonly address: string;
  readonly url: string;
  readonly raftAddress: string;
  readonly workDir: string;
  readonly #ip: string;
  readonly #scratchDir: string;
  #flags: readonly string[] = [];
  #process: StartedProcess | undefined;
  #starts = 0;
  #isOn = false;
  #unexpectedExits = 0;

  constructor(name: string, ip: string, scratchDir: string) {
    this.name = name;
    this.address = `${ip}:5050`;
    this.url = `http://${this.address}`;
    this.raftAddress = `${ip}:5060`;
    this.workDir = join(scratchDir, name);
    this.#ip = ip;
    this.#scratchDir = scratchDir;
  }

  get isOn(): boolean {
    return this.#isOn;
  }

  /** Number of master processes started on this host, including the current one. */
  get starts(): number {
    return this.#starts;
  }

  /** Number of times that the master exited without being killed. */
  get unexpectedExits(): number {
    return this.#unexpectedExits;
  }

  /** Starts the master, by default with the flags of the previous start. */
  start(flags: readonly string[] = this.#flags): void {
    this.#flags = flags;
    this.#isOn = true;
    this.#run();
  }

  /** Kills the master with SIGKILL and does not restart it, like a power failure. */
  async kill(): Promise<void> {
    this.#isOn = false;
    await this.#process?.end('SIGKILL');
  }

  async loseDisk(): Promise<void> {
    await this.kill();
    rmSync(this.workDir, { recursive: true, force: true });
  }

  /** Returns the log of the current master process. */
  log(): readonly LogLine[] {
    return this.#lines(this.#starts)
      .filter((line) => line.startsWith('{') && line.endsWith('}'))
      .map((line) => JSON.parse(line) as LogLine);
  }

  /** Returns the id of the cluster that process number `start` led, if any. A process belongs to only one cluster. */
  ledCluster(start: number): string | undefined {
    const line = this.#lines(start).find(
      (one) => one.includes('"msg":"this master is the leader"') && one.endsWith('}'),
    );
    return line === undefined ? undefined : (JSON.parse(line) as LogLine).clusterId;
  }

  /** Returns the tail of the current log, for failure messages. */
  logTail(): string {
    return this.#starts === 0 ? 'never started' : this.#lines(this.#starts).slice(-LOG_TAIL_LINES).join('\n');
  }

  /** Returns the log lines of process number `start`, without the frequent ones about writes. */
  #lines(start: number): readonly string[] {
    const text = readFileSync(this.#logPath(start), 'utf8');
    return text.split('\n').filter((line) => line !== '' && !line.includes('"msg":"weights changed"'));
  }

  #run(): void {
    this.#starts += 1;
    // An advertised address selects the quiet period of a master that expects peers, as on a real host.
    const place = ['--name', this.name, '--ip', this.#ip, '--raft-advertise-ip', this.#ip, '--work-dir', this.workDir];
    const started = new StartedProcess({
      name: this.name,
      logPath: this.#logPath(this.#starts),
      command: process.execPath,
      args: [mesoctlPath, 'master', 'start', ...place, ...this.#flags],
      env: cleanEnvironment(),
    });
    this.#process = started;
    void started.exited.then(() => {
      if (!this.#isOn || this.#process !== started) return;
      this.#unexpectedExits += 1;
      setTimeout(() => {
        if (this.#isOn && this.#process === started) this.#run();
      }, RESTART_MS);
    });
  }

  #logPath(start: number): string {
    return join(this.#scratchDir, `${this.name}.${start}.log`);
  }
}
