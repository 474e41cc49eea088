/**
 * Connects one process's streams to its clients. All clients receive the output, at the pace of the slowest, and one at
 * a time can send input. Unread output stays in the process's pipes.
 */
import { deferred } from '../../../runtime/deferred.js';
import type { ContainerStreams } from '../../../runtime/streams/container-streams.js';
import type { ContainerOutput, WindowSize } from '../../../runtime/streams/frames.js';

export type ProgramStreams = Pick<ContainerStreams, 'read' | 'write' | 'endInput' | 'resize' | 'leave' | 'close'>;

export interface Spectator {
  /** Delivers output and resolves when the subscriber can accept more. Never rejects. */
  take(output: ContainerOutput): Promise<void>;
  /** Signals the end of the output. */
  end(): void;
}

/** Exclusive access to a process's input. */
export interface Keyboard {
  write(data: Uint8Array): Promise<void>;
  endInput(): Promise<void>;
  resize(size: WindowSize): void;
  /** Makes the input available to other clients. */
  release(): void;
}

export class Switchboard {
  readonly #streams: ProgramStreams;
  readonly #spectators = new Set<Spectator>();
  readonly #over = deferred<void>();
  readonly #onUnused: () => void;
  #state: 'waiting' | 'reading' | 'over' = 'waiting';
  #hasKeyboard = true;

  /** `onUnused` is called when the last client has left. */
  constructor(
    streams: ProgramStreams,
    readonly hasTerminal: boolean,
    onUnused: () => void = () => undefined,
  ) {
    this.#streams = streams;
    this.#onUnused = onUnused;
  }

  /** Resolves when the output stream has closed. */
  get ended(): Promise<void> {
    return this.#over.promise;
  }

  /** Starts reading. Output is discarded while there are no subscribers. */
  start(): void {
    if (this.#state === 'waiting') void this.#read();
  }

  /** Subscribes to the output. The first subscriber gets it from the beginning, later ones from now on. */
  watch(spectator: Spectator): void {
    if (this.#state === 'over') {
      spectator.end();
      return;
    }
    this.#spectators.add(spectator);
    this.start();
  }

  leave(spectator: Spectator): void {
    this.#spectators.delete(spectator);
    this.#look();
  }

  /** Acquires the input, or returns undefined if another client holds it. */
  takeKeyboard(): Keyboard | undefined {
    if (!this.#hasKeyboard) return undefined;
    this.#hasKeyboard = false;
    const streams = this.#streams;
    return {
      write: (data) => streams.write(data),
      endInput: () => streams.endInput(),
      resize: (size) => streams.resize(size),
      release: () => {
        this.#hasKeyboard = true;
        this.#look();
      },
    };
  }

  close(): void {
    this.#streams.close();
  }

  #look(): void {
    if (this.#hasKeyboard && this.#spectators.size === 0) this.#onUnused();
  }

  async #read(): Promise<void> {
    this.#state = 'reading';
    for await (const output of this.#streams.read())
      await Promise.all(Array.from(this.#spectators, (spectator) => spectator.take(output)));
    this.#state = 'over';
    for (const spectator of this.#spectators) spectator.end();
    this.#spectators.clear();
    this.#over.resolve();
  }
}
