/** Polls periodically while there are containers. Invariant: polling takes at most a tenth of the elapsed time. */
import { clampTimerDelay } from '../../base/timer-delay.js';

const REST_FACTOR = 9;

export interface PollerOptions {
  readonly intervalMs: number;
  /** The least pause after a poll, as a multiple of its duration. */
  readonly restFactor?: number;
  /** Performs one poll. Must not reject. */
  poll(): Promise<void>;
  isNeeded(): boolean;
}

export class Poller {
  #timer: NodeJS.Timeout | undefined;
  #currentPoll: Promise<void> | undefined;
  #isClosed = false;

  constructor(private readonly options: PollerOptions) {}

  /** Starts polling if it is not already active. */
  begin(): void {
    if (this.#timer === undefined && this.#currentPoll === undefined && !this.#isClosed)
      this.#wait(this.options.intervalMs);
  }

  /** Stops polling and waits for the current poll. */
  async close(): Promise<void> {
    this.#isClosed = true;
    clearTimeout(this.#timer);
    await this.#currentPoll;
  }

  #wait(delayMs: number): void {
    const start = () => {
      this.#timer = undefined;
      this.#currentPoll = this.#run();
    };
    this.#timer = setTimeout(start, clampTimerDelay(delayMs)).unref();
  }

  async #run(): Promise<void> {
    const startedMs = performance.now();
    await this.options.poll();
    this.#currentPoll = undefined;
    const restMs = (this.options.restFactor ?? REST_FACTOR) * (performance.now() - startedMs);
    if (!this.#isClosed && this.options.isNeeded()) this.#wait(Math.max(this.options.intervalMs, restMs));
  }
}
