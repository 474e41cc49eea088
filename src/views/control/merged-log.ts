/** Merges several log tails into one labelled log. Lines have no timestamps, so they are in order of arrival. */

import { replaceControlChars } from '../../base/text/sanitize.js';
import type { LogState } from './ui-commands.js';

interface MergedLogLimits {
  readonly maxLines: number;
  /** The number of lines that each file contributes from the time before it was opened. */
  readonly initialLines: number;
}

export class MergedLog {
  version = 0;
  readonly #lines: { text: string }[] = [];
  #evicted = 0;
  #totalBytes = 0;

  constructor(private readonly limits: MergedLogLimits) {}

  /** Returns the listener for the states of one tail. */
  addSource(label: string): (state: LogState) => void {
    let last: { readonly number: number; text: string } | undefined;
    let before: LogState | undefined;
    return (state) => {
      const { firstLine, lines, note, status, totalBytes } = state;
      const from = Math.max(0, last === undefined ? lines.length - this.limits.initialLines : last.number - firstLine);
      for (let index = from; index < lines.length; index++) {
        const line = { number: firstLine + index, text: `${label} | ${lines[index]}` };
        // The last line of the previous state may have been incomplete.
        if (line.number === last?.number) last.text = line.text;
        else {
          last = line;
          this.#lines.push(line);
        }
      }
      if (status === 'failed' && before?.status !== 'failed')
        this.#lines.push({ text: `${label} is unavailable: ${replaceControlChars(note)}` });
      this.#evicted += this.#lines.splice(0, this.#lines.length - this.limits.maxLines).length;
      this.#totalBytes += totalBytes - (before?.totalBytes ?? 0);
      this.version += 1;
      before = state;
    };
  }

  snapshot(): Pick<LogState, 'firstLine' | 'lines' | 'skipped' | 'totalBytes' | 'version'> {
    const lines = this.#lines.map(({ text }) => text);
    return { lines, firstLine: this.#evicted + 1, skipped: 0, totalBytes: this.#totalBytes, version: this.version };
  }
}
