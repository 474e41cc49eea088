/**
 * Builds task commands for the mixed-version test, and reads the traces that they write outside the daemons'
 * directories.
 */
import { execFileSync } from 'node:child_process';
import { closeSync, constants, mkdirSync, openSync, readFileSync, writeFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { findProcesses } from '../harness/process.mjs';

/** Number of `began` and `ended` lines that a task wrote. */
export interface Trace {
  began: number;
  ended: number;
}

export class Evidence {
  readonly file: string;
  readonly #dir: string;

  constructor(dir: string) {
    this.#dir = dir;
    this.file = join(dir, 'tasks.txt');
    mkdirSync(dir);
    writeFileSync(this.file, '');
  }

  shortCommand(id: string, seconds: number): string {
    return this.#traced(id, `sleep ${seconds.toFixed(2)}`);
  }

  /** Returns a command that runs as a single shell and blocks without using CPU until `release`. */
  longCommand(id: string): string {
    execFileSync('mkfifo', [this.#pipeOf(id)]);
    return this.#traced(id, `read line < '${this.#pipeOf(id)}'`);
  }

  /** Lets a long task finish. Does nothing if it has already exited. */
  release(id: string): void {
    try {
      const pipe = openSync(this.#pipeOf(id), constants.O_WRONLY | constants.O_NONBLOCK);
      writeSync(pipe, '\n');
      closeSync(pipe);
    } catch (error) {
      // ENXIO means that the FIFO has no reader.
      if ((error as NodeJS.ErrnoException).code !== 'ENXIO') throw error;
    }
  }

  /** Returns the host pids of a long task's shells. Inside their pid namespaces, all shells have the same pid. */
  pidsOf(id: string): readonly number[] {
    return findProcesses(this.#pipeOf(id)).filter(isShell);
  }

  /** Returns the pids of all task processes. */
  processes(): readonly number[] {
    return findProcesses(this.file);
  }

  read(): ReadonlyMap<string, Trace> {
    const traces = new Map<string, Trace>();
    for (const [, what, id = ''] of readFileSync(this.file, 'utf8').matchAll(/^(began|ended) (.+)$/gm)) {
      const trace = traces.get(id) ?? { began: 0, ended: 0 };
      trace[what as keyof Trace] += 1;
      traces.set(id, trace);
    }
    return traces;
  }

  #traced(id: string, command: string): string {
    return `echo began ${id} >> '${this.file}' && ${command} && echo ended ${id} >> '${this.file}'`;
  }

  #pipeOf(id: string): string {
    return join(this.#dir, `${id}.pipe`);
  }
}

function isShell(pid: number): boolean {
  try {
    return readFileSync(`/proc/${pid}/comm`, 'utf8') === 'sh\n';
  } catch {
    return false;
  }
}
