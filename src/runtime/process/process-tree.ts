/**
 * Reads process information from /proc. A process that exits between reads is treated as absent. Pids are reused, so a
 * process is identified by its pid plus its start time or parent.
 */
import { readFileSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { setImmediate as yieldToEventLoop } from 'node:timers/promises';
import { getOrInsert } from '../../base/get-or-insert.js';
import { pageBytes } from '../../base/system/page-size.js';

/** USER_HZ, which is 100 on every Linux architecture that Node supports. */
export const TICKS_PER_SEC = 100;
/** Processes to read per event-loop tick, which takes about 1 ms. */
const READ_BATCH_SIZE = 64;
/** Process name of a container's init, set by supervisor/init.c. */
const INIT_NAME = 'mesoctl-init';

export interface ProcessStat {
  readonly parentPid: number;
  readonly state: string;
  readonly startTicks: number;
  readonly userTicks: number;
  readonly systemTicks: number;
  readonly residentPages: number;
}

/** Parses /proc/PID/stat. The parenthesized command name may itself contain parentheses and spaces. */
export function parseProcessStat(text: string): ProcessStat | undefined {
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
  // fields[0] is field 3 of proc(5).
  const number = (field: number): number => Number(fields[field - 3] ?? Number.NaN);
  const stat = {
    state: fields[0] ?? '',
    parentPid: number(4),
    userTicks: number(14),
    systemTicks: number(15),
    startTicks: number(22),
    residentPages: number(24),
  };
  return Number.isNaN(stat.residentPages) ? undefined : stat;
}

function findText(path: string): Promise<string | undefined> {
  return readFile(path, 'utf8').catch(() => undefined);
}

export async function readProcessStat(pid: number): Promise<ProcessStat | undefined> {
  const text = await findText(`/proc/${pid}/stat`);
  return text === undefined ? undefined : parseProcessStat(text);
}

/** Returns whether `pid` is still alive and is the process that started at `startTicks`. */
export async function isSameProcess(pid: number, startTicks: number): Promise<boolean> {
  const stat = await readProcessStat(pid);
  return stat !== undefined && stat.startTicks === startTicks && stat.state !== 'Z' && stat.state !== 'X';
}

/** Whether `pid` is pid 1 of a pid namespace below ours. */
export async function isNamespaceInit(pid: number): Promise<boolean> {
  const ids = await findNamespacePids(pid);
  return ids.length > 1 && ids.at(-1) === 1;
}

/** Returns a process's pid in each namespace, outermost first. Empty if it has exited. */
export async function findNamespacePids(pid: number): Promise<readonly number[]> {
  const status = (await findText(`/proc/${pid}/status`)) ?? '';
  return /^NSpid:\s+(.*)$/m.exec(status)?.[1]?.split(/\s+/).map(Number) ?? [];
}

/**
 * Finds the descendants of `rootPid` by parent pid. The `children` files in /proc are per thread and can omit entries
 * while processes exit (proc(5)).
 */
export async function findDescendants(rootPid: number): Promise<ReadonlyMap<number, ProcessStat>> {
  return descendantsOf(rootPid, await sharedScan());
}

/** Returns the task processes below these inits. An init is included only if the task has replaced it. */
export async function findTaskProcesses(initPids: readonly number[]): Promise<readonly ProcessStat[]> {
  const all = await sharedScan();
  const names = await Promise.all(initPids.map((pid) => findText(`/proc/${pid}/comm`)));
  const replaced = initPids.filter((_, index) => names[index]?.trim() !== INIT_NAME);
  return [
    ...replaced.flatMap((pid) => all.get(pid) ?? []),
    ...initPids.flatMap((pid) => [...descendantsOf(pid, all).values()]),
  ];
}

type ProcessScan = Promise<ReadonlyMap<number, ProcessStat>>;
let lastScan: Promise<unknown> = Promise.resolve();
let nextScan: ProcessScan | undefined;

/**
 * Scans all processes. Callers share a scan only if it has not started, because a signal must reach every process that
 * existed when it was sent.
 */
function sharedScan(): ProcessScan {
  if (nextScan !== undefined) return nextScan;
  const scan = lastScan.then(() => {
    nextScan = undefined;
    return scanProcesses();
  });
  lastScan = scan.catch(() => undefined);
  nextScan = scan;
  return scan;
}

/** Yields all pids in batches, returning to the event loop between batches. */
export async function* pidBatches(): AsyncGenerator<readonly number[]> {
  const pids = (await readdir('/proc')).filter((name) => /^\d+$/.test(name)).map(Number);
  for (let at = 0; at < pids.length; at += READ_BATCH_SIZE) {
    if (at > 0) await yieldToEventLoop();
    yield pids.slice(at, at + READ_BATCH_SIZE);
  }
}

async function scanProcesses(): Promise<ReadonlyMap<number, ProcessStat>> {
  const found = new Map<number, ProcessStat>();
  for await (const pids of pidBatches())
    for (const pid of pids) {
      const stat = findStat(pid);
      if (stat !== undefined) found.set(pid, stat);
    }
  // Reread processes whose parent exited during the scan, because they were reparented.
  for (const [pid, { parentPid }] of found) {
    if (parentPid === 0 || found.has(parentPid)) continue;
    const stat = findStat(pid);
    if (stat === undefined) found.delete(pid);
    else found.set(pid, stat);
  }
  return found;
}

/** Reads /proc/PID/stat. The read is synchronous because it takes microseconds, less than the thread pool overhead. */
function findStat(pid: number): ProcessStat | undefined {
  try {
    return parseProcessStat(readFileSync(`/proc/${pid}/stat`, 'utf8'));
  } catch {
    return undefined;
  }
}

/** Returns the descendants of `rootPid` in `processes`. This is the pure part of `findDescendants`. */
export function descendantsOf(
  rootPid: number,
  processes: ReadonlyMap<number, ProcessStat>,
): ReadonlyMap<number, ProcessStat> {
  const childrenOf = new Map<number, number[]>();
  for (const [pid, { parentPid }] of processes) getOrInsert(childrenOf, parentPid, () => []).push(pid);
  const found = new Map<number, ProcessStat>();
  for (const pending = [rootPid]; pending.length > 0;)
    for (const pid of childrenOf.get(pending.pop() ?? 0) ?? []) {
      const stat = processes.get(pid);
      if (stat === undefined || found.has(pid)) continue;
      found.set(pid, stat);
      pending.push(pid);
    }
  return found;
}

export function cpuTimesOf({ userTicks, systemTicks }: ProcessStat): {
  readonly userSecs: number;
  readonly systemSecs: number;
} {
  return { userSecs: userTicks / TICKS_PER_SEC, systemSecs: systemTicks / TICKS_PER_SEC };
}

export function residentBytesOf({ residentPages }: ProcessStat): number {
  return residentPages * pageBytes();
}
