/** Controls spark-driver.py through files, because spark-submit does not pass on its stdin. */
import { chmodSync, existsSync, mkdtempSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { projectRoot, StartedProcess, until } from '../harness/process.mjs';
import type { EngineCluster } from './engine-cluster.js';
import { type Spark, type SparkSettings, submitCommand } from './install-spark.js';

const DEADLINE_MS = 240_000;

export class SparkDriver {
  readonly process: StartedProcess;
  readonly #directory: string;
  #requests = 0;

  constructor(cluster: EngineCluster, spark: Spark, settings: SparkSettings) {
    const cwd = mkdtempSync(join(cluster.sharedDir, 'spark-'));
    chmodSync(cwd, 0o777);
    const script = join(projectRoot, 'test/engines/spark-driver.py');
    const [command, ...args] = submitCommand(spark, script, { 'spark.local.dir': cwd, ...settings });
    const env = { ...cluster.envOf(), SPARK_LOCAL_IP: cluster.clientIp, LANG: 'C.UTF-8' };
    this.process = new StartedProcess({ name: 'spark', logPath: join(cwd, 'log'), command, args, cwd, env });
    this.#directory = cwd;
  }

  get log(): string {
    return readFileSync(this.process.logPath, 'utf8');
  }

  /** Starts to evaluate a Python expression. */
  send(expression: string): void {
    writeFileSync(this.#path('next'), expression);
    renameSync(this.#path('next'), this.#path(`${++this.#requests}.in`));
  }

  /** Resolves with the value of the last expression, or rejects with its exception. */
  async result<T>(): Promise<T> {
    return (await this.#until('the driver replies', () => this.#reply())).result as T;
  }

  evaluate<T>(expression: string): Promise<T> {
    this.send(expression);
    return this.result();
  }

  /** Waits until tasks of `count` different executors have reached the gate, and returns their places. */
  untilHeld(gate: string, count: number): Promise<{ ip: string; image: string }[]> {
    return this.#until(`${count} executors reach the gate ${gate}`, () => {
      this.#reply();
      const names = readdirSync(this.#directory).filter((name) => name.startsWith(`${gate},`));
      return names.length >= count && names.map((name) => name.split(',')).map(([, , ip, image]) => ({ ip, image }));
    });
  }

  /** Starts another session in the same JVM, without an image, and resolves with its job. */
  async restart(settings: Readonly<Record<string, string>>): Promise<string> {
    await this.evaluate(`restart(${JSON.stringify(settings)})`);
    return this.evaluate('sc.applicationId');
  }

  open(gate: string): void {
    writeFileSync(this.#path(gate), '');
  }

  /** Returns the reply to the last expression, if it has arrived. Throws if the expression or the driver has failed. */
  #reply(): { result: unknown } | undefined {
    if (!this.process.running) throw new Error(`the driver has exited:\n${this.log}`);
    const path = this.#path(`${this.#requests}.out`);
    const reply = existsSync(path) ? JSON.parse(readFileSync(path, 'utf8')) : undefined;
    if (reply?.error !== undefined) throw new Error(reply.error);
    return reply;
  }

  #until<T>(what: string, probe: () => T | undefined | false): Promise<T> {
    return until(what, probe, { deadlineMs: DEADLINE_MS, pollMs: 200, explain: () => this.process.log() });
  }

  #path(name: string): string {
    return join(this.#directory, name);
  }
}
