/**
 * The first part of `agent drain`: deactivates the agent, has the services scheduler move its instances, and waits.
 * Every step is idempotent, so a drain survives failovers and can be run again after an interrupt.
 */

import { MesoError } from '../../../base/error.js';
import { pause } from '../../../base/system/pause.js';
import { formatElapsedMs } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { withinTimeout } from '../../../client/within-timeout.js';
import type { EvacuatedTask } from '../../../services/api/reports.js';
import type { ServicesClient } from '../../../services/api/services-client.js';
import { csiPluginsAmong } from '../../../wire/agent-features.js';
import type { Agent } from '../../../wire/gen/mesoctl-api.js';
import { sendChange } from '../send-change.js';
import { describeEarlyKill, describeRuns, findRunsOutlasting } from './affected-runs.js';
import { type AgentSession, fetchAgent, type Notice, type NoticeListener, note, warning } from './agent-session.js';
import {
  describeObstacles,
  describeOutages,
  describePlan,
  describeShortfalls,
  isRunningMember,
} from './evacuation-text.js';

type Scheduler = Pick<ServicesClient, 'evacuate' | 'evacuation'>;

export interface EvacuationOptions {
  readonly deadlineMs: number;
  /** Limits the wait for a moved instance to exit. */
  readonly maxGraceMs: number | undefined;
  /** Resolves to undefined if the cluster runs no services. */
  findScheduler(): Promise<Scheduler | undefined>;
  readonly pollMs?: number | undefined;
}

export interface EvacuationOutcome {
  /** The agent's latest state. */
  readonly agent: Agent;
  readonly isDeadlineExpired: boolean;
  /** Whether the monitor has interrupted the wait. The agent must not be drained then. */
  readonly isInterrupted?: boolean | undefined;
}

export interface EvacuationMonitor {
  /** Called when the agent is deactivated and the wait begins. Returns a signal that interrupts the wait. */
  readonly onWait: (deadlineMs: number) => AbortSignal;
  /** Receives the tasks that delay the drain, after each query. */
  readonly onProgress: (awaited: readonly EvacuatedTask[]) => void;
  /** Receives each distinct notice once. */
  readonly onNotice: NoticeListener;
  readonly onWaitEnd?: (() => void) | undefined;
}

export class DrainCancelledError extends MesoError {
  constructor(name: string) {
    super('REFUSED', `the drain of ${name} is cancelled: the agent was reactivated`);
  }
}

const POLL_MS = 500;
/** Delay before the first explanation of a wait. Most instances are replaced sooner. */
const EXPLAIN_AFTER_MS = 5_000;
const EXPLAIN_INTERVAL_MS = 15_000;
/** Limits the wait for load balancers to drop the instances that have not moved. */
const MAX_WITHDRAWAL_MS = 60_000;
/** Agent states in which tasks are already being killed or replaced. */
const NOTHING_TO_MOVE: ReadonlySet<Agent['state']> = new Set(['DRAINING', 'DRAINED', 'UNREACHABLE']);

/**
 * Reports what is going to move, and changes nothing. Returns undefined if the agent has no apps, jobs or network volumes.
 * If they cannot be moved, it reports a warning and returns `failed`, because a drain must also work without a scheduler.
 */
export async function planEvacuation(
  agent: Agent,
  options: EvacuationOptions,
  onNotice: NoticeListener,
  session: AgentSession,
): Promise<Evacuation | 'failed' | undefined> {
  // The volume of a stopped service stays mounted without a task.
  const isEmpty = agent.usage?.tasks === 0 && csiPluginsAmong(agent.features).length === 0;
  if (isEmpty || NOTHING_TO_MOVE.has(agent.state)) return undefined;
  try {
    return await withinTimeout(session.timeoutMs, 'the built-in scheduler', async (signal) => {
      const scheduler = await options.findScheduler();
      const { tasks = [] } = (await scheduler?.evacuation(agent.agent_id.value, signal)) ?? {};
      if (scheduler === undefined || tasks.length === 0) return undefined;
      for (const line of describePlan(tasks, options.deadlineMs)) onNotice(note(line));
      for (const line of describeShortfalls(tasks)) onNotice(warning(line));
      const runs = findRunsOutlasting(tasks, options.deadlineMs);
      if (runs.length > 0) onNotice(warning(describeEarlyKill(runs, options.deadlineMs)));
      for (const line of describeRuns(runs)) onNotice(note(line));
      return new Evacuation(agent, tasks, scheduler, options, session);
    });
  } catch (error) {
    if (!(error instanceof MesoError)) throw error;
    onNotice(notMovedWarning(error));
    return 'failed';
  }
}

function notMovedWarning({ message }: MesoError): Notice {
  return warning(`cannot move apps first, so the drain kills their instances: ${message}`);
}

export class Evacuation {
  readonly #reported = new Set<string>();
  #monitor: EvacuationMonitor | undefined;

  constructor(
    private agent: Agent,
    private tasks: readonly EvacuatedTask[],
    private readonly scheduler: Scheduler,
    private readonly options: EvacuationOptions,
    private readonly session: AgentSession,
  ) {}

  get movesApps(): boolean {
    return this.tasks.some((task) => (task.state === 'movable' && !isRunningMember(task)) || task.state === 'moving');
  }

  get movesVolumes(): boolean {
    return this.tasks.some(({ networkMove }) => networkMove !== undefined);
  }

  get outages(): readonly string[] {
    return describeOutages(this.tasks);
  }

  /**
   * Resolves when the agent can be drained. Rejects with `DrainCancelledError` if it is reactivated meanwhile, and with
   * `REFUSED` if its members still run at the deadline.
   */
  async run(monitor: EvacuationMonitor): Promise<EvacuationOutcome> {
    this.#monitor = monitor;
    if (!(await this.#deactivate())) return { agent: this.agent, isDeadlineExpired: false };
    const signal = monitor.onWait(this.options.deadlineMs);
    try {
      const hasMoved = await this.#move(signal);
      if (!hasMoved && this.tasks.some(isRunningMember)) throw this.#membersRemainError();
      if (!hasMoved)
        this.#report([
          warning(`--deadline ${formatElapsedMs(this.options.deadlineMs)} has expired; draining anyway`),
          ...describeObstacles(this.#awaited).map(note),
        ]);
      await this.#withdraw(signal);
      return { agent: this.agent, isDeadlineExpired: !hasMoved };
    } catch (error) {
      if (!signal.aborted) throw error;
      return { agent: this.agent, isDeadlineExpired: false, isInterrupted: true };
    } finally {
      monitor.onWaitEnd?.();
    }
  }

  get #id(): string {
    return this.agent.agent_id.value;
  }

  get #name(): string {
    return this.agent.hostname || this.#id;
  }

  /** The tasks that delay the drain. A disconnected agent reports no exit, so none is awaited. */
  get #awaited(): readonly EvacuatedTask[] {
    const graceMs = this.agent.state === 'DEACTIVATED' ? (this.options.maxGraceMs ?? Number.POSITIVE_INFINITY) : 0;
    return this.tasks.filter((task) =>
      task.state === 'stopping' ? task.killInMs + graceMs > 0 : task.state !== 'staying',
    );
  }

  #membersRemainError(): MesoError {
    const causes = describeObstacles(this.tasks.filter(isRunningMember));
    const cause = causes.join(', and ') || 'the scheduler has not stopped its members';
    return new MesoError(
      'REFUSED',
      `${this.#name} was not drained within ${formatElapsedMs(this.options.deadlineMs)}: ${cause}. It stays deactivated. Drain it again once all members are ready, kill its tasks with --now, or cancel with: ${sh`mesoctl agent reactivate ${this.#name}`}`,
    );
  }

  /** Returns false if the ACLs allow the user to drain agents, but not to deactivate them, and no member is at stake. */
  async #deactivate(): Promise<boolean> {
    const call = { type: 'DEACTIVATE_AGENT', deactivate_agent: { agent_id: this.agent.agent_id } } as const;
    try {
      await sendChange(call, { dryRun: false, verifyCommand: sh`mesoctl agent show ${this.#id}` }, this.session);
      return true;
    } catch (error) {
      if (!(error instanceof MesoError) || error.code !== 'NOT_ALLOWED' || this.tasks.some(isRunningMember))
        throw error;
      this.#report([notMovedWarning(error)]);
      return false;
    }
  }

  /** Returns false if the deadline expires first. */
  #move(interrupt: AbortSignal): Promise<boolean> {
    const { nowMs } = this.session;
    let explainAt = nowMs() + EXPLAIN_AFTER_MS;
    return this.#poll(this.options.deadlineMs, interrupt, async (signal) => {
      if (this.tasks.some(({ state }) => state === 'movable')) await this.scheduler.evacuate(this.#id, 'move', signal);
      await this.#readTasks(signal);
      if (nowMs() >= explainAt) {
        explainAt = nowMs() + EXPLAIN_INTERVAL_MS;
        this.#report(describeObstacles(this.#awaited).map(note));
      }
      return this.#awaited.length === 0;
    });
  }

  /** Takes the remaining instances out of service discovery, so that requests go to their peers before the drain kills them. */
  async #withdraw(interrupt: AbortSignal): Promise<void> {
    let isWithdrawn = this.tasks.length === 0;
    await this.#poll(MAX_WITHDRAWAL_MS, interrupt, async (signal) => {
      if (!isWithdrawn) await this.scheduler.evacuate(this.#id, 'withdraw', signal);
      isWithdrawn = true;
      await this.#readTasks(signal);
      return !this.tasks.some((task) => task.state === 'stopping' && task.killInMs > 0);
    });
  }

  async #readTasks(signal: AbortSignal): Promise<void> {
    this.tasks = (await this.scheduler.evacuation(this.#id, signal)).tasks;
    this.#monitor?.onProgress(this.#awaited);
  }

  /** Repeats `step` until it returns true, also after errors. Returns false after `limitMs`. */
  async #poll(
    limitMs: number,
    interrupt: AbortSignal,
    step: (signal: AbortSignal) => Promise<boolean>,
  ): Promise<boolean> {
    const { nowMs, timeoutMs } = this.session;
    const attempt = async (timeout: AbortSignal): Promise<boolean> => {
      const signal = AbortSignal.any([timeout, interrupt]);
      this.agent = await fetchAgent(this.session, this.#id, signal);
      return this.agent.state === 'ACTIVE' || NOTHING_TO_MOVE.has(this.agent.state) || step(signal);
    };
    for (const endAt = nowMs() + limitMs; ;) {
      const isDone = await withinTimeout(timeoutMs, 'the progress of the drain', attempt).catch((error) =>
        this.#tolerate(error),
      );
      interrupt.throwIfAborted();
      if (isDone && this.agent.state === 'ACTIVE') throw new DrainCancelledError(this.#name);
      if (isDone || nowMs() >= endAt) return isDone;
      await pause(this.options.pollMs ?? POLL_MS, interrupt);
      interrupt.throwIfAborted();
    }
  }

  /** Rethrows the errors that a retry cannot fix. */
  #tolerate(error: unknown): false {
    if (!(error instanceof MesoError) || ['NOT_FOUND', 'NOT_ALLOWED', 'NOT_AUTHENTICATED'].includes(error.code))
      throw error;
    // The scheduler responds with 409 until it has seen the deactivation.
    if (error.details.status !== 409) this.#report([warning(`retrying after an error: ${error.message}`)]);
    return false;
  }

  /** Reports the notices that have not been reported before. */
  #report(notices: readonly Notice[]): void {
    for (const notice of notices) {
      if (this.#reported.has(notice.text)) continue;
      this.#reported.add(notice.text);
      this.#monitor?.onNotice(notice);
    }
  }
}
