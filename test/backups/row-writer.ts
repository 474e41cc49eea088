/** A PostgreSQL client that records which rows the database has acknowledged. */
import { setTimeout as sleep } from 'node:timers/promises';
import { execa } from 'execa';
import { until } from '../harness/process.mjs';
import { BIN, WAIT } from './postgres.js';

export const PASSWORD = 'visitor';
const WRITE_INTERVAL_MS = 400;

/** Inserts numbered rows on whichever host runs the database. As a migration would, it creates a missing table. */
export class RowWriter {
  /** The acknowledged rows, except those that `forget` has removed. */
  #rows: number[] = [];
  #isRunning = true;
  readonly #url: string;
  readonly #loop: Promise<void>;

  constructor(hosts: readonly string[], port: number) {
    const addresses = hosts.map((host) => `${host}:${port}`).join(',');
    this.#url = `postgresql://postgres:${PASSWORD}@${addresses}/postgres?connect_timeout=5`;
    this.#loop = this.#write();
  }

  get acknowledged(): number[] {
    return [...this.#rows];
  }

  /** Waits until two more rows have been acknowledged. */
  async progress(): Promise<void> {
    const target = this.#rows.length + 2;
    await until('the database acknowledges rows', () => this.#rows.length >= target, WAIT);
  }

  /** Returns the acknowledged rows that the database lacks, once it accepts writes. */
  async missing(): Promise<number[]> {
    await this.progress();
    const expected = this.acknowledged;
    const output = await until('the database answers', () => this.#query('select id from orders'), WAIT);
    const found = new Set(output.split('\n').map(Number));
    return expected.filter((id) => !found.has(id));
  }

  /** Stops expecting rows whose loss is accepted. */
  forget(rows: readonly number[]): void {
    this.#rows = this.#rows.filter((id) => !rows.includes(id));
  }

  async stop(): Promise<void> {
    this.#isRunning = false;
    await this.#loop;
  }

  async #write(): Promise<void> {
    for (let id = 1; this.#isRunning; id++) {
      const result = await this.#query(`create table if not exists orders (id int); insert into orders values (${id})`);
      if (result !== undefined) this.#rows.push(id);
      await sleep(WRITE_INTERVAL_MS);
    }
  }

  async #query(sql: string): Promise<string | undefined> {
    const { failed, stdout } = await execa(`${BIN}/psql`, [this.#url, '-Atc', sql], { reject: false, timeout: 20_000 });
    return failed ? undefined : stdout;
  }
}
