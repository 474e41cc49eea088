/** Records the offers that Singularity receives, to explain why one of its tasks has not started. */
import type { FrameworkCluster } from './framework-cluster.js';

export class OfferTrace {
  readonly #lines: string[] = [];
  readonly #startMs = Date.now();
  readonly #abort = new AbortController();
  readonly #recorded: Promise<void>;

  constructor(private readonly cluster: FrameworkCluster) {
    this.#recorded = this.#record();
  }

  note(text: string): void {
    this.#lines.push(`${((Date.now() - this.#startMs) / 1000).toFixed(1)} s: ${text}`);
  }

  toString(): string {
    return this.#lines.join('\n');
  }

  async stop(): Promise<void> {
    this.#abort.abort();
    await this.#recorded;
  }

  async #record(): Promise<void> {
    for await (const event of this.cluster.operator.watch({ kinds: ['OFFERS'] }, this.#abort.signal)) {
      if (!('time' in event)) continue;
      for (const { agent_id, framework_id, resources } of event.offers_made ?? [])
        if (framework_id.value === 'Singularity' && resources?.cpus)
          this.note(`offer of ${resources.cpus} CPUs on ${agent_id.value.split('-').at(-1)}`);
    }
  }
}
