/**
 * Escalating signal handling for client commands. The first signal requests a graceful stop, each further signal is
 * more urgent, and the last exits immediately. The command defines each stage and explains it to the user.
 */
import { createSharedAbortController } from '../../../base/system/shared-signal.js';

const SIGNAL_NUMBERS = { SIGHUP: 1, SIGINT: 2, SIGTERM: 15 } as const;

/** Signal number of SIGPIPE, used for the exit status when stdout is closed. */
export const SIGPIPE_NUMBER = 13;

export interface Interrupt {
  /** Signal number. The command exits with status 128 + `signal`. */
  readonly signal: number;
}

export class InterruptSignalListener {
  readonly #stages: readonly AbortController[];
  readonly #handlers: readonly (readonly [string, () => void])[];
  #received = 0;

  /** `stages` is the number of signals that are handled before the next one exits the process. */
  constructor(stages: number) {
    this.#stages = Array.from({ length: stages }, () => createSharedAbortController());
    this.#handlers = Object.entries(SIGNAL_NUMBERS).map(
      ([name, number]) => [name, () => this.#onSignal(number)] as const,
    );
    for (const [name, handler] of this.#handlers) process.on(name, handler);
  }

  /** Returns an AbortSignal for the zero-based stage. Its abort reason is an `Interrupt`. */
  stage(index: number): AbortSignal {
    const controller = this.#stages[index];
    return controller === undefined ? new AbortController().signal : controller.signal;
  }

  /** The first signal received. */
  get first(): Interrupt | undefined {
    const signal = this.#stages[0]?.signal;
    return signal?.aborted === true ? (signal.reason as Interrupt) : undefined;
  }

  /** Triggers the next stage as if `signal` had arrived, for example when stdout is closed. */
  raise(signal: number): void {
    this.#stages.find((stage) => !stage.signal.aborted)?.abort({ signal } satisfies Interrupt);
  }

  close(): void {
    for (const [name, handler] of this.#handlers) process.removeListener(name, handler);
  }

  #onSignal(number: number): void {
    if (number === SIGNAL_NUMBERS.SIGHUP) {
      // Ignores a repeated SIGHUP and stderr errors. Closing a terminal sends SIGHUP twice (from the kernel and the
      // shell), and makes writes to stderr fail.
      if (this.first?.signal === number) return;
      process.stderr.on('error', () => undefined);
    }
    this.#received += 1;
    if (this.#received > this.#stages.length) process.exit(128 + number);
    this.raise(number);
  }
}
