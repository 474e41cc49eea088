/**
 * Implements `task kill`: kills tasks of any framework and waits until they terminate. The event stream is opened
 * before the first kill, so that no termination is missed.
 *
 * Invariant: no kill is sent before all tasks are resolved and any prompt is confirmed.
 */

import { getErrorMessage, MesoError, type MesoErrorCode } from '../../../base/error.js';
import { pause } from '../../../base/system/pause.js';
import { createSharedAbortController } from '../../../base/system/shared-signal.js';
import { formatCountWithNoun, formatElapsedMs, workloadName } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { outcomeUnknownError } from '../../../client/outcome-unknown.js';
import { FORCED_KILL_REMEDY, forcedKillText } from '../../../services/api/messages/failure-remedy.js';
import { jobIdFromRunId, runIdFromTaskId } from '../../../services/records/run-id.js';
import { taskStateLabel } from '../../../views/fields/entities/task.js';
import { expiredKillGraceSeconds } from '../../../views/fields/entities/task-detail.js';
import { taskOwner } from '../../../views/fields/entities/task-owner.js';
import { taskCauseLabel } from '../../../views/fields/health/health.js';
import { replaceControlChars } from '../../../views/text/width.js';
import { isTerminalOrCompleted } from '../../../wire/task-state.js';
import { joinFailures } from '../../shared/errors/join-failures.js';
import { type ConfirmOptions, confirm } from '../../shared/input/confirm.js';
import { InterruptSignalListener } from '../../shared/input/interrupts.js';
import { formatReconnectNotice } from '../../shared/list/follow.js';
import { Progress } from '../../shared/output/progress.js';
import { fetchClusterDisplayName } from '../../shared/sessions/cluster-name.js';
import { type ClusterSession, responseTimeoutError, withinTimeout } from '../../shared/sessions/session.js';
import { type TaskTermination, TaskTerminationTracker } from '../../shared/tasks/termination-tracker.js';
import { checkTaskLiveness } from '../../shared/tasks/wait-for-termination.js';
import { tearDownDetachedFrameworks } from './detached-frameworks.js';
import { describeTarget, findKillTargets, type KillRequest, type KillTarget, stopAppCommand } from './kill-targets.js';

export interface KillOptions extends ConfirmOptions, KillRequest {
  readonly dryRun: boolean;
  /** The grace period of this kill. Undefined for the task's own. */
  readonly graceMs?: number | undefined;
  /** Whether to wait for termination. If false, the command returns once the kills are sent. */
  readonly wait: boolean;
  readonly json: boolean;
}

/** JSON output for one task, specified by docs/schemas/task-kill.json. */
interface KillResult {
  readonly id: string;
  readonly framework_id: string;
  readonly framework_name: string | null;
  /** The task's last known state. */
  readonly state: string;
  readonly hostname: string | null;
  /** Whether the task has terminated. */
  readonly ended: boolean;
  /** True if the agent is disconnected. The kill is delivered when it reconnects. */
  readonly waits_for_agent: boolean;
  readonly dry_run: boolean;
}

const KILLS_AT_ONCE = 16;
const NS_PER_MS = 1e6;

/** Kills the selected tasks and returns the exit status. */
export async function killTasks(options: KillOptions, session: ClusterSession): Promise<number> {
  const { console } = session;
  const found = await findKillTargets(options, session);
  const finished = found.filter(({ task }) => isTerminalOrCompleted(task));
  const targets = found.filter(({ task }) => !isTerminalOrCompleted(task));
  if (found.length === 0) console.printMessage(`No active task matches "${options.filter ?? ''}".`);
  if (!(await confirmKill(targets, options, session))) return 1;
  const results = finished.map((target) => resultOf(target, { ended: true, dryRun: options.dryRun }));
  if (!options.json)
    for (const target of finished)
      await console.print(
        `${target.task.task_id.value} had already terminated: ${taskStateLabel(target.task.state)}\n`,
      );
  if (options.dryRun) results.push(...(await dryRunKills(targets, options, session)));
  else {
    const killing = new KillOperation(targets, options, session);
    results.push(...(await killing.run()));
    if (killing.signal !== undefined) return 128 + killing.signal;
    noteReplacements(targets, session);
    if (options.wait) await tearDownDetachedFrameworks(found, session);
  }
  if (options.json) await console.print(`${JSON.stringify(results, null, 2)}\n`);
  return 0;
}

/** Says that killing the tasks of an app or a run does not stop the app or the run. */
function noteReplacements(targets: readonly KillTarget[], { console }: ClusterSession): void {
  const apps = targets.map(taskOwner).flatMap((owner) => (owner?.table === 'apps' ? workloadName(owner.key) : []));
  for (const app of new Set(apps))
    console.hint(`The app ${app} replaces killed tasks. To stop it: ${stopAppCommand(app)}`);
  const ofJobs = targets.filter((target) => taskOwner(target)?.table === 'jobs');
  for (const run of new Set(ofJobs.flatMap(({ task }) => runIdFromTaskId(task.task_id.value) ?? []))) {
    const job = workloadName(jobIdFromRunId(run));
    console.hint(`The job ${job} may retry killed tasks. To stop the run: ${sh`mesoctl job stop ${run}`}`);
  }
}

/** Prompts for confirmation, except for a single, exactly named task in a context that does not require it. */
async function confirmKill(
  targets: readonly KillTarget[],
  options: KillOptions,
  session: ClusterSession,
): Promise<boolean> {
  if (options.dryRun || targets.length === 0) return true;
  const guesses = targets.filter(({ partialReference }) => partialReference !== undefined);
  const isNamed = targets.length === 1 && options.filter === undefined && guesses.length === 0;
  if (isNamed && session.context?.confirm !== 'name') return true;
  const cluster = await fetchClusterDisplayName(session);
  const tasks = formatCountWithNoun(targets.length, 'task');
  return confirm(
    { text: `${describeGuesses(guesses)}Kill ${tasks} on ${cluster}?`, items: targets.map(describeTarget) },
    options,
    session,
  );
}

/** Warns about partial matches, such as `"web.1" is only a part of web.10. ` */
function describeGuesses([first, ...others]: readonly KillTarget[]): string {
  if (first === undefined) return '';
  const more =
    others.length === 0
      ? ''
      : `, and ${others.length} more ${others.length === 1 ? 'is a partial match' : 'are partial matches'}`;
  return replaceControlChars(`"${first.partialReference}" only partially matches ${first.task.task_id.value}${more}. `);
}

async function dryRunKills(
  targets: readonly KillTarget[],
  options: KillOptions,
  session: ClusterSession,
): Promise<readonly KillResult[]> {
  const { waits, refused } = await sendKills(targets, session, options);
  const accepted = targets.filter(({ key }) => !refused.has(key));
  if (!options.json)
    for (const target of accepted)
      await session.console.print(`would kill ${describeTarget(target)}${waits.has(target.key) ? WAITS : ''}\n`);
  if (refused.size > 0) throw joinFailures([...refused.values()]);
  return accepted.map((target) => resultOf(target, { dryRun: true, waitsForAgent: waits.has(target.key) }));
}

const WAITS = ', once its agent reconnects';

/** Results of the kill requests, by task key. */
interface SentKills {
  /** Tasks whose agent is disconnected. */
  readonly waits: ReadonlySet<string>;
  /** The master's error for each rejected kill. */
  readonly refused: ReadonlyMap<string, unknown>;
}

/** Error codes that concern a single task and must not abort the wait for the others. */
const PER_TASK_ERROR_CODES: ReadonlySet<MesoErrorCode> = new Set(['REFUSED', 'NOT_FOUND']);

/**
 * Sends all kills, treating an already terminated task as a success. Rejects on errors that are not specific to one
 * task.
 */
async function sendKills(
  targets: readonly KillTarget[],
  { client }: ClusterSession,
  { dryRun, graceMs }: KillOptions,
): Promise<SentKills> {
  const kill_policy =
    graceMs === undefined ? undefined : { grace_period: { nanoseconds: Math.round(graceMs * NS_PER_MS) } };
  const waits = new Set<string>();
  const refused = new Map<string, unknown>();
  const failures: unknown[] = [];
  const queue = [...targets];
  const worker = async (): Promise<void> => {
    for (let target = queue.shift(); target !== undefined; target = queue.shift()) {
      const { framework_id, task_id } = target.task;
      try {
        const answer = await client.killTask({ framework_id, task_id, kill_policy, dry_run: dryRun });
        if (answer.waits_for_agent === true) waits.add(target.key);
      } catch (error) {
        if (!(error instanceof MesoError) || !PER_TASK_ERROR_CODES.has(error.code))
          failures.push(unknownOutcomeOf(error, target));
        else if (!(await hasEnded(target, client))) refused.set(target.key, error);
      }
    }
  };
  await Promise.all(Array.from({ length: KILLS_AT_ONCE }, worker));
  if (failures.length > 0) throw joinFailures(failures);
  return { waits, refused };
}

/**
 * Warns of tasks that got SIGKILL after their grace period. Events lack the status labels, so each task is looked up. A
 * failed lookup does not fail the command, because the kills have succeeded.
 */
async function warnOfForcedKills(
  results: readonly KillResult[],
  { client, console, timeoutMs }: ClusterSession,
  { graceMs }: KillOptions,
): Promise<void> {
  const remedy = graceMs === undefined ? ` ${FORCED_KILL_REMEDY}` : '';
  const queue = results.filter(({ state }) => state === 'TASK_KILLED');
  const worker = async (signal: AbortSignal): Promise<void> => {
    for (let result = queue.shift(); result !== undefined; result = queue.shift()) {
      const { framework_id: value, id } = result;
      const request = { kind: 'TASKS', reference: id, framework_id: { value }, limit: 1 } as const;
      const [match] = (await client.find(request, { signal })).matches ?? [];
      const grace = match?.task?.task_id.value === id ? expiredKillGraceSeconds(match) : undefined;
      if (grace !== undefined)
        console.printMessage(`warning: ${replaceControlChars(id)} was ${forcedKillText(grace)}.${remedy}`);
    }
  };
  const outcomes = await withinTimeout(timeoutMs, 'the final task status', (signal) =>
    Promise.allSettled(Array.from({ length: KILLS_AT_ONCE }, () => worker(signal))),
  );
  const failure = outcomes.find((outcome) => outcome.status === 'rejected');
  if (failure !== undefined)
    console.printMessage(`cannot check for kills after the grace period: ${getErrorMessage(failure.reason)}`);
}

/** Whether the task terminated between the lookup and the kill request. */
async function hasEnded({ task }: KillTarget, client: ClusterSession['client']): Promise<boolean> {
  const { framework_id, task_id } = task;
  const { matches = [] } = await client.find({ kind: 'TASKS', reference: task_id.value, framework_id, limit: 1 });
  const now = matches[0]?.task;
  return now === undefined || now.task_id.value !== task_id.value || isTerminalOrCompleted(now);
}

/** Suggests checking the task after a lost response. Repeating a kill is harmless, but that is the user's decision. */
function unknownOutcomeOf(error: unknown, { task }: KillTarget): unknown {
  if (!(error instanceof MesoError) || error.code !== 'OUTCOME_UNKNOWN') return error;
  const { value: id } = task.task_id;
  return outcomeUnknownError(`the kill of ${id}`, error, sh`mesoctl task show ${id}`);
}

/** Sends the kills and waits for the tasks to terminate. */
class KillOperation {
  readonly #targets: ReadonlyMap<string, KillTarget>;
  readonly #options: KillOptions;
  readonly #session: ClusterSession;
  readonly #ends: TaskTerminationTracker;
  readonly #finished = createSharedAbortController();
  readonly #results = new Map<string, KillResult>();
  #refused: ReadonlyMap<string, unknown> = new Map();
  #isSent = false;
  /** Number of the signal that interrupted the wait, if any. */
  signal: number | undefined;

  constructor(targets: readonly KillTarget[], options: KillOptions, session: ClusterSession) {
    this.#targets = new Map(targets.map((target) => [target.key, target]));
    this.#options = options;
    this.#session = session;
    this.#ends = new TaskTerminationTracker(targets.map(({ task }) => task));
  }

  async run(): Promise<readonly KillResult[]> {
    if (this.#targets.size === 0) return [];
    if (!this.#options.wait) return this.#sendOnly();
    const interrupts = new InterruptSignalListener(1);
    const { console, nowMs } = this.#session;
    const progress = new Progress(console, this.#progressText(), nowMs);
    interrupts.stage(0).addEventListener('abort', () => this.#finished.abort(), { once: true });
    try {
      await Promise.race([this.#watch(progress), this.#expire()]);
    } finally {
      this.#finished.abort();
      progress.end();
      interrupts.close();
    }
    this.signal = interrupts.first?.signal;
    if (this.signal !== undefined) {
      console.printMessage(
        this.#isSent
          ? 'Stopped waiting; the kill continues. See: mesoctl task list --filter state=KILLING'
          : 'Nothing was killed.',
      );
      return [];
    }
    await warnOfForcedKills([...this.#results.values()], this.#session, this.#options);
    if (!this.#isSent && this.#ends.pending.size > 0)
      throw responseTimeoutError('the list of tasks', this.#session.timeoutMs);
    if (this.#ends.pending.size > 0) throw this.#lateError();
    if (this.#refused.size > 0) throw joinFailures([...this.#refused.values()]);
    return [...this.#targets.keys()].flatMap((key) => this.#results.get(key) ?? []);
  }

  async #sendOnly(): Promise<readonly KillResult[]> {
    const targets = [...this.#targets.values()];
    const { waits, refused } = await sendKills(targets, this.#session, this.#options);
    const sent = targets.filter(({ key }) => !refused.has(key));
    for (const target of sent) {
      const text = `${target.task.task_id.value} will be killed${waits.has(target.key) ? WAITS : ''}`;
      if (!this.#options.json) await this.#session.console.print(`${text}\n`);
    }
    if (refused.size > 0) throw joinFailures([...refused.values()]);
    return sent.map((target) => resultOf(target, { waitsForAgent: waits.has(target.key) }));
  }

  async #watch(progress: Progress): Promise<void> {
    const { client, console } = this.#session;
    for await (const event of client.watch({ kinds: ['TASKS'] }, this.#finished.signal)) {
      if (event.type === 'DISCONNECTED') {
        console.printMessage(formatReconnectNotice(event.error.message, event.retryInMs));
        continue;
      }
      // If one missing task may still run, agents are still reregistering. Recheck the others at the next heartbeat.
      let mayRun = false;
      for (const end of this.#ends.take(event)) {
        mayRun ||= event.tasks_removed === undefined && (await this.#mayRun(end));
        if (mayRun && end.task === undefined) this.#ends.expect(end.key);
        else await this.#reportTermination(end);
      }
      progress.update(this.#progressText());
      if (event.type === 'SNAPSHOT_END' && !this.#isSent) await this.#send();
      if (this.#ends.pending.size === 0) return;
    }
  }

  /** Whether a missing task may still be running on an agent that has not reregistered with a new leader. */
  async #mayRun({ key, task }: TaskTermination): Promise<boolean> {
    const target = this.#targets.get(key);
    if (task !== undefined || target === undefined) return false;
    return (await checkTaskLiveness(target.task, this.#session, this.#finished.signal)).isAwaited;
  }

  async #send(): Promise<void> {
    this.#isSent = true;
    const targets = [...this.#targets.values()].filter(({ key }) => this.#ends.pending.has(key));
    const { waits, refused } = await sendKills(targets, this.#session, this.#options);
    this.#refused = refused;
    for (const key of refused.keys()) this.#ends.drop(key);
    for (const key of waits) {
      const target = this.#targets.get(key);
      if (target !== undefined)
        this.#session.console.printMessage(
          `${target.task.task_id.value}: its agent ${target.hostname} is not connected; the kill is sent when it reconnects`,
        );
    }
  }

  async #reportTermination({ key, task }: TaskTermination): Promise<void> {
    const target = this.#targets.get(key);
    if (target === undefined) return;
    const last = task ?? target.task;
    this.#results.set(key, resultOf({ ...target, task: last }, { ended: true }));
    if (this.#options.json) return;
    const cause = task === undefined ? '' : taskCauseLabel(task);
    const state = task === undefined ? 'no longer known' : taskStateLabel(task.state);
    const why = cause === '' || task?.state === 'TASK_KILLED' ? '' : ` (${cause})`;
    await this.#session.console.print(`${last.task_id.value} terminated: ${state}${why}\n`);
  }

  async #expire(): Promise<void> {
    await pause(this.#session.timeoutMs, this.#finished.signal);
  }

  #progressText(): string {
    const left = this.#ends.pending.size;
    const total = this.#targets.size;
    const what = total === 1 ? describeOnly(this.#targets) : `${total} tasks: ${left} left`;
    return `Killing ${what} (Ctrl-C stops waiting, the kill continues)`;
  }

  #lateError(): MesoError {
    const pending = [...this.#ends.pending].flatMap((key) => this.#targets.get(key)?.task.task_id.value ?? []);
    const names =
      pending.length > 3 ? `${pending.slice(0, 3).join(', ')} and ${pending.length - 3} more` : pending.join(', ');
    const have = pending.length === 1 ? 'has' : 'have';
    return new MesoError(
      'TIMEOUT',
      `${names} ${have} not terminated within ${formatElapsedMs(this.#session.timeoutMs)}; the kill continues`,
      {
        details: { pending, ended: [...this.#results.values()] },
        suggestions: [
          '--timeout 5mins to wait longer',
          sh`mesoctl task show ${pending[0] ?? ''}`,
          ...(this.#options.graceMs === undefined ? ['--grace 10secs to send SIGKILL sooner'] : []),
        ],
      },
    );
  }
}

function describeOnly(targets: ReadonlyMap<string, KillTarget>): string {
  const [target] = targets.values();
  return target === undefined ? '' : describeTarget(target);
}

function resultOf(
  { task, hostname, frameworkName }: KillTarget,
  outcome: { readonly ended?: boolean; readonly waitsForAgent?: boolean; readonly dryRun?: boolean },
): KillResult {
  return {
    id: task.task_id.value,
    framework_id: task.framework_id.value,
    framework_name: frameworkName === '' ? null : frameworkName,
    state: task.state,
    hostname: hostname === '' ? null : hostname,
    ended: outcome.ended ?? false,
    waits_for_agent: outcome.waitsForAgent ?? false,
    dry_run: outcome.dryRun ?? false,
  };
}
