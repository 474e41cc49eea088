/**
 * Tracks the agent's containers through their supervisor records, and finds their processes so that the test can kill
 * them.
 */
import { existsSync, type FSWatcher, readFileSync, watch } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { type ContainerRecord, findContainerRecord, findStatusRecord } from '../../src/runtime/state/records.js';
import { type LifecycleEvents, sequenceOf } from './lifecycle-events.js';

/** How long to wait for the record file after its directory appears. An aborted launch never writes one. */
const RECORD_MS = 2_000;
const POLL_MS = 1;

export class Containers {
  /** The newest record of each sequence. */
  readonly #records = new Map<string, ContainerRecord>();
  readonly #watcher: FSWatcher;

  constructor(
    private readonly dir: string,
    private readonly lifecycleEvents: LifecycleEvents,
  ) {
    this.#watcher = watch(dir, (_, id) => {
      if (id !== null) void this.#await(id);
    });
  }

  close(): void {
    this.#watcher.close();
  }

  /**
   * Returns whether the container's exit status is written, or undefined if there is no container or it was removed.
   */
  hasEnded(sequence: string): boolean | undefined {
    const record = this.#records.get(sequence);
    const dir = record === undefined ? undefined : join(this.dir, record.containerId);
    return dir === undefined || !existsSync(dir) ? undefined : findStatusRecord(dir) !== undefined;
  }

  /**
   * Finds a process of the sequence's container. A pid alone is never trusted: the supervisor is verified by its title,
   * and the others are found through their parent.
   */
  findProcess(sequence: string, who: 'supervisor' | 'init' | 'program'): number | undefined {
    const record = this.#records.get(sequence);
    if (record === undefined || !isSupervisor(record)) return undefined;
    if (who === 'supervisor') return record.supervisorPid;
    const init = childrenOf(record.supervisorPid)[0];
    return who === 'init' || init === undefined ? init : childrenOf(init)[0];
  }

  async #await(id: string): Promise<void> {
    const dir = join(this.dir, id);
    for (const began = performance.now(); performance.now() - began < RECORD_MS && existsSync(dir);) {
      const record = findContainerRecord(dir);
      if (record !== undefined) {
        const sequence = sequenceOf(executorOf(record));
        this.#records.set(sequence, record);
        this.lifecycleEvents.report(sequence, 'made');
        return;
      }
      await pause(POLL_MS);
    }
  }
}

function executorOf({ sandboxDir }: ContainerRecord): string {
  return /\/executors\/([^/]+)\/runs\//.exec(sandboxDir)?.[1] ?? '';
}

function isSupervisor({ containerId, supervisorPid }: ContainerRecord): boolean {
  return textOf(`/proc/${supervisorPid}/cmdline`).startsWith(`mesoctl-supervisor ${containerId}`);
}

export function childrenOf(pid: number): readonly number[] {
  return textOf(`/proc/${pid}/task/${pid}/children`).split(' ').filter(Boolean).map(Number);
}

export function nameOf(pid: number): string {
  return textOf(`/proc/${pid}/comm`).trim();
}

function textOf(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
