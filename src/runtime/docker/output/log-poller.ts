/**
 * Copies Docker's log by polling. Each read must include the last copied entry, which proves that nothing was missed.
 * Docker's `follow` mode is not used, because it silently skips or repeats whole files when the log rotates.
 */
import type { EngineContainer, EngineHostConfig, EngineLogEntry } from '../engine/engine.js';
import { compareTimes } from '../engine/log-time.js';
import type { OutputFiles } from './output-files.js';

/**
 * The `tail` sizes to try in order. A read with `since` is the last resort, because it makes Docker parse the whole
 * log.
 */
const TAILS = [16, 512, 16_384];

type ReadLog = (part: { readonly tail?: number; readonly since?: string | undefined }) => AsyncIterable<EngineLogEntry>;

/**
 * Returns the minimum number of log bytes that Docker retains after a rotation. Unset options take the defaults of the
 * `json-file` or `local` log driver.
 */
function retainedBytesOf(log: EngineHostConfig['LogConfig']): number {
  const isJson = log?.Type === 'json-file';
  const { 'max-size': size = isJson ? '' : '20m', 'max-file': files = isJson ? '1' : '5' } = log?.Config ?? {};
  const [, amount, unit = ' '] = /^([\d.]+) ?([kmgt])?/.exec(size.toLowerCase()) ?? [];
  return amount === undefined ? Infinity : Number(amount) * 1000 ** ' kmgt'.indexOf(unit) * (Number(files) - 1);
}

export class LogPoller {
  readonly #lastTimes = { stdout: '', stderr: '' };
  /**
   * Where the next read resumes: the first entry with the latest timestamp, and the number of entries copied from there
   * on. The count is needed because Docker splits a long line into entries with the same timestamp.
   */
  #anchor: (Pick<EngineLogEntry, 'name' | 'time'> & { count: number }) | undefined;

  constructor(private readonly files: OutputFiles) {}

  /** Copies the log entries added since the last poll to the sandbox files. */
  async poll({ HostConfig }: EngineContainer, read: ReadLog): Promise<void> {
    try {
      for (const tail of TAILS) if (await this.#copyTail(read, tail)) return;
      this.#anchor = undefined;
      for await (const entry of read({ since: this.files.begin() })) await this.#add(entry);
      await this.files.end(retainedBytesOf(HostConfig.LogConfig));
    } catch (error) {
      this.#anchor = undefined;
      throw error;
    } finally {
      await this.files.settle();
    }
  }

  /**
   * Copies the new entries among the last `tail`. Returns false, and copies nothing, unless the tail contains `#anchor`
   * and at least one earlier entry.
   */
  async #copyTail(read: ReadLog, tail: number): Promise<boolean> {
    if (this.#anchor === undefined) return false;
    const { count, name, time } = this.#anchor;
    let index = -1;
    let firstNew: number | undefined;
    for await (const entry of read({ tail })) {
      index++;
      if (firstNew === undefined && entry.name === name && compareTimes(entry.time, time) >= 0) {
        if (index === 0 || entry.time !== time) return false;
        firstNew = index + count;
      }
      if (firstNew !== undefined && index >= firstNew) await this.#add(entry);
    }
    return firstNew !== undefined;
  }

  #add(entry: EngineLogEntry): Promise<void> | undefined {
    const { name, time } = entry;
    if (this.#anchor !== undefined && this.#lastTimes[name] === time) this.#anchor.count++;
    else this.#anchor = { name, time, count: 1 };
    this.#lastTimes[name] = time;
    return this.files.add(entry);
  }
}
