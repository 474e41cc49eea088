/** Clients that send requests at a constant rate, and never repeat one. */
import type { HttpResult } from '../multihost/https.js';

export interface Visit {
  /** Visits are numbered from 0, in the order of their starts. */
  readonly number: number;
  /** Undefined while the request is open. */
  outcome?: { readonly isServed: boolean; readonly text: string };
  /** Whether the request was open at any time at which a failure was excused. */
  isExcused: boolean;
}

export class Visitors {
  readonly visits: Visit[] = [];
  #isExcused = false;
  #timer: NodeJS.Timeout | undefined;

  constructor(
    readonly name: string,
    private readonly intervalMs: number,
    private readonly send: (number: number) => Promise<HttpResult>,
  ) {}

  start(): void {
    this.#timer = setInterval(() => void this.#visit(), this.intervalMs);
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  setExcused(isExcused: boolean): void {
    this.#isExcused = isExcused;
    if (isExcused) for (const visit of this.visits) visit.isExcused ||= visit.outcome === undefined;
  }

  /** Returns the responses of the last `count` visits that have ended, if all were served and none began before `first`. */
  findServed(count: number, first: number): readonly string[] | undefined {
    const last = this.visits
      .slice(first)
      .flatMap(({ outcome }) => outcome ?? [])
      .slice(-count);
    return last.length === count && last.every(({ isServed }) => isServed) ? last.map(({ text }) => text) : undefined;
  }

  async #visit(): Promise<void> {
    const visit: Visit = { number: this.visits.length, isExcused: this.#isExcused };
    this.visits.push(visit);
    visit.outcome = await this.send(visit.number).then(
      ({ status, text }) => ({ isServed: status === 200, text: status === 200 ? text : `${status} ${text}` }),
      (error: unknown) => ({ isServed: false, text: String(error) }),
    );
  }
}
