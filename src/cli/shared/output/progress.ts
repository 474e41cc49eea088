/**
 * Progress indicator with elapsed time. On a terminal it redraws one line of stderr, starting after a second. Otherwise
 * it prints a line when the text changes, at most every ten seconds.
 */
import { type Console, ERASE_LINE } from './console.js';

const FIRST_AFTER_MS = 1_000;
const REPAINT_MS = 1_000;
/** Minimum interval between redraws when the text changes rapidly. */
const MIN_REPAINT_INTERVAL_MS = 100;
const LINE_EVERY_MS = 10_000;

export class Progress {
  readonly #console: Console;
  readonly #nowMs: () => number;
  readonly #startedMs: number;
  #text: string;
  #printed = '';
  #printedMs: number;
  #timer: NodeJS.Timeout | undefined;
  #isPainted = false;
  #paintedMs = 0;

  /** Starts the indicator with `text`, such as `Killing 3 tasks: 2 left`. The elapsed time is appended. */
  constructor(console: Console, text: string, nowMs: () => number) {
    this.#console = console;
    this.#text = text;
    this.#nowMs = nowMs;
    this.#startedMs = nowMs();
    this.#printedMs = this.#startedMs;
    this.#timer = setTimeout(() => this.#tick(), FIRST_AFTER_MS);
    this.#timer.unref();
  }

  update(text: string): void {
    this.#text = text;
    if (this.#isPainted && this.#nowMs() - this.#paintedMs >= MIN_REPAINT_INTERVAL_MS) this.#paint();
  }

  /** Prints a message on its own line. The indicator continues below it. */
  printAbove(message: string): void {
    this.erase();
    this.#console.printMessage(message);
  }

  /** Erases the line until the next redraw, so that the caller can print. */
  erase(): void {
    if (this.#isPainted) this.#console.writeStderr(ERASE_LINE);
  }

  /** Stops the indicator and erases its line. */
  end(): void {
    clearTimeout(this.#timer);
    if (this.#isPainted) this.#console.writeStderr(ERASE_LINE);
    this.#isPainted = false;
  }

  #tick(): void {
    if (this.#console.canAnimate) this.#paint();
    else this.#printChange();
    this.#timer = setTimeout(() => this.#tick(), REPAINT_MS);
    this.#timer.unref();
  }

  #paint(): void {
    this.#isPainted = true;
    this.#paintedMs = this.#nowMs();
    this.#console.writeStderr(`${ERASE_LINE}${this.#line()}`);
  }

  #printChange(): void {
    const now = this.#nowMs();
    if (this.#text === this.#printed || now - this.#printedMs < LINE_EVERY_MS) return;
    this.#printed = this.#text;
    this.#printedMs = now;
    this.#console.printMessage(this.#line());
  }

  #line(): string {
    return `${this.#text}, ${Math.round((this.#nowMs() - this.#startedMs) / 1000)}s`;
  }
}
