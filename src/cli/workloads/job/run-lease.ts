/** Keeps a leased run alive only as long as this command. */
import { getErrorMessage } from '../../../base/error.js';
import type { ServicesSession } from '../../shared/sessions/services-session.js';

const RENEWALS_PER_LEASE = 4;
const STOP_TIMEOUT_MS = 10_000;

export class RunLease {
  readonly #renewal: NodeJS.Timeout;
  #isReleased = false;

  constructor(
    private readonly runId: string,
    seconds: number,
    private readonly session: ServicesSession,
  ) {
    const ms = seconds * 1000;
    // Renewals overlap, so that neither a slow scheduler nor a hung one costs the lease.
    this.#renewal = setInterval(() => void this.#act('renew', ms).catch(() => undefined), ms / RENEWALS_PER_LEASE);
  }

  /** Stops renewing, because the run has finished. */
  release(): void {
    this.#isReleased = true;
    clearInterval(this.#renewal);
  }

  /** Stops the run unless it has finished. Never rejects. */
  async stopRun(): Promise<void> {
    if (this.#isReleased) return;
    this.release();
    const message = await this.#act('stop', STOP_TIMEOUT_MS).then(
      () => `stopping ${this.runId}`,
      (error) => `cannot stop ${this.runId} now: ${getErrorMessage(error)}. It stops when its lease expires`,
    );
    this.session.console.printMessage(`mesoctl: ${message}`);
  }

  #act(action: 'renew' | 'stop', timeoutMs: number) {
    return this.session.services.native.act({ kind: 'run', name: this.runId, action }, AbortSignal.timeout(timeoutMs));
  }
}
