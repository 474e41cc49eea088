/**
 * One writer for each master, which asks that master alone and follows no redirect: what is acknowledged was acknowledged by it. Every
 * write has a key of its own, so that a lost one cannot be covered by the next.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { callMaster, updateWeight } from '../failover/api.js';
import { until } from '../harness/process.mjs';
import type { Machine } from './machine.js';

const PAUSE_MS = 150;

export interface Write {
  readonly role: string;
  readonly weight: number;
  readonly by: Machine;
  /** Which of the masters that were started there. */
  readonly start: number;
}

export class Writers {
  readonly #acknowledged: Write[] = [];
  readonly #refused = new Map<Machine, number>();
  readonly #running: Promise<void>[] = [];
  #count = 0;
  #underWay = 0;
  #isResting = false;
  #isOver = false;

  begin(machine: Machine): void {
    this.#running.push(this.#write(machine));
  }

  async end(): Promise<void> {
    this.#isOver = true;
    await Promise.all(this.#running);
  }

  /** What was begun is answered, and nothing is written until `goOn`. */
  async rest(): Promise<void> {
    this.#isResting = true;
    await until('every write is answered', () => this.#underWay === 0);
  }

  goOn(): void {
    this.#isResting = false;
  }

  /** The weight of the last write that was sent. Weights increase with each write. */
  get lastWeight(): number {
    return this.#count;
  }

  get acknowledged(): readonly Write[] {
    return this.#acknowledged;
  }

  /** How often this master answered that it takes no write. */
  refusedBy(machine: Machine): number {
    return this.#refused.get(machine) ?? 0;
  }

  async #write(machine: Machine): Promise<void> {
    for (; !this.#isOver; await pause(PAUSE_MS)) {
      if (this.#isResting) continue;
      this.#count += 1;
      const weight = this.#count;
      const role = `write-${weight}`;
      const start = machine.starts;
      this.#underWay += 1;
      const { status } = await callMaster(machine.url, updateWeight(role, weight), 2_000);
      this.#underWay -= 1;
      if (status === 200) this.#acknowledged.push({ role, weight, by: machine, start });
      else if (status !== 0) this.#refused.set(machine, this.refusedBy(machine) + 1);
    }
  }
}
