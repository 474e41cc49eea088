/** Captures all packets on a test network's switch to a file, and searches them for plaintext. Requires dumpcap. */
import { readFileSync, statSync } from 'node:fs';
import { StartedProcess, until } from '../harness/process.mjs';

export class Capture {
  readonly #file: string;
  readonly #process: StartedProcess;

  private constructor(file: string, launcher: readonly string[]) {
    this.#file = file;
    const [command = '', ...args] = [...launcher, 'dumpcap', '-q', '-i', 'br0', '-B', '64', '-w', file];
    this.#process = new StartedProcess({ name: 'capture', logPath: `${file}.log`, command, args });
  }

  /** Resolves once dumpcap is capturing. */
  static async start(file: string, launcher: readonly string[]): Promise<Capture> {
    const capture = new Capture(file, launcher);
    const explain = () => capture.#process.log();
    await until('the capture begins', () => capture.#process.log().includes(`File: ${file}`), { explain });
    return capture;
  }

  /**
   * Whether the capture so far contains `text`. Recent packets may be missing, because dumpcap reads them in blocks.
   */
  shows(text: string): boolean {
    return readFileSync(this.#file).includes(text);
  }

  /** Stops the capture and returns its size in bytes. Throws if packets were dropped. */
  async end(): Promise<number> {
    await this.#process.end('SIGINT');
    const log = this.#process.log();
    const dropped = /received\/dropped on interface .*: \d+\/(\d+)/.exec(log)?.[1];
    if (dropped !== '0') throw new Error(`The capture is incomplete.\n${log}`);
    return statSync(this.#file).size;
  }
}
