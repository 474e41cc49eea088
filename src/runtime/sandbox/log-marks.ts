/**
 * Maps times to offsets in a task's logs, whose lines have no timestamps. A mark states that all output before its
 * offset was written before its time. A missing mark therefore adds earlier lines to a result, but never removes one.
 */
import { appendFile, type FileHandle, lstat, readFile, readlink, writeFile } from 'node:fs/promises';
import { basename } from 'node:path';
import { LOG_NAMES, readRetainedLog } from './continuous-log.js';
import { readOffsetRecord } from './log-offsets.js';
import { openRoot, procFdPath } from './opened-node.js';

type Mark = readonly [unixMs: number, offset: number];

const MAX_MARKS = 4096;
/** Maximum distance to search backwards from an offset for the start of its line. */
const MAX_LINE_BYTES = 64 * 1024;
/** Tolerance for comparing modification times, which some file systems round down to a second. */
const MTIME_RESOLUTION_MS = 1_000;

/**
 * Returns the path of a log's marks file, which is in the executor's directory, where tasks cannot write. Undefined if
 * `sandboxDir` is not below an executor's directory.
 */
function marksPath(sandboxDir: string, name: string): string | undefined {
  const [, executorDir] = /^(.*?\/slaves\/[^/]+\/frameworks\/[^/]+\/executors\/[^/]+)\/runs\//.exec(sandboxDir) ?? [];
  return executorDir && `${executorDir}/${basename(sandboxDir)}.${name}.marks`;
}

/** Reads a log's marks. Each is enclosed in brackets, so that a partly written mark is skipped. */
async function readMarks(path: string | undefined): Promise<readonly Mark[]> {
  const text = path === undefined ? '' : await readFile(path, 'latin1').catch(() => '');
  return Array.from(text.matchAll(/\[(\d+),(\d+)\]/g), ([, at, offset]) => [Number(at), Number(offset)]);
}

function formatMarks(marks: readonly Mark[]): string {
  return marks.map((mark) => `${JSON.stringify(mark)}\n`).join('');
}

/** Drops marks until the rest are spaced by about 1% of their age. About 1,200 remain for a year of output. */
function thinMarks(marks: readonly Mark[], nowMs: number): readonly Mark[] {
  let keptAt = Number.NEGATIVE_INFINITY;
  return marks.filter(([at], index) => {
    const isKept = Math.abs((marks[index + 1]?.[0] ?? Number.POSITIVE_INFINITY) - keptAt) > Math.abs(nowMs - at) / 100;
    if (isKept) keptAt = at;
    return isKept;
  });
}

async function sizeOfLog(sandbox: FileHandle, name: string): Promise<number> {
  return (await readRetainedLog(sandbox, name, { offset: 0, length: 0 }))?.sizeBytes ?? 0;
}

/** Whether the file may have been modified since `sinceMs`. True if it is missing, as a log is while it rotates. */
export async function mayHaveChangedSince(path: string, sinceMs: number): Promise<boolean> {
  const stats = await lstat(path).catch(() => undefined);
  return stats === undefined || stats.mtimeMs + MTIME_RESOLUTION_MS >= sinceMs;
}

/**
 * Returns the offset of a line that starts at or before the first output since `sinceMs`, or the log's size if the log
 * has not changed since then. Returns undefined if the log was rotated by an older release, which does not record
 * offsets.
 */
export async function findLogOffset(sandbox: FileHandle, name: string, sinceMs: number): Promise<number | undefined> {
  const directory = procFdPath(sandbox);
  const isRotated = await lstat(`${directory}/${name}.1`).catch(() => undefined);
  if (isRotated && (await readOffsetRecord(sandbox, name)) === undefined) return undefined;
  const size = await sizeOfLog(sandbox, name);
  if (!(await mayHaveChangedSince(`${directory}/${name}`, sinceMs))) return size;
  const marks = await readMarks(marksPath(await readlink(directory), name));
  // Search no further than the first mark between `sinceMs` and now. If the clock was set back, the marks after it can
  // have earlier times.
  const end = marks.find(([at]) => at >= sinceMs && at <= Date.now())?.[1] ?? Number.POSITIVE_INFINITY;
  const [, marked = 0] = marks.findLast(([at, offset]) => at < sinceMs && offset <= end) ?? [];
  if (marked > size) return 0;
  const offset = Math.max(0, marked - MAX_LINE_BYTES);
  const before = await readRetainedLog(sandbox, name, { offset, length: marked - offset });
  return before === undefined ? marked : Math.min(marked, before.offset + before.data.lastIndexOf('\n') + 1);
}

interface MarkedLog {
  /** The modification time and size of the live file. */
  readonly stamp: string;
  readonly offset: number;
  readonly count: number;
}

export class LogMarker {
  #logs = new Map<string, MarkedLog | undefined>();

  constructor(private readonly nowMs: () => number) {}

  /** Records the current time and offset of each log in `sandboxDirs` that has grown. Never rejects. */
  async mark(sandboxDirs: Iterable<string>): Promise<void> {
    const logs = new Map<string, MarkedLog | undefined>();
    for (const directory of sandboxDirs)
      for (const name of LOG_NAMES)
        logs.set(`${directory}/${name}`, await this.#markLog(directory, name).catch(() => undefined));
    this.#logs = logs;
  }

  async #markLog(directory: string, name: string): Promise<MarkedLog | undefined> {
    const [known, path] = [this.#logs.get(`${directory}/${name}`), marksPath(directory, name)];
    const { mtimeMs, size } = await lstat(`${directory}/${name}`);
    const stamp = `${mtimeMs}/${size}`;
    if (path === undefined || size === 0 || stamp === known?.stamp) return known;
    const sandbox = await openRoot(directory);
    const offset = await sizeOfLog(sandbox, name).finally(() => sandbox.close());
    const mark = [Math.ceil(this.nowMs()), offset] as const;
    if (known !== undefined && known.count < MAX_MARKS && offset >= known.offset) {
      await appendFile(path, formatMarks([mark]));
      return { stamp, offset, count: known.count + 1 };
    }
    const earlier = await readMarks(path);
    // If the task has truncated its log, the earlier marks are invalid.
    const marks = earlier.some(([, marked]) => marked > offset) ? [mark] : thinMarks([...earlier, mark], mark[0]);
    await writeFile(path, formatMarks(marks), { mode: 0o600 });
    return { stamp, offset, count: marks.length };
  }
}
