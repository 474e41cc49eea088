/**
 * Runs Ink on in-memory streams: keys go in through a fake stdin, and whole frames come out of a fake stdout. Ink never
 * touches the terminal (src/views/tui/DESIGN.md#where-ink-falls-short).
 */
import { EventEmitter } from 'node:events';
import chalk from 'chalk';
import { type Instance, render } from 'ink';
import { Component, type ReactNode } from 'react';

// The theme decides which colours are used, so the detection by Ink's chalk instance is overridden.
chalk.level = 3;

/** Is not a TTY, so that Ink writes no cursor sequences and registers no exit handler for the real terminal. */
class FrameOutput extends EventEmitter {
  columns = 1;
  /** Does not affect the layout. Without it, Ink would run `tput` for every frame. */
  readonly rows = 1;
  frame = '';

  write(frame: string): void {
    this.frame = frame;
  }
}

/** The part of a TTY that `useInput` needs. Unlike a real stream, it delivers input synchronously. */
class KeyboardInput extends EventEmitter {
  readonly isTTY = true;
  readonly pending: string[] = [];

  read(): string | null {
    return this.pending.shift() ?? null;
  }

  setEncoding(): void {}
  setRawMode(): void {}
  ref(): void {}
  unref(): void {}
}

/** Reports a rendering error to the host. Ink would draw it on the alternate screen, which is erased on exit. */
class ErrorBoundary extends Component<{ readonly onError: (error: Error) => void; readonly children: ReactNode }> {
  override state = { hasFailed: false };

  static getDerivedStateFromError() {
    return { hasFailed: true };
  }

  override componentDidCatch(error: Error): void {
    this.props.onError(error);
  }

  override render(): ReactNode {
    return this.state.hasFailed ? null : this.props.children;
  }
}

export class InkHost {
  readonly #stdout = new FrameOutput();
  readonly #stdin = new KeyboardInput();
  readonly #ink: Instance = render(null, {
    stdout: this.#stdout as unknown as NodeJS.WriteStream,
    stdin: this.#stdin as unknown as NodeJS.ReadStream,
    debug: true,
    patchConsole: false,
    exitOnCtrlC: false,
    isScreenReaderEnabled: false,
  });
  #error: Error | undefined;

  /** The lines of the latest frame. */
  get lines(): readonly string[] {
    return this.#stdout.frame.split('\n');
  }

  /** Renders synchronously, including pending state updates and effects. Throws if a component throws. */
  render(node: ReactNode, columns: number): void {
    this.#stdout.columns = columns;
    const onError = (error: Error) => {
      this.#error = error;
    };
    this.#ink.rerender(<ErrorBoundary onError={onError}>{node}</ErrorBoundary>);
    if (this.#error !== undefined) throw this.#error;
  }

  /** Delivers one sequence from `encodeKey` to the `useInput` hooks. */
  send(sequence: string): void {
    this.#stdin.pending.push(sequence);
    this.#stdin.emit('readable');
  }

  close(): void {
    this.#ink.unmount();
  }
}
