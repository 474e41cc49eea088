/** The containers of the agent as they come, by the records of their supervisors; and their processes, to be killed. */
import { existsSync, type FSWatcher, readFileSync, watch } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { type ContainerRecord, findContainerRecord, findStatusRecord } from '../../src/runtime/state/records.js';
import { type Sightings, sequenceOf } from './sightings.js';

/** From the directory of a record to its file; a launch that was given up never has one. */
const RECORD_MS = 2_000;
const LOOK_MS = 1;

export class Containers {
  /** By sequence: the newest. */
  readonly #records = new Map<string, ContainerRecord>();
  readonly #watcher: FSWatcher;

  constructor(
    private readonly dir: string,
    private readonly sightings: Sightings,
  ) {
    this.#watcher = watch(dir, (_, id) => {
      if (id !== null) void this.#await(id);
    });
  }

  close(): void {
    this.#watcher.close();
  }

  /** Its status is written; undefined: no container, or it is gone. */
  hasEnded(sequence: string): boolean | undefined {
    const record = this.#records.get(sequence);
    const dir = record === undefined ? undefined : join(this.dir, record.containerId);
    return dir === undefined || !existsSync(dir) ? undefined : findStatusRecord(dir) !== undefined;
  }

  /** Each is found by its parent, and the supervisor by its title: no number is trusted alone. */
  findProcess(sequence: string, who: 'supervisor' | 'init' | 'program'): number | undefined {
    const record = this.#records.get(sequence);
    if (record === undefined || !isSupervisor(record)) return undefined;
    if (who === 'supervisor') return record.supervisorPid;
    const init = childrenOf(record.supervisorPid)[0];
    return who === 'init' || init === undefined ? init : childrenOf(init)[0];
  }

  async #await(id: string): Promise<void> {
    const dir = join(this.dir, id);
    for (const began = performance.now(); performance.now() - began < RECORD_MS && existsSync(dir); ) {
      const record = findContainerRecord(dir);
      if (record !== undefined) {
        const sequence = sequenceOf(executorOf(record));
        this.#records.set(sequence, record);
        this.sightings.report(sequence, 'made');
        return;
      }
      await pause(LOOK_MS);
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
