/** Connects the user's streams to the tasks of `job run -i` or `-t`. */
import { MesoError } from '../../../base/error.js';
import type { ServicesSession } from '../../shared/sessions/services-session.js';
import type { TaskConsole } from '../launch/task-console.js';
import { findContainer } from '../task/task-container.js';

/**
 * How long to keep reading terminal output after the task exits. Without a limit, a connection to a lost agent would
 * stay open forever.
 */
const DRAIN_MS = 5_000;

export class InteractiveRun {
  #connection = new AbortController();

  constructor(
    private readonly console: TaskConsole,
    private readonly session: ServicesSession,
  ) {}

  /** Attaches to a task, and detaches from the previous one. `readLogs` prints its output if the terminal does not. */
  async join(taskId: string, readLogs: () => Promise<void>): Promise<void> {
    this.#connection.abort();
    this.#connection = new AbortController();
    const { signal } = this.#connection;
    const logs = this.console.showsOutput ? undefined : readLogs();
    const task = await findContainer({ reference: taskId, framework: undefined }, this.session.cluster).catch(
      (error) => {
        // Ignores REFUSED, which means that the task has already exited. Its output is then read from its logs.
        if (!(error instanceof MesoError && error.code === 'REFUSED')) throw error;
      },
    );
    const hasJoined = task && !signal.aborted && (await this.console.join(task.address, task.containerId, signal));
    await (logs ?? (hasJoined ? undefined : readLogs()));
  }

  markFinished(): void {
    setTimeout(() => this.#connection.abort(), DRAIN_MS).unref();
  }

  disconnect(): void {
    this.#connection.abort();
  }
}
