/** Polls periodically while there are containers. Invariant: polling takes at most a tenth of the elapsed time. */
import { timerDelay } from '../base/timer-delay.js';

const REST_FACTOR = 9;

export interface RoundsOptions {
  readonly intervalMs: number;
  /** Performs one poll. Must not reject. */
  look(): Promise<void>;
  isNeeded(): boolean;
}

export class Rounds {
  #timer: NodeJS.Timeout | undefined;
  #look: Promise<void> | undefined;
  #isClosed = false;

  constructor(private readonly options: RoundsOptions) {}

  /** Starts polling if it is not already active. */
  begin(): void {
    if (this.#timer === undefined && this.#look === undefined && !this.#isClosed) this.#wait(this.options.intervalMs);
  }

  /** Stops polling and waits for the current poll. */
  async close(): Promise<void> {
    this.#isClosed = true;
    clearTimeout(this.#timer);
    await this.#look;
  }

  #wait(delayMs: number): void {
    const start = () => {
      this.#timer = undefined;
      this.#look = this.#run();
    };
    this.#timer = setTimeout(start, timerDelay(delayMs)).unref();
  }

  async #run(): Promise<void> {
    const startedMs = performance.now();
    await this.options.look();
    this.#look = undefined;
    const restMs = REST_FACTOR * (performance.now() - startedMs);
    if (!this.#isClosed && this.options.isNeeded()) this.#wait(Math.max(this.options.intervalMs, restMs));
  }
}
