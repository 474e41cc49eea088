/** Copies the logs of several tasks, each line after the label of its task. */
import { getErrorMessage } from '../../base/error.js';
import type { LabelledTaskId } from '../../views/fields/services/log-tasks.js';
import { PrefixedLineWriter } from '../launch/labelled-lines.js';
import type { ServicesSession } from '../services/services-session.js';
import { selectLogStreams, streamTaskLogs, type TaskLogSink } from '../task/task-logs.js';

export interface LogFlags {
  readonly follow: boolean;
  readonly stdout: boolean;
  readonly stderr: boolean;
  readonly tail?: number | undefined;
}

/** Maximum number of tasks that are followed concurrently. Others are picked up as these terminate. */
const MAX_FOLLOWED = 100;

export class LogReader {
  readonly #known = new Set<string>();
  readonly #readers = new Set<Promise<void>>();

  constructor(
    private readonly session: ServicesSession,
    private readonly flags: LogFlags,
    private readonly out: TaskLogSink,
  ) {}

  /** Copies one task's logs. Lines have no label if `labelWidth` is undefined. */
  async read({ label, taskId }: LabelledTaskId, labelWidth: number | undefined): Promise<void> {
    const { flags, out, session } = this;
    const { follow, tail } = flags;
    const options = { reference: taskId, framework: undefined, names: selectLogStreams(flags), follow, tail };
    const lines = new PrefixedLineWriter(label, labelWidth ?? 0, out.write);
    const write: TaskLogSink['write'] = labelWidth === undefined ? out.write : (name, data) => lines.write(name, data);
    await streamTaskLogs(options, { ...session.cluster, services: session.services }, { ...out, write });
    await lines.flush();
  }

  /** Reads, in the background, those tasks that it has not started to read before. A failure is only printed. */
  start(tasks: readonly LabelledTaskId[], labelWidth: number | undefined): void {
    for (const task of tasks) {
      if (this.#known.has(task.taskId) || this.#readers.size >= MAX_FOLLOWED) continue;
      this.#known.add(task.taskId);
      const reader = this.read(task, labelWidth)
        .catch((error) => this.out.printMessage(`${task.label}: ${getErrorMessage(error)}`))
        .finally(() => this.#readers.delete(reader));
      this.#readers.add(reader);
    }
  }

  async settled(): Promise<void> {
    await Promise.all(this.#readers);
  }
}
