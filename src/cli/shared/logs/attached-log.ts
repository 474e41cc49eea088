/** Reads stdout or stderr of a task that waits for this client (READ_OUTPUT). Offsets are exact, so every gap is detected. */
import { MesoError } from '../../../base/error.js';
import type { LogFollower, LogStep } from '../../../client/log-follower.js';
import type { AgentFileClient } from '../../../client/relocating-agent-client.js';
import type * as extension from '../../../wire/gen/mesoctl-agent.js';

/** Interval for renewing the lease on the agent, which expires after 60 s. */
const RENEWAL_INTERVAL_MS = 10_000;
const DETACH_TIMEOUT_MS = 1_000;
/** HTTP statuses from an agent that does not support READ_OUTPUT or denies it to this account. */
const UNAVAILABLE_STATUSES: readonly unknown[] = [400, 403, 501];

export interface AttachedLogOptions {
  readonly agent: Pick<AgentFileClient, 'callExtension'>;
  readonly path: string;
  /** Reader to use if READ_OUTPUT is unavailable. It applies no backpressure. */
  readonly fallback: Pick<LogFollower, 'step'>;
  /** Called once if output is missing for a reason other than rotation. */
  readonly onLoss: () => void;
  readonly signal: AbortSignal;
}

export class AttachedLogReader {
  readonly #options: AttachedLogOptions;
  /** Timer that renews the lease while the caller is blocked on its own stdout. */
  readonly #renewal: NodeJS.Timeout;
  #mode: 'untried' | 'attached' | 'fallback' = 'untried';
  #offset = 0;
  #hasLoss = false;

  constructor(options: AttachedLogOptions) {
    this.#options = options;
    this.#renewal = setInterval(() => void this.#notify({}, options.signal), RENEWAL_INTERVAL_MS).unref();
  }

  /** Reads the next chunk of output, with the same contract as `LogFollower.step`. */
  async step(isFinal: boolean): Promise<LogStep> {
    const { fallback, signal } = this.#options;
    if (this.#mode === 'fallback') return fallback.step(isFinal);
    try {
      return this.#accept(await this.#read({}, signal), isFinal);
    } catch (error) {
      if (this.#mode === 'attached' || !(error instanceof MesoError)) throw error;
      // A 404 means either that the agent has no extension API, or that the sandbox does not exist yet.
      const isMissing = error.code === 'NOT_FOUND';
      if (!isMissing && !UNAVAILABLE_STATUSES.includes(error.details.status)) throw error;
      const step = await fallback.step(isFinal);
      if (isMissing) {
        const output = await this.#read({}, signal).catch(() => undefined);
        if (output !== undefined) return this.#accept(output, isFinal);
      }
      this.#mode = 'fallback';
      return step;
    }
  }

  /** Lets the task continue without this client. Never rejects. */
  async detach(): Promise<void> {
    clearInterval(this.#renewal);
    await this.#notify({ detach: true }, AbortSignal.timeout(DETACH_TIMEOUT_MS));
  }

  #accept({ data, has_loss, offset, size }: extension.Output, isFinal: boolean): LogStep {
    const skipped = Number(offset) > this.#offset;
    this.#mode = 'attached';
    this.#offset = Number(offset) + data.length;
    const isTruncated = isFinal && Number(size) < this.#offset;
    if (!this.#hasLoss && (has_loss === true || isTruncated)) {
      this.#hasLoss = true;
      this.#options.onLoss();
    }
    return { data: data.length === 0 ? [] : [data], skipped, isAtEnd: this.#offset >= Number(size) };
  }

  async #notify(fields: Partial<extension.Call_ReadOutput>, signal: AbortSignal): Promise<void> {
    if (this.#mode !== 'fallback') await this.#read({ ...fields, length: 0 }, signal).catch(() => undefined);
  }

  async #read(fields: Partial<extension.Call_ReadOutput>, signal: AbortSignal): Promise<extension.Output> {
    const { agent, path } = this.#options;
    const read_output = { ...fields, path, offset: this.#offset };
    const { output } = await agent.callExtension({ type: 'READ_OUTPUT', read_output }, signal);
    if (output === undefined) throw new MesoError('PROTOCOL', 'the response to READ_OUTPUT has no output');
    return output;
  }
}
