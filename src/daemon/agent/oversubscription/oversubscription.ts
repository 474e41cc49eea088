/**
 * Runs the built-in resource estimator and QoS controller periodically. They offer allocated but idle resources as
 * revocable, and reclaim them before other tasks suffer. The core applies the results (core/lifecycle/revocable.ts). See
 * docs/reference/protocol.md#oversubscription.
 */
import { getErrorMessage } from '../../../base/error.js';
import type { Logger } from '../../../base/system/logger.js';
import { Resources } from '../../../offers/resources/resources.js';
import type { AgentView } from '../core/model/view.js';
import type { AgentEvent } from '../core/protocol.js';
import type { QosController } from './controllers.js';
import type { ResourceEstimator } from './estimators.js';
import { IDLE_WINDOW_SAMPLES } from './idle-resources.js';

/** Minimum interval between QoS checks. It is short because memory can run out in seconds. */
const MIN_CONTROL_INTERVAL_MS = 2_000;

export interface OversubscriptionOptions {
  /** Undefined disables revocable resources. */
  readonly estimator?: ResourceEstimator | undefined;
  /** Undefined disables preemption. */
  readonly controller?: QosController | undefined;
  readonly estimateIntervalMs: number;
  readonly controlIntervalMs: number;
  readonly view: AgentView;
  readonly logger: Logger;
  post(event: AgentEvent): void;
}

export class Oversubscription {
  readonly #timers = new Set<NodeJS.Timeout>();
  #isClosed = false;
  /** Number of upcoming estimates to ignore, as a cooldown after a preemption. */
  #estimatesToSkip = 0;

  constructor(private readonly options: OversubscriptionOptions) {}

  /** Starts sampling. Call it after recovery. */
  start(): void {
    const { controlIntervalMs, controller, estimateIntervalMs, estimator, view } = this.options;
    if (estimator !== undefined)
      this.#repeat(estimateIntervalMs, async () => this.#publishEstimate(await estimator(view)));
    if (controller !== undefined)
      this.#repeat(Math.max(MIN_CONTROL_INTERVAL_MS, controlIntervalMs), () => this.#correct(controller));
  }

  close(): void {
    this.#isClosed = true;
    for (const timer of this.#timers) clearTimeout(timer);
  }

  /** Runs `sample` immediately, and again `intervalMs` after each run completes. */
  #repeat(intervalMs: number, sample: () => Promise<void>): void {
    const { logger } = this.options;
    const again = () => {
      if (this.#isClosed) return;
      const timer = setTimeout(() => {
        this.#timers.delete(timer);
        run();
      }, intervalMs);
      timer.unref();
      this.#timers.add(timer);
    };
    const run = () => {
      const sampled = sample().catch((error: unknown) =>
        logger.warn({ reason: getErrorMessage(error) }, 'failed to sample resource usage for oversubscription'),
      );
      void sampled.then(again);
    };
    run();
  }

  #publishEstimate(estimate: Resources): void {
    const isOff = this.#estimatesToSkip > 0;
    if (isOff) this.#estimatesToSkip -= 1;
    this.#post({ kind: 'revocable-resources', resources: (isOff ? Resources.empty : estimate).toWire() });
  }

  /**
   * Applies a QoS correction and starts a cooldown, because resources offered again at once would soon be preempted
   * again.
   */
  async #correct(controller: QosController): Promise<void> {
    const correction = await controller(this.options.view);
    if (correction === undefined) return;
    this.#estimatesToSkip = IDLE_WINDOW_SAMPLES;
    this.#post({ kind: 'revocable-resources', resources: [] });
    const message = `Container preempted by QoS correction: ${correction.why}`;
    for (const { containerId, executorId, frameworkId } of correction.victims)
      this.#post({ kind: 'preempt', frameworkId, executorId, containerId, message });
  }

  #post(event: AgentEvent): void {
    if (!this.#isClosed) this.options.post(event);
  }
}
