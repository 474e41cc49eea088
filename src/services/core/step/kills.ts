/**
 * Tasks that have to be killed. A KILL is repeated every 30 s until its task has ended, and at once when the connection to the master or the task's
 * agent comes back: a new leader drops KILLs for agents that have not re-registered with it.
 *
 * At most 100 KILLs are in flight for connected agents, and another 100 for disconnected ones, so a lost agent does not delay kills elsewhere.
 * The members of arrays and gangs have a third 100, because one command can stop thousands of them.
 */
import type { TimerHandle, Timers } from '../../../base/timers.js';
import { isMemberTaskId } from '../../records/run-id.js';
import type { KillRequest } from '../protocol/protocol.js';
import type { ServicesState } from '../state/services-state.js';
import type { Outbox } from './outbox.js';

const MAX_IN_FLIGHT = 100;
const RETRY_MS = 30_000;

/** The part of `ServicesContext` that the tracker uses. */
interface KillContext {
  readonly state: ServicesState;
  readonly outbox: Outbox;
  readonly timers: Timers<() => void>;
  after(delayMs: number, run: () => void): TimerHandle;
}

/** Queued and in-flight KILLs, keyed by task id. */
class KillQueue {
  readonly waiting = new Map<string, KillRequest>();
  readonly inFlight = new Map<string, { readonly kill: KillRequest; readonly retry: TimerHandle }>();
}

export class KillTracker {
  readonly #connected = new KillQueue();
  readonly #disconnected = new KillQueue();
  readonly #members = new KillQueue();
  readonly #queues = [this.#connected, this.#members, this.#disconnected];

  enqueue(kill: KillRequest): void {
    if (this.#queues.some(({ inFlight }) => inFlight.has(kill.taskId))) return;
    this.#disconnected.waiting.delete(kill.taskId);
    this.#queueOf(kill).waiting.set(kill.taskId, kill);
  }

  ended(context: KillContext, taskId: string): void {
    for (const { inFlight, waiting } of this.#queues) {
      waiting.delete(taskId);
      context.timers.cancel(inFlight.get(taskId)?.retry);
      inFlight.delete(taskId);
    }
  }

  /** Queues all KILLs again, because it is unknown which of those in flight have arrived. */
  restart(context: KillContext): void {
    for (const kill of this.#sentOrDeferred()) this.#requeue(context, kill);
  }

  /** Requeues the KILLs for agents whose connection state has changed. */
  restartFor(context: KillContext, agentIds: ReadonlySet<string>): void {
    for (const kill of this.#sentOrDeferred()) if (agentIds.has(kill.agentId ?? '')) this.#requeue(context, kill);
  }

  /** Sends queued KILLs, up to the in-flight limits. Called once per step. */
  send(context: KillContext): void {
    const { agents, framework } = context.state;
    if (!framework.isConnected) return;
    for (const queue of [this.#connected, this.#members])
      for (const kill of queue.waiting.values()) {
        if (agents.get(kill.agentId ?? '')?.isAway === true) {
          queue.waiting.delete(kill.taskId);
          this.#disconnected.waiting.set(kill.taskId, kill);
        } else if (!this.#sendOne(context, queue, kill)) break;
      }
    for (const kill of this.#disconnected.waiting.values())
      if (!this.#sendOne(context, this.#disconnected, kill)) break;
  }

  #queueOf({ taskId }: KillRequest): KillQueue {
    return isMemberTaskId(taskId) ? this.#members : this.#connected;
  }

  /** Sends one KILL and schedules its retry. Returns false if the queue is at its in-flight limit. */
  #sendOne(context: KillContext, { inFlight, waiting }: KillQueue, kill: KillRequest): boolean {
    if (inFlight.size >= MAX_IN_FLIGHT) return false;
    waiting.delete(kill.taskId);
    inFlight.set(kill.taskId, { kill, retry: context.after(RETRY_MS, () => this.#requeue(context, kill)) });
    context.outbox.push({ type: 'afterPersist', kind: 'kill', ...kill });
    return true;
  }

  #sentOrDeferred(): readonly KillRequest[] {
    const sent = this.#queues.flatMap(({ inFlight }) => Array.from(inFlight.values(), ({ kill }) => kill));
    return [...sent, ...this.#disconnected.waiting.values()];
  }

  #requeue(context: KillContext, kill: KillRequest): void {
    this.ended(context, kill.taskId);
    this.#queueOf(kill).waiting.set(kill.taskId, kill);
  }
}
