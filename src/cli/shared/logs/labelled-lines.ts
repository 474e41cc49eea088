/** Interleaves the output of several tasks as whole lines, each prefixed with its task's name. */
import { padEndTo } from '../../../views/text/width.js';
import type { TaskOutputWriter } from './task-output.js';

type Stream = 'stdout' | 'stderr';

interface Rest {
  parts: Uint8Array[];
  size: number;
}

const LINE_END = 0x0a;
/** Maximum buffered line length, which limits memory use for output without newlines. */
const MAX_LINE = 2 ** 20;

export class PrefixedLineWriter {
  readonly #head: Uint8Array;
  readonly #write: TaskOutputWriter['write'];
  readonly #rests: Record<Stream, Rest> = { stdout: { parts: [], size: 0 }, stderr: { parts: [], size: 0 } };

  /** `width` is the width of the longest label, to which this one is padded. */
  constructor(label: string, width: number, write: TaskOutputWriter['write']) {
    this.#head = Buffer.from(`${padEndTo(label, width)} | `);
    this.#write = write;
  }

  /** Writes all complete lines and buffers the rest. */
  async write(stream: Stream, data: Uint8Array): Promise<void> {
    const rest = this.#rests[stream];
    const end = data.lastIndexOf(LINE_END) + 1;
    if (end > 0) {
      const lines = Buffer.concat([...rest.parts, data.subarray(0, end)]);
      Object.assign(rest, { parts: [], size: 0 });
      await this.#write(stream, this.#labelled(lines));
    }
    if (end < data.length) {
      rest.parts.push(data.subarray(end));
      rest.size += data.length - end;
    }
    if (rest.size > MAX_LINE) await this.#end(stream);
  }

  /** Writes any buffered partial line, with a newline added. */
  async flush(): Promise<void> {
    await this.#end('stdout');
    await this.#end('stderr');
  }

  async #end(stream: Stream): Promise<void> {
    if (this.#rests[stream].size > 0) await this.write(stream, Uint8Array.of(LINE_END));
  }

  /** Prefixes each line with the label. `lines` must end with a newline. */
  #labelled(lines: Uint8Array): Uint8Array {
    const out: Uint8Array[] = [];
    for (let from = 0; from < lines.length;) {
      const end = lines.indexOf(LINE_END, from) + 1;
      out.push(this.#head, lines.subarray(from, end));
      from = end;
    }
    return Buffer.concat(out);
  }
}
