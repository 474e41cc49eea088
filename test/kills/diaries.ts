/**
 * Lifecycle logs ("diaries") that tasks write themselves with witness.sh, in files that the agent does not know about.
 */
import { type FSWatcher, mkdirSync, readFileSync, watch } from 'node:fs';
import { join } from 'node:path';
import { type LifecycleEvents, sequenceOf } from './sightings.js';

export interface Diary {
  /** How many times the task started. */
  readonly begins: number;
  /** Whether the task received a termination signal. */
  readonly wasAsked: boolean;
  /** The status that the task was about to exit with. */
  readonly end?: number | undefined;
}

/** The file name suffix for the diary of an executor process. */
const PROGRAM = '.program';

export class Diaries {
  readonly #watcher: FSWatcher;

  constructor(
    private readonly dir: string,
    private readonly sightings: LifecycleEvents,
  ) {
    mkdirSync(dir);
    this.#watcher = watch(dir, (_, name) => {
      if (name !== null) this.#look(name);
    });
  }

  /** Returns the diary path of a task, or of an executor process if `ofProgram` is set. */
  path(id: string, ofProgram = false): string {
    return join(this.dir, `${id}${ofProgram ? PROGRAM : ''}`);
  }

  read(taskId: string): Diary {
    const lines = linesOf(this.path(taskId));
    const end = lines.find((line) => line.startsWith('end '));
    return {
      begins: lines.filter((line) => line === 'begin').length,
      wasAsked: lines.includes('asked'),
      end: end === undefined ? undefined : Number(end.slice('end '.length)),
    };
  }

  close(): void {
    this.#watcher.close();
  }

  #look(name: string): void {
    const sequence = sequenceOf(name);
    if (name.endsWith(PROGRAM)) {
      this.sightings.report(sequence, 'subscribing');
      return;
    }
    const { begins, wasAsked, end } = this.read(name);
    if (begins > 0) this.sightings.report(sequence, 'began');
    if (wasAsked) this.sightings.report(sequence, 'asked');
    if (end !== undefined) this.sightings.report(sequence, 'ended');
  }
}

function linesOf(path: string): readonly string[] {
  try {
    return readFileSync(path, 'utf8').split('\n');
  } catch {
    return [];
  }
}
