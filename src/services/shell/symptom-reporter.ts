/**
 * Reports the scheduler's symptoms (detected problems) to the leading master. Sends only changes, except after a
 * reconnection or a failed call.
 */

import type { Clock } from '../../base/clock.js';
import { getErrorMessage, isUnknownCall, MesoError } from '../../base/error.js';
import type { Logger } from '../../base/system/logger.js';
import { pause } from '../../base/system/pause.js';
import { forEachInTimeSlices } from '../../base/system/time-slices.js';
import type { OperatorClient } from '../../client/operator-client.js';
import type { Symptom } from '../../wire/gen/mesoctl-problems.js';
import type { ServicesView } from '../core/model/view.js';
import type { JobsView } from '../core/protocol/job-protocol.js';
import { generateSymptoms } from '../core/read/symptoms.js';

interface ReporterOptions {
  readonly view: ServicesView;
  readonly jobs: JobsView;
  readonly operator: Pick<OperatorClient, 'callExtension'>;
  /** The token of the scheduler's lease. */
  readonly epoch: number;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly signal: AbortSignal;
}

const INTERVAL_MS = 2_000;
const MAX_INTERVAL_MS = 20_000;
/**
 * The pause between reports is this multiple of the time taken to collect symptoms, which limits CPU use with many
 * apps.
 */
const PAUSE_FACTOR = 50;
const TIMEOUT_MS = 10_000;
const SYMPTOMS_PER_CALL = 250;

export class SymptomReporter {
  /**
   * The current leader, with the JSON of the symptoms sent to it. Undefined before the first connection, and if the
   * leader is too old to accept symptoms.
   */
  #leader: { sent?: ReadonlyMap<string, string> | undefined } | undefined;

  constructor(private readonly options: ReporterOptions) {}

  resendAll(): void {
    this.#leader = {};
  }

  /** Reports symptoms periodically until the term ends. */
  async run(): Promise<void> {
    const { logger, signal } = this.options;
    let pauseMs = 0;
    while (!signal.aborted) {
      await pause(Math.min(Math.max(INTERVAL_MS, pauseMs), MAX_INTERVAL_MS), signal);
      const leader = this.#leader;
      if (leader === undefined) continue;
      try {
        const startMs = performance.now();
        const symptoms = await this.#collect();
        pauseMs = PAUSE_FACTOR * (performance.now() - startMs);
        leader.sent = await this.#send(symptoms, leader.sent);
      } catch (error) {
        leader.sent = undefined;
        if (isUnknownCall(error) && leader === this.#leader) this.#leader = undefined;
        logger[error instanceof MesoError || signal.aborted ? 'debug' : 'warn'](
          { reason: getErrorMessage(error) },
          'cannot report symptoms to the leader',
        );
      }
    }
  }

  async #collect(): Promise<readonly Symptom[]> {
    const { clock, jobs, view } = this.options;
    const symptoms: Symptom[] = [];
    await forEachInTimeSlices(generateSymptoms(view, jobs, clock.now().unixMs), (symptom) => {
      if (symptom !== undefined) symptoms.push({ ...symptom, framework_id: view.framework.id });
    });
    return symptoms;
  }

  async #send(
    symptoms: readonly Symptom[],
    sent: ReadonlyMap<string, string> | undefined,
  ): Promise<ReadonlyMap<string, string>> {
    const { epoch, operator, signal } = this.options;
    const current = new Map(symptoms.map((symptom) => [symptom.id, JSON.stringify(symptom)]));
    const updated = symptoms.filter(({ id }) => current.get(id) !== sent?.get(id));
    const removed = [...(sent?.keys() ?? [])].filter((id) => !current.has(id));
    for (let reset = sent === undefined; reset || updated.length + removed.length > 0; reset = false) {
      const batch = { updated: updated.splice(0, SYMPTOMS_PER_CALL), removed: removed.splice(0, SYMPTOMS_PER_CALL) };
      const report_symptoms = { ...batch, lease_token: epoch, reset, has_more: updated.length + removed.length > 0 };
      await operator.callExtension({ type: 'REPORT_SYMPTOMS', report_symptoms }, { signal, timeoutMs: TIMEOUT_MS });
    }
    return current;
  }
}
