/** Prints the logs of several tasks, and prefixes each line with its task's label. */
import { getErrorMessage, isNotFound, MesoError } from '../../../base/error.js';
import { workloadName } from '../../../base/text/format.js';
import type { LabelledTaskId } from '../../../views/fields/services/log-tasks.js';
import { replaceControlChars } from '../../../views/text/width.js';
import type { Response_Match } from '../../../wire/gen/mesoctl-api.js';
import type { ServicesSession } from '../sessions/services-session.js';
import { ServicesWatch, type ServicesWatchOptions } from '../sessions/services-watch.js';
import { PrefixedLineWriter } from './labelled-lines.js';
import { findTasksSince, removedTaskSearches, type TaskSearch } from './task-history.js';
import { selectLogStreams, streamTaskLogs, type TaskLogSink, withLogSink } from './task-logs.js';

export interface LogFlags {
  readonly follow: boolean;
  readonly stdout: boolean;
  readonly stderr: boolean;
  readonly tail?: number | undefined;
  /** Skips output written before this time, in Unix ms. */
  readonly since?: number | undefined;
}

export interface LogTasks {
  readonly tasks: readonly LabelledTaskId[];
  /** Undefined prints the lines without labels. */
  readonly labelWidth: number | undefined;
}

/** The ways to find the tasks of an app, job or project. `printLogs` chooses among them by the flags. */
interface LogSource {
  /** Finds the tasks for `--since`, including those that have terminated. */
  readonly search?: (sinceMs: number) => readonly TaskSearch[] | Promise<readonly TaskSearch[]>;
  /** Selects the tasks to print once. Throws if there are none. */
  readonly list?: (out: TaskLogSink) => LogTasks | Promise<LogTasks>;
  /** Whether a listed task that cannot be read is reported and skipped, instead of failing the command. */
  readonly skipsUnreadable?: boolean;
  readonly watch?: LogWatch;
}

export interface LogWatch extends Pick<ServicesWatchOptions, 'subjectOf'> {
  readonly subject: string;
  /** Returns the tasks to follow after an event about `subject`, or undefined once the subject is deleted. */
  readonly fetchTasks: (signal: AbortSignal) => Promise<LogTasks | undefined>;
  /** Whether a failure of the watch is thrown only after the followed tasks have terminated. */
  readonly defersFailure?: boolean;
}

/** Prints the logs that the flags select from `source`, and returns the exit status. */
export function printLogs(source: LogSource, flags: LogFlags, session: ServicesSession): Promise<number> {
  const { follow, since } = flags;
  return withLogSink(async (out) => {
    const reader = new LogReader(session, flags, out);
    if (since !== undefined && source.search) await reader.readSince(await source.search(since), since);
    else if (!follow && source.list) await reader.readEach(await source.list(out), source.skipsUnreadable);
    if (follow && source.watch && !out.interrupt.aborted) await reader.follow(source.watch);
    await reader.settled();
  });
}

/**
 * Handles the failed lookup of an app or job: with `--since`, prints the logs that it has left on the agents. Throws
 * `error` if there are none, so that a caller who may not read them cannot tell that it existed.
 */
export function printRemovedLogs(
  id: string,
  error: unknown,
  flags: LogFlags & { readonly container?: string | undefined },
  session: ServicesSession,
): Promise<number> {
  const { container, since } = flags;
  if (since === undefined || workloadName(id) === '' || !(error instanceof MesoError && isNotFound(error))) throw error;
  const searches = removedTaskSearches(workloadName(id), (owner, label) =>
    owner === id && (container === undefined || label.endsWith(` ${container}`)) ? label : undefined,
  );
  return withLogSink((out) =>
    new LogReader(session, { ...flags, follow: false }, out).readSince(searches, since, error),
  );
}

/** Maximum number of tasks whose logs are followed at once. Further tasks wait until a followed task terminates. */
const MAX_FOLLOWED = 100;

export class LogReader {
  readonly #known = new Set<string>();
  readonly #readers = new Set<Promise<void>>();

  constructor(
    private readonly session: ServicesSession,
    private readonly flags: LogFlags,
    private readonly out: TaskLogSink,
  ) {}

  /**
   * Prints one task's logs, without labels if `labelWidth` is undefined. `match` holds the task and its agent if the
   * caller has already looked them up; `--follow` is then ignored.
   */
  async read({ label, taskId }: LabelledTaskId, labelWidth: number | undefined, match?: Response_Match): Promise<void> {
    const { flags, out, session } = this;
    const { since, tail } = flags;
    const follow = flags.follow && match === undefined;
    const names = selectLogStreams(flags);
    const options = { reference: taskId, framework: undefined, names, follow, match, since, tail };
    const lines = new PrefixedLineWriter(label, labelWidth ?? 0, out.write);
    const write: TaskLogSink['write'] = labelWidth === undefined ? out.write : (name, data) => lines.write(name, data);
    const printMessage = (text: string) => out.printMessage(match === undefined ? text : `${label}: ${text}`);
    await streamTaskLogs(options, { ...session.cluster, services: session.services }, { ...out, printMessage, write });
    await lines.flush();
  }

  /**
   * Prints the output of all tasks since `sinceMs`, oldest task first. With `--follow`, live tasks are read last and in
   * the background. Throws `notFound`, if given, when there is no task.
   */
  async readSince(searches: readonly TaskSearch[], sinceMs: number, notFound?: MesoError): Promise<void> {
    const { flags, out, session } = this;
    const found = await findTasksSince(searches, sinceMs, session, out.printMessage);
    const failures = [...found.failures];
    if (found.tasks.length === 0 && notFound !== undefined) {
      if (failures.length > 0) out.printMessage(`cannot search for logs on ${failures.join(', ')}`);
      throw notFound;
    }
    const width = found.tasks.reduce((max, { label }) => Math.max(max, label.length), 0);
    for (const task of found.tasks) {
      if (out.interrupt.aborted) return;
      if (flags.follow && task.isLive === true) continue;
      this.#known.add(task.taskId);
      await this.read(task, width, task.match).catch((error) => {
        if (error instanceof MesoError && error.code === 'NOT_ALLOWED') throw error;
        if (isNotFound(error)) out.printMessage(getErrorMessage(error));
        else failures.push(`${task.match.agent?.hostname} (${getErrorMessage(error)})`);
      });
    }
    this.start(found.tasks, width);
    if (found.tasks.length + failures.length === 0) out.printMessage('no matching task has output since that time');
    if (failures.length === 0) return;
    const message = replaceControlChars(`the output may be incomplete: cannot read logs on ${failures.join(', ')}`);
    if (!flags.follow) throw new MesoError('AGENT_UNREACHABLE', message, { suggestions: ['mesoctl agent list'] });
    out.printMessage(message);
  }

  async readEach({ labelWidth, tasks }: LogTasks, skipsUnreadable = false): Promise<void> {
    for (const task of tasks) {
      if (this.out.interrupt.aborted) return;
      if (skipsUnreadable) this.start([task], labelWidth);
      else await this.read(task, labelWidth);
      await this.settled();
    }
  }

  /** Starts readers as tasks appear, until a signal arrives or the subject is deleted. */
  async follow({ defersFailure = false, fetchTasks, subject, subjectOf }: LogWatch): Promise<void> {
    const signal = this.out.interrupt;
    const watch = await ServicesWatch.open({ services: this.session.services, signal, subjectOf });
    try {
      await watch.until(subject, fetchTasks, (now) => (now ? void this.start(now.tasks, now.labelWidth) : true));
    } catch (error) {
      if (!signal.aborted) throw error;
    } finally {
      watch.close();
      if (defersFailure) await this.settled();
    }
  }

  /** Starts a background reader for each new task, up to MAX_FOLLOWED. Errors are printed, not thrown. */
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
