/** Connects the user's streams to the tasks of `job run -i` or `-t`, and keeps the run alive only as long as this command. */
import { getErrorMessage, MesoError } from '../../../base/error.js';
import { INTERACTIVE_LEASE_MS } from '../../../services/spec/job-spec.js';
import type { ServicesSession } from '../../shared/sessions/services-session.js';
import type { TaskConsole } from '../launch/task-console.js';
import { findContainer } from '../task/task-container.js';

const RENEWAL_MS = INTERACTIVE_LEASE_MS / 4;
const STOP_TIMEOUT_MS = 10_000;
/**
 * How long to keep reading terminal output after the task exits. Without a limit, a connection to a lost agent would
 * stay open forever.
 */
const DRAIN_MS = 5_000;

export class InteractiveRun {
  readonly #renewal = setInterval(() => void this.#act('renew', RENEWAL_MS).catch(() => undefined), RENEWAL_MS);
  #connection = new AbortController();
  #isFinished = false;

  constructor(
    private readonly runId: string,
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
    this.#isFinished = true;
    setTimeout(() => this.#connection.abort(), DRAIN_MS).unref();
  }

  /** Disconnects, and stops the run unless it has finished. Never rejects. */
  async close(): Promise<void> {
    clearInterval(this.#renewal);
    this.#connection.abort();
    if (this.#isFinished) return;
    this.#isFinished = true;
    const message = await this.#act('stop', STOP_TIMEOUT_MS).then(
      () => `stopping ${this.runId}`,
      (error) => `cannot stop ${this.runId} now: ${getErrorMessage(error)}. The scheduler stops it within two minutes`,
    );
    this.session.console.printMessage(`mesoctl: ${message}`);
  }

  #act(action: 'renew' | 'stop', timeoutMs: number) {
    return this.session.services.native.act({ kind: 'run', name: this.runId, action }, AbortSignal.timeout(timeoutMs));
  }
}
