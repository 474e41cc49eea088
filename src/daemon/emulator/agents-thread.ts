/**
 * The emulated agents in a thread of their own (agents-worker.ts). In that of the frameworks they would hold those up for seconds whenever they all dial
 * or register, as no real agent does, and the times of launches and fail-overs would be the emulator's.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { MessageChannel, type MessagePort, receiveMessageOnPort, type Worker } from 'node:worker_threads';
import { MesoError, messageOf } from '../../base/error.js';
import { type PlainError, restoreError } from '../../base/plain-error.js';
import type { Random } from '../../base/random.js';
import type { LogLevel } from '../../base/system/logger.js';
import { openWorker } from '../../base/system/worker.js';
import type { EmulatedAgents, EmulatedAgentsOptions, Registered } from './emulated-agents.js';

export interface AgentsThreadOptions
  extends Pick<EmulatedAgentsOptions, 'count' | 'masters' | 'perConnection' | 'reportsStarting' | 'resources'> {
  readonly logLevel: LogLevel;
  readonly random: Random;
  /** A master does not want them, or their thread has ended. */
  onFailed(error: MesoError): void;
}

export interface AgentsWorkerData extends Omit<AgentsThreadOptions, 'onFailed' | 'random'> {
  readonly seed: number;
  readonly answers: MessagePort;
  /** Shared; 1 when an answer is in `answers`. */
  readonly isAnswered: Int32Array;
}

export type AgentsQuestion = 'heldTasks' | 'ids';

export type AgentsNews =
  | { readonly kind: 'registered'; readonly registered: Registered }
  | { readonly kind: 'failed'; readonly error: PlainError };

const PATIENCE_MS = 120_000;

export class AgentsThread {
  /** As of the last turn of their thread. */
  registered: Registered = new Map();
  readonly #worker: Worker;
  readonly #ended: Promise<unknown>;
  readonly #answers = new MessageChannel();
  readonly #isAnswered = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));

  constructor({ masters, onFailed, random, ...others }: AgentsThreadOptions) {
    const { addresses, credentials } = masters;
    const workerData: AgentsWorkerData = {
      ...others,
      masters: { addresses, credentials: credentials && { joinToken: credentials.joinToken } },
      seed: Math.floor(random.next() * 2 ** 32),
      answers: this.#answers.port2,
      isAnswered: this.#isAnswered,
    };
    this.#worker = openWorker(import.meta.url, 'agents-worker', { workerData, transferList: [workerData.answers] });
    this.#ended = new Promise((resolve) => this.#worker.once('exit', resolve));
    this.#worker.on('message', (news: AgentsNews) => {
      if (news.kind === 'registered') this.registered = news.registered;
      else onFailed(restoreError(news.error));
    });
    this.#worker.on('error', (cause: NodeJS.ErrnoException) => {
      const suggestions = cause.code === 'ERR_WORKER_OUT_OF_MEMORY' ? ['NODE_OPTIONS=--max-old-space-size=8192'] : [];
      onFailed(
        new MesoError('INTERNAL', `the emulated agents have failed: ${messageOf(cause)}`, { cause, suggestions }),
      );
    });
  }

  /** Holds this thread up: an answer can be compared with what frameworks know only if they have learnt nothing meanwhile. Throws TIMEOUT. */
  ask<Question extends AgentsQuestion>(question: Question): ReturnType<EmulatedAgents[Question]> {
    Atomics.store(this.#isAnswered, 0, 0);
    this.#worker.postMessage(question);
    // Being woken proves nothing: the last answer may have been taken before its own call to wake up was made.
    while (Atomics.wait(this.#isAnswered, 0, 0, PATIENCE_MS) === 'ok');
    const answer = receiveMessageOnPort(this.#answers.port1);
    if (answer === undefined)
      throw new MesoError('TIMEOUT', 'the emulated agents have not answered within two minutes');
    return answer.message as ReturnType<EmulatedAgents[Question]>;
  }

  /** `leaves`: the agents tell their master that they are gone for good. */
  async close({ leaves }: { readonly leaves: boolean }): Promise<void> {
    if (leaves) {
      this.#worker.postMessage('leave');
      await Promise.race([this.#ended, sleep(PATIENCE_MS, undefined, { ref: false })]);
    }
    await this.#worker.terminate();
  }
}
