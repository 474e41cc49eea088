/**
 * A server's HTTP fast path. It claims connections whose first request matches the rule, and enforces their timeouts
 * with one timer.
 */
import type { Socket } from 'node:net';
import { BodyBudget } from '../body.js';
import type { Diversion } from '../diversion.js';
import { AnswerTexts } from './answer-texts.js';
import { Lane, type LaneOptions } from './lane.js';
import { pathOf } from './plain-head.js';

/**
 * The fast path's budget as a fraction of `maxBodyBytesInFlight`. It is separate because these bodies are read before
 * authentication.
 */
const SHARE_OF_BODIES = 1 / 8;

export class Lanes implements Diversion {
  readonly #options: LaneOptions;
  readonly #open = new Set<Lane>();
  #timer: NodeJS.Timeout | undefined;

  constructor(options: Omit<LaneOptions, 'budget' | 'texts' | 'onEnd'>) {
    const { keepAliveTimeoutMs, maxBodyBytesInFlight } = options.limits;
    this.#options = {
      ...options,
      budget: new BodyBudget(maxBodyBytesInFlight * SHARE_OF_BODIES),
      texts: new AnswerTexts(keepAliveTimeoutMs),
      onEnd: (lane) => this.#forget(lane),
    };
  }

  get size(): number {
    return this.#open.size;
  }

  claims(firstLine: string): boolean {
    return pathOf(firstLine, this.#options.rule) !== undefined;
  }

  take(socket: Socket): void {
    this.#open.add(new Lane(socket, this.#options));
    // Sweep after pending input has been read, in case this process was the one that stalled.
    const sweepSoon = () => setImmediate(() => this.#sweep());
    this.#timer ??= setInterval(sweepSoon, this.#options.limits.connectionCheckIntervalMs);
  }

  closeIdle(isExempt: (socket: Socket) => boolean): void {
    for (const lane of this.#open) lane.closeIfIdle(isExempt);
  }

  #sweep(): void {
    const nowMs = performance.now();
    for (const lane of this.#open) lane.closeIfOverdue(nowMs);
  }

  #forget(lane: Lane): void {
    this.#open.delete(lane);
    if (this.#open.size > 0) return;
    clearInterval(this.#timer);
    this.#timer = undefined;
  }
}
