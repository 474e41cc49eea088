/** Merges the log tails of an app's tasks into one labelled log. */

import { MAX_FOLLOWED_TASKS } from '../fields/services/log-tasks.js';
import type { AppLogTask } from '../fields/services/service-rows.js';
import { MergedLog } from './merged-log.js';
import { followTaskLog } from './task-log.js';
import type { AgentAccessDeps } from './task-usage.js';
import type { LogState, ViewClock } from './ui-commands.js';

const LIMITS = { maxLines: 2_000, initialLines: 50 };
const PUBLISH_INTERVAL_MS = 250;
/** Many files are polled at once, so each is polled less often than the log of a single task. */
const MIN_POLL_MS = 1_000;
const STREAMS = ['stdout', 'stderr'] as const;

interface AppLogSource {
  /** Returns the tasks to follow now. */
  readonly tasks: () => readonly AppLogTask[];
  /** Undefined selects both streams. */
  readonly file?: (typeof STREAMS)[number] | undefined;
}

/** Follows the tasks as they come and go, until `signal` aborts. Errors appear as lines of the log. */
export async function followAppLog(
  { clock, connect, model }: AgentAccessDeps,
  { file, tasks }: AppLogSource,
  onState: (state: LogState) => void,
  signal: AbortSignal,
): Promise<void> {
  const slowClock: ViewClock = {
    unixMs: () => clock.unixMs(),
    pause: (ms, abort) => clock.pause(Math.max(ms, MIN_POLL_MS), abort),
  };
  const log = new MergedLog(LIMITS);
  const tails = new Map<string, AbortController>();
  const start = ({ isLive, key, label }: AppLogTask) => {
    const controller = new AbortController();
    tails.set(key, controller);
    for (const stream of file === undefined ? STREAMS : [file]) {
      const append = log.addSource(`${label} ${stream}${isLive ? '' : ' (failed)'}`);
      void followTaskLog(
        { clock: slowClock, connect, model },
        { taskKey: key, file: stream },
        append,
        controller.signal,
      );
    }
  };
  let published: number | undefined;
  while (!signal.aborted) {
    const wanted = tasks();
    for (const [key, controller] of tails) {
      if (wanted.some((task) => task.key === key)) continue;
      controller.abort();
      tails.delete(key);
    }
    // The scheduler can report a task before the model has it.
    for (const task of wanted) if (!tails.has(task.key) && model.tables.tasks.get(task.key)) start(task);
    const note = wanted.length < MAX_FOLLOWED_TASKS ? '' : `following the first ${MAX_FOLLOWED_TASKS} tasks`;
    if (published !== log.version)
      onState({ ...log.snapshot(), taskKey: '', file: file ?? 'log', status: 'following', note });
    published = log.version;
    await clock.pause(PUBLISH_INTERVAL_MS, signal);
  }
  for (const controller of tails.values()) controller.abort();
}
