/**
 * Implements `app logs`: prints the output of an app's tasks, with each line labelled by instance. With -f it also
 * follows later instances, so a new version is shown from its first line.
 */

import { MesoError } from '../../../base/error.js';
import { formatAgeSince, workloadName } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import type { AppReport } from '../../../services/api/reports.js';
import { formatContainerTaskId, parseTaskId } from '../../../services/records/instance-id.js';
import { absoluteId } from '../../../services/spec/app-id.js';
import { findAppAndInstance, resolveMemberIndex } from '../../../views/fields/services/app-name.js';
import type { LabelledTaskId } from '../../../views/fields/services/log-tasks.js';
import {
  findNewlyFailedTask,
  lastEndedTasks,
  listEndedTasks,
  listHostsNotReregistered,
  listTasksWithLogs,
  maxLogLabelWidth,
} from '../../../views/fields/services/log-tasks.js';
import { refuseUnknownContainer } from '../../../views/fields/services/pod-containers.js';
import { replaceControlChars } from '../../../views/text/width.js';
import {
  type LogFlags,
  type LogTasks,
  type LogWatch,
  printLogs,
  printRemovedLogs,
} from '../../shared/logs/log-reader.js';
import { appTaskSearch, type TaskSearch } from '../../shared/logs/task-history.js';
import type { TaskLogSink } from '../../shared/logs/task-logs.js';
import {
  type ServicesSession,
  type ServicesSessionFlags,
  withServicesSession,
} from '../../shared/sessions/services-session.js';
import { withinTimeout } from '../../shared/sessions/session.js';

export interface AppLogFlags extends ServicesSessionFlags, LogFlags {
  readonly previous?: boolean | undefined;
  readonly container?: string | undefined;
}

/** Prints the logs of `target` (APP or APP/INSTANCE) and returns the exit status. */
export function showAppLogs(target: string, flags: AppLogFlags): Promise<number> {
  return withServicesSession(flags, async (session) => {
    const { timeoutMs } = session.cluster;
    const apps = await withinTimeout(timeoutMs, 'the list of apps', (signal) => session.services.apps(signal));
    let app: AppReport;
    let instance: string | undefined;
    try {
      ({ app, instance } = findAppAndInstance(apps, target));
    } catch (error) {
      return printRemovedLogs(absoluteId(target), error, flags, session);
    }
    const report = await withinTimeout(timeoutMs, 'the app', (signal) => session.services.app(app.id, signal));
    if (report === undefined) throw new MesoError('NOT_FOUND', `app "${workloadName(app.id)}" no longer exists`);
    refuseUnknownContainer(report, flags.container);
    const source = new AppLogSource(session, report, resolveMemberIndex(report, instance), flags.container);
    return printLogs(flags.previous === true ? { list: (out) => source.listPrevious(out) } : source, flags, session);
  });
}

class AppLogSource {
  constructor(
    private readonly session: ServicesSession,
    private readonly report: AppReport,
    /** UUID prefix of the selected instance. Undefined selects all instances. */
    private readonly instance: string | undefined,
    private readonly container: string | undefined,
  ) {}

  /** Selects the running tasks, or else those that terminated last. */
  list(out: TaskLogSink): LogTasks {
    const { instance, report } = this;
    const name = workloadName(report.id);
    const tasks = this.#chosen(listTasksWithLogs(report, instance));
    const absent = listHostsNotReregistered(report, instance);
    if (absent.length > 0) {
      const message = `cannot read the logs of ${name} on ${replaceControlChars(absent.join(', '))}: not connected to the master`;
      if (tasks.length === 0)
        throw new MesoError('AGENT_UNREACHABLE', message, { suggestions: ['mesoctl agent list'] });
      out.printMessage(message);
    }
    if (tasks.length > 0) return this.#labelled(tasks);
    const ended = this.#lastEnded();
    const missing = instance === undefined ? `${name} has not run yet` : `${name} has no instance ${instance}`;
    if (ended.length === 0) throw new MesoError('NOT_FOUND', missing, { suggestions: [sh`mesoctl app show ${name}`] });
    out.printMessage(`${this.#subject} is not running; showing the logs of its last task`);
    return this.#labelled(ended);
  }

  search(sinceMs: number): TaskSearch[] {
    const search = appTaskSearch(this.report, sinceMs, this.instance);
    return [{ ...search, labelOf: (taskId) => this.#chosen([{ taskId, label: '' }])[0] && search.labelOf(taskId) }];
  }

  /** Selects the task that terminated last, even if others are running. */
  listPrevious(out: TaskLogSink): LogTasks {
    const { instance, report, session } = this;
    const name = workloadName(report.id);
    const tasks = this.#lastEnded();
    if (tasks.length === 0)
      throw new MesoError('NOT_FOUND', `cannot show previous logs: ${this.#subject} has no recently terminated task`, {
        suggestions: [sh`mesoctl app logs ${name}`, sh`mesoctl app show ${name}`],
      });
    const ageOf = (at: number) => formatAgeSince(at / 1000, session.nowMs() / 1000);
    const endedTasks = listEndedTasks(report);
    for (const { label, taskId } of tasks) {
      const end = endedTasks.find((task) => task.taskId === taskId);
      if (end !== undefined)
        out.printMessage(`${label} terminated ${ageOf(end.at)} ago: ${replaceControlChars(end.message || end.state)}`);
    }
    const { lastFailure } = report;
    const isFailureShown = lastEndedTasks(report, undefined).some(({ taskId }) => taskId === lastFailure?.taskId);
    if (lastFailure !== undefined && !isFailureShown && instance === undefined)
      out.printMessage(
        `another task failed ${ageOf(lastFailure.at)} ago: ${sh`mesoctl task logs ${lastFailure.taskId} --stderr`}`,
      );
    return this.#labelled(tasks);
  }

  get watch(): LogWatch {
    const { container, instance, report, session } = this;
    const isAlone = instance !== undefined && (report.spec.pod === undefined || container !== undefined);
    return {
      subject: report.id,
      subjectOf: ({ body: { appId, runSpecId } }) => [appId, runSpecId].find((id) => typeof id === 'string'),
      defersFailure: true,
      fetchTasks: async (signal) => {
        const now = await session.services.app(report.id, signal);
        if (now === undefined) return undefined;
        const tasks = [...findNewlyFailedTask(report, now, instance), ...listTasksWithLogs(now, instance)];
        return { tasks: this.#chosen(tasks), labelWidth: isAlone ? undefined : maxLogLabelWidth(now) };
      },
    };
  }

  #labelled(tasks: readonly LabelledTaskId[]): LogTasks {
    return { tasks, labelWidth: tasks.length > 1 ? maxLogLabelWidth(this.report) : undefined };
  }

  #chosen(tasks: readonly LabelledTaskId[]): LabelledTaskId[] {
    const { container } = this;
    return tasks.filter(({ taskId }) => container === undefined || parseTaskId(taskId)?.container === container);
  }

  #lastEnded(): LabelledTaskId[] {
    const { container, instance, report } = this;
    const ended = lastEndedTasks(report, instance);
    const chosen = this.#chosen(ended);
    if (chosen.length > 0 || container === undefined) return chosen;
    // The last failure names only one container of a pod, so derive the requested container's task from it.
    return ended.slice(0, 1).map(({ label, taskId }) => {
      const name = parseTaskId(taskId);
      return { label, taskId: name === undefined ? taskId : formatContainerTaskId(name, container) };
    });
  }

  get #subject(): string {
    return [workloadName(this.report.id), this.instance].filter(Boolean).join('/');
  }
}
