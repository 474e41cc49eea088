/** Monitors the unplaced parts of a launch: explains periodically why no agent fits, and fails at the timeout. */
import { MesoError } from '../../../base/error.js';
import { pause } from '../../../base/system/pause.js';
import { formatElapsedMs } from '../../../base/text/format.js';
import type { OperatorClient } from '../../../client/operator-client.js';
import type { TaskOrGroupPlan } from './launch-part.js';
import { explainNoFit, suggestWhyCommand } from './no-fit.js';

export interface PlacementMonitorOptions {
  readonly openOperator: () => OperatorClient;
  readonly timeoutMs: number;
  /** Returns the parts that are neither placed nor cancelled. */
  readonly waiting: () => readonly TaskOrGroupPlan[];
  /**
   * Returns the `performance.now()` time at which the launch's last other task terminated. Undefined while any is
   * running: it will free capacity, so the timeout is suspended.
   */
  readonly idleSinceMs: () => number | undefined;
  readonly frameworkId: () => string | undefined;
  readonly printMessage: (line: string) => void;
  /** Called with a NO_FIT error when the timeout expires. */
  readonly abandonPlacement: (error: MesoError) => Promise<void>;
  readonly finished: AbortSignal;
}

const EXPLAIN_AFTER_MS = 5_000;
const EXPLAIN_AGAIN_MS = 60_000;

export class PlacementMonitor {
  readonly #options: PlacementMonitorOptions;
  #isWatching = false;

  constructor(options: PlacementMonitorOptions) {
    this.#options = options;
  }

  /** Starts monitoring. Call it whenever a part begins to wait. */
  start(): void {
    if (this.#isWatching) return;
    this.#isWatching = true;
    void this.#watch().finally(() => {
      this.#isWatching = false;
    });
  }

  async #watch(): Promise<void> {
    const { idleSinceMs, finished, printMessage, timeoutMs, waiting } = this.#options;
    let waitedMs = 0;
    /** The part of the wait during which no other task of the launch was running. */
    let aloneMs = 0;
    let text = '';
    do {
      const stepMs = Math.min(waitedMs === 0 ? EXPLAIN_AFTER_MS : EXPLAIN_AGAIN_MS, timeoutMs - aloneMs);
      await pause(stepMs, finished);
      const [first, ...others] = waiting();
      if (first === undefined || finished.aborted) return;
      waitedMs += stepMs;
      aloneMs = Math.min(waitedMs, performance.now() - (idleSinceMs() ?? performance.now()));
      text = `${waitText(first, others.length, waitedMs)}: ${await this.#explain(first)}`;
      if (waiting().length > 0 && !finished.aborted && aloneMs < timeoutMs) printMessage(text);
    } while (aloneMs < timeoutMs);
    const [first] = waiting();
    if (first !== undefined && !finished.aborted) await this.#options.abandonPlacement(noFit(text, first, waitedMs));
  }

  async #explain({ need }: TaskOrGroupPlan): Promise<string> {
    const operator = this.#options.openOperator();
    return explainNoFit(operator, need, this.#options.frameworkId())
      .catch(String)
      .finally(() => operator.close());
  }
}

function waitText({ label }: TaskOrGroupPlan, others: number, waitedMs: number): string {
  const span = formatElapsedMs(waitedMs);
  if (others === 0) return `${label} has waited ${span} and fits no agent`;
  return `${label} and ${others} more have waited ${span} and fit no agent`;
}

function noFit(message: string, { need }: TaskOrGroupPlan, waitedMs: number): MesoError {
  return new MesoError('NO_FIT', message, {
    details: { waitedMs, asked: need.amounts, role: need.role },
    suggestions: [
      suggestWhyCommand(need),
      'request fewer resources (--cpus, --mem, --disk)',
      '--timeout 10mins to wait longer',
    ],
  });
}
