/** Console that records its output and reads scripted user input from `answers`. */
import type { Console } from '../../../../src/cli/shared/output/console.js';

export interface FakeConsoleOptions {
  readonly columns?: number;
  readonly canPrompt?: boolean;
  readonly canAnimate?: boolean;
  readonly color?: boolean;
  readonly answers?: readonly string[];
}

export class FakeConsole implements Console {
  readonly columns: number | undefined;
  readonly rows = 24;
  readonly color: boolean;
  readonly canPrompt: boolean;
  readonly canAnimate: boolean;
  readonly canRepaint = false;
  stdout = '';
  stderr = '';
  readonly #answers: string[];

  constructor(options: FakeConsoleOptions = {}) {
    this.columns = options.columns;
    this.color = options.color ?? false;
    this.canPrompt = options.canPrompt ?? false;
    this.canAnimate = options.canAnimate ?? false;
    this.#answers = [...(options.answers ?? [])];
  }

  print(data: string | Uint8Array): Promise<void> {
    this.stdout += typeof data === 'string' ? data : Buffer.from(data).toString('utf8');
    return Promise.resolve();
  }

  printMessage(line: string): void {
    this.stderr += `${line}\n`;
  }

  hint(line: string): void {
    if (this.columns !== undefined) this.printMessage(line);
  }

  writeStderr(text: string): void {
    this.stderr += text;
  }

  readLine(): Promise<string | undefined> {
    return Promise.resolve(this.#answers.shift());
  }

  readSecret(): Promise<string | undefined> {
    return this.readLine();
  }
}
