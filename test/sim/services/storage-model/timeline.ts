/** The delays and random choices of everything outside the scheduler, in virtual time. */
import type { Random } from '../../../../src/base/random.js';

export class Timeline {
  /** While false, every delay has its usual length and nothing fails by chance. */
  isNoisy = false;
  /** Ordered by time, and then by insertion. */
  readonly #actions: { readonly atMs: number; readonly action: () => void }[] = [];

  constructor(
    private readonly random: Random,
    readonly nowMs: () => number,
  ) {}

  get nextMs(): number {
    return this.#actions[0]?.atMs ?? Number.POSITIVE_INFINITY;
  }

  happens(probability: number): boolean {
    return this.isNoisy && this.random.next() < probability;
  }

  below(limit: number): number {
    return Math.floor(this.random.next() * limit);
  }

  /** Returns a delay in ms that is usually about `usualMs`. */
  vary(usualMs: number): number {
    if (!this.isNoisy) return usualMs;
    return this.happens(0.2) ? 0 : this.below(usualMs * (this.happens(0.15) ? 20 : 2));
  }

  after(usualMs: number, action: () => void): void {
    this.at(this.nowMs() + this.vary(usualMs), action);
  }

  at(atMs: number, action: () => void): void {
    this.#actions.splice(this.#actions.findLastIndex((one) => one.atMs <= atMs) + 1, 0, { atMs, action });
  }

  runNext(): void {
    this.#actions.shift()?.action();
  }
}
