/**
 * The first part of `agent drain`: deactivates the agent, has the services scheduler move its instances, and waits.
 * Every step is idempotent, so the command survives failovers and can be run again after an interrupt.
 */
import { MesoError } from '../../../base/error.js';
import { pause } from '../../../base/system/pause.js';
import { formatElapsedMs } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import type { EvacuatedTask } from '../../../services/api/reports.js';
import type { ServicesClient } from '../../../services/api/services-client.js';
import type { Agent } from '../../../wire/gen/mesoctl-api.js';
import { InterruptSignalListener } from '../../shared/input/interrupts.js';
import { Progress } from '../../shared/output/progress.js';
import { NON_DESTRUCTIVE } from '../../shared/sessions/deleted-names.js';
import { AGENT_REFERENCE_KIND, resolveReference } from '../../shared/sessions/resolve-reference.js';
import { sendChange } from '../../shared/sessions/send-change.js';
import { type ClusterSession, withinTimeout } from '../../shared/sessions/session.js';
import { describeAwaited, describeObstacles, describePlan } from './evacuation-text.js';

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
  /** The number of the signal that interrupted the wait. The agent must not be drained then. */
  readonly interruptedBy?: number | undefined;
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
 * Prints what is going to move, and changes nothing. Returns undefined if the agent has no apps or jobs. It does the
 * same with a warning if they cannot be moved, because a drain must also work without a scheduler.
 */
export async function planEvacuation(
  agent: Agent,
  options: EvacuationOptions,
  session: ClusterSession,
): Promise<Evacuation | undefined> {
  if (agent.usage?.tasks === 0 || NOTHING_TO_MOVE.has(agent.state)) return undefined;
  try {
    return await withinTimeout(session.timeoutMs, 'the built-in scheduler', async (signal) => {
      const scheduler = await options.findScheduler();
      const { tasks = [] } = (await scheduler?.evacuation(agent.agent_id.value, signal)) ?? {};
      if (scheduler === undefined || tasks.length === 0) return undefined;
      for (const line of describePlan(tasks, options.deadlineMs)) session.console.printMessage(line);
      return new Evacuation(agent, tasks, scheduler, options, session);
    });
  } catch (error) {
    if (!(error instanceof MesoError)) throw error;
    warnNotMoved(error, session);
    return undefined;
  }
}

function warnNotMoved({ message }: MesoError, { console }: ClusterSession): void {
  console.printMessage(`mesoctl: warning: cannot move apps first, so the drain kills their instances: ${message}`);
}

class Evacuation {
  readonly #printed = new Set<string>();
  #progress: Progress | undefined;

  constructor(
    private agent: Agent,
    private tasks: readonly EvacuatedTask[],
    private readonly scheduler: Scheduler,
    private readonly options: EvacuationOptions,
    private readonly session: ClusterSession,
  ) {}

  get movesApps(): boolean {
    return this.tasks.some(({ state }) => state === 'movable' || state === 'moving');
  }

  /** Resolves when the agent can be drained. Rejects with REFUSED if it is reactivated meanwhile. */
  async run(): Promise<EvacuationOutcome> {
    if (!(await this.#deactivate())) return { agent: this.agent, isDeadlineExpired: false };
    const interrupts = new InterruptSignalListener(1);
    const signal = interrupts.stage(0);
    this.#progress = new Progress(this.session.console, `${this.#name}: moving apps`, this.session.nowMs);
    try {
      const hasMoved = await this.#move(signal);
      if (!hasMoved)
        this.#print([
          `mesoctl: warning: --deadline ${formatElapsedMs(this.options.deadlineMs)} has expired; draining anyway`,
          ...describeObstacles(this.#awaited),
        ]);
      await this.#withdraw(signal);
      return { agent: this.agent, isDeadlineExpired: !hasMoved };
    } catch (error) {
      if (interrupts.first === undefined) throw error;
      this.#print([
        `${this.#name} is deactivated, but not drained. Moves that have begun continue.`,
        `Repeat the command to finish, or cancel with: ${sh`mesoctl agent reactivate ${this.#id}`}`,
      ]);
      return { agent: this.agent, isDeadlineExpired: false, interruptedBy: interrupts.first.signal };
    } finally {
      this.#progress.end();
      interrupts.close();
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

  /** Returns false if the ACLs allow the user to drain agents, but not to deactivate them. */
  async #deactivate(): Promise<boolean> {
    const call = { type: 'DEACTIVATE_AGENT', deactivate_agent: { agent_id: this.agent.agent_id } } as const;
    try {
      await sendChange(call, { dryRun: false, verifyCommand: sh`mesoctl agent show ${this.#id}` }, this.session);
      return true;
    } catch (error) {
      if (!(error instanceof MesoError) || error.code !== 'NOT_ALLOWED') throw error;
      warnNotMoved(error, this.session);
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
        this.#print(describeObstacles(this.#awaited));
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
    if (this.#awaited.length > 0)
      this.#progress?.update(`${this.#name}: waiting for ${describeAwaited(this.#awaited)}`);
  }

  /** Repeats `step` until it returns true, also after errors. Returns false after `limitMs`. */
  async #poll(
    limitMs: number,
    interrupt: AbortSignal,
    step: (signal: AbortSignal) => Promise<boolean>,
  ): Promise<boolean> {
    const { client, nowMs, timeoutMs } = this.session;
    const attempt = async (timeout: AbortSignal): Promise<boolean> => {
      const signal = AbortSignal.any([timeout, interrupt]);
      this.agent =
        (await resolveReference(client, AGENT_REFERENCE_KIND, this.#id, { ...NON_DESTRUCTIVE, signal })).agent ??
        this.agent;
      return this.agent.state === 'ACTIVE' || NOTHING_TO_MOVE.has(this.agent.state) || step(signal);
    };
    for (const endAt = nowMs() + limitMs; ; ) {
      const isDone = await withinTimeout(timeoutMs, 'the progress of the drain', attempt).catch((error) =>
        this.#tolerate(error),
      );
      interrupt.throwIfAborted();
      if (isDone && this.agent.state === 'ACTIVE')
        throw new MesoError('REFUSED', `the drain of ${this.#name} is cancelled: the agent was reactivated`);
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
    if (error.details.status !== 409) this.#print([`mesoctl: warning: retrying after an error: ${error.message}`]);
    return false;
  }

  /** Prints the lines that have not been printed before. */
  #print(lines: readonly string[]): void {
    for (const line of lines) {
      if (this.#printed.has(line)) continue;
      this.#printed.add(line);
      this.#progress?.printAbove(line);
    }
  }
}
