/**
 * Tracks a container's init process on the host, the only sign of life while Docker is unavailable. It is persisted
 * because Docker may also be down when the agent restarts.
 */
import { readFile, writeFile } from 'node:fs/promises';
import { isSameProcess, readProcessStat } from '../process/process-tree.js';
import type { EngineContainer } from './engine/engine.js';

export interface InitProcessIdentity {
  readonly pid: number;
  readonly startTicks: number;
  readonly bootId: string;
}

/** Returns the init process, or undefined if it has exited or Docker uses another pid namespace. */
export async function findInitProcess(
  { Id, State: { Pid: pid } }: EngineContainer,
  bootId: string,
): Promise<InitProcessIdentity | undefined> {
  const cgroups = await readFile(`/proc/${pid}/cgroup`, 'utf8').catch(() => '');
  const stat = cgroups.includes(Id) ? await readProcessStat(pid) : undefined;
  return stat && { pid, startTicks: stat.startTicks, bootId };
}

/**
 * Writes the identity of the container's init process to `path` as JSON, ignoring errors. supervisor/docker-output.c
 * depends on the order of the keys.
 */
export async function saveInitProcess(path: string, process: InitProcessIdentity): Promise<void> {
  await writeFile(path, JSON.stringify(process, ['pid', 'startTicks', 'bootId']), { mode: 0o600 }).catch(
    () => undefined,
  );
}

export async function loadInitProcess(path: string): Promise<InitProcessIdentity | undefined> {
  try {
    return JSON.parse(await readFile(path, 'utf8')) as InitProcessIdentity;
  } catch {
    return undefined;
  }
}

export async function isRunning(
  { bootId, pid, startTicks }: InitProcessIdentity,
  currentBootId: string,
): Promise<boolean> {
  return bootId === currentBootId && (await isSameProcess(pid, startTicks));
}
