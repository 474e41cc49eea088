/**
 * A hosts file that is updated in place, because a file that containers have bind-mounted cannot be replaced. The
 * agent's lines end with a marker. All other lines belong to the task, which may write to the file, so each update
 * starts by reading it.
 *
 * Invariant: readers see each line either complete or as a comment. A line is written as a comment, then enabled and
 * later disabled by overwriting its first character. Its slot is reused only after a delay that lets readers finish.
 */
import { chmodSync, constants, existsSync, renameSync, writeFileSync } from 'node:fs';
import { appendFile, type FileHandle, open } from 'node:fs/promises';
import type { Clock } from '../../base/clock.js';
import { procFdPath } from '../sandbox/opened-node.js';

export const LOOPBACK_HOSTS = '127.0.0.1\tlocalhost\n::1\tlocalhost ip6-localhost ip6-loopback\n';
/** The file is readable by containers of any user. */
const MODE = 0o644;
/** Slot sizes are multiples of this, so that freed slots fit other lines. */
const UNIT_BYTES = 64;
/** musl cannot read longer lines. */
const MAX_LINE_BYTES = 500;
/** Maximum size of the file to read, so that a task cannot make updates expensive by enlarging it. */
const MAX_FILE_BYTES = 2 * 1024 * 1024;
/** Maximum passes over the file in one update. Two suffice, unless the task rewrites the file meanwhile. */
const MAX_PASSES = 4;
const REUSE_DELAY_MS = 10_000;
const OWN_LINE = /^[^\t\n]{1,45}\t[^#\n]{1,500}# [0-9a-f-]{36} {0,64}$/gm;

export interface HostsEntry {
  /** A container id, or another id of the same form. */
  readonly id: string;
  readonly address: string;
  /** The host names, which must be ASCII and within the length limit. */
  readonly names: readonly string[];
}

export class HostsFile {
  /** Maps the file offset of each disabled line to the monotonic time at which it was first seen disabled. */
  #disabledSinceMs = new Map<number, number>();
  #queue: Promise<unknown> = Promise.resolve();

  /** Creates the file, or adopts an existing one that containers may still have mounted. */
  constructor(
    readonly path: string,
    private readonly clock: Clock,
  ) {
    if (!existsSync(path)) HostsFile.create(path, LOOPBACK_HOSTS);
  }

  static create(path: string, text: string): void {
    const part = `${path}.new`;
    writeFileSync(part, text);
    chmodSync(part, MODE);
    renameSync(part, path);
  }

  /**
   * Adds the missing entries and then removes outdated ones, so that no lookup fails meanwhile. Names that the task's
   * own lines define are left out. `entries` is called once the file is open, and may return undefined to cancel.
   */
  update(entries: () => readonly HostsEntry[] | undefined): Promise<void> {
    const updated = this.#queue.then(async () => {
      // Without O_NONBLOCK, a task could block this open by holding a file lease (F_SETLEASE).
      const file = await open(this.path, constants.O_RDWR | constants.O_NONBLOCK);
      try {
        const wanted = entries();
        for (let pass = 0; wanted !== undefined && pass < MAX_PASSES; pass++)
          if (!(await this.#apply(file, wanted))) break;
      } finally {
        await file.close();
      }
    });
    this.#queue = updated.catch(() => undefined);
    return updated;
  }

  async flush(): Promise<void> {
    await this.#queue;
  }

  /**
   * Makes one pass over the file, and returns true if another is needed. Missing lines are written as comments and
   * enabled by the next pass, because a concurrent append by the task may have shifted their offsets.
   */
  async #apply(file: FileHandle, wanted: readonly HostsEntry[]): Promise<boolean> {
    const text = await readBounded(file);
    const taskNames = new Set(text.replace(OWN_LINE, '').replace(/#.*/g, '').toLowerCase().split(/\s+/));
    const missing = new Map(wanted.flatMap((entry) => linesOf(entry, taskNames)).map((line) => [line.slice(1), line]));
    const outdated: number[] = [];
    const free: { readonly offset: number; readonly size: number }[] = [];
    const since = new Map<number, number>();
    const nowMs = this.clock.now().monotonicMs;
    for (const { 0: found, index: offset } of text.matchAll(OWN_LINE)) {
      const line = missing.get(found.slice(1));
      const isEnabled = !found.startsWith('#');
      if (line !== undefined) {
        missing.delete(found.slice(1));
        if (line !== found) await file.write(line.slice(0, 1), offset);
      } else if (isEnabled) outdated.push(offset);
      else {
        const sinceMs = this.#disabledSinceMs.get(offset) ?? nowMs;
        since.set(offset, sinceMs);
        if (nowMs - sinceMs >= REUSE_DELAY_MS) free.push({ offset, size: found.length });
      }
    }
    this.#disabledSinceMs = since;
    let appended = '';
    for (const [rest, line] of missing) {
      const at = free.findIndex(({ size }) => size === line.length);
      const [slot] = at < 0 ? [] : free.splice(at, 1);
      if (slot === undefined) appended += `#${rest}\n`;
      else await file.write(rest, slot.offset + 1);
    }
    if (appended !== '') await appendFile(procFdPath(file), text.endsWith('\n') ? appended : `\n${appended}`);
    if (missing.size > 0) return true;
    for (const offset of outdated) {
      await file.write('#', offset);
      since.set(offset, nowMs);
    }
    return false;
  }
}

async function readBounded(file: FileHandle): Promise<string> {
  const { size } = await file.stat();
  if (size > MAX_FILE_BYTES) throw new Error(`the file is larger than ${MAX_FILE_BYTES} bytes`);
  const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(size), 0, size, 0);
  return buffer.toString('latin1', 0, bytesRead);
}

/**
 * Formats an entry as hosts file lines, omitting the names in `hidden`. Uses as few lines as possible, and pads each
 * line to the size of its slot.
 */
function linesOf({ address, id, names }: HostsEntry, hidden: ReadonlySet<string>): readonly string[] {
  const lines: string[] = [];
  const end = ` # ${id}`;
  for (const name of names.filter((one) => !hidden.has(one.toLowerCase()))) {
    const last = lines.at(-1);
    if (last === undefined || last.length + name.length + end.length >= MAX_LINE_BYTES)
      lines.push(`${address}\t${name}`);
    else lines[lines.length - 1] = `${last} ${name}`;
  }
  return lines.map((line) =>
    `${line}${end}`.padEnd(Math.ceil((line.length + end.length + 1) / UNIT_BYTES) * UNIT_BYTES - 1),
  );
}
