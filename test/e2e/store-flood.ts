/** A client that writes to the store faster than the rate limit allows. */
import { postJson } from '../harness/api.mjs';
import { until } from '../harness/process.mjs';

const WRITES_PER_BATCH = 150;
/** The rate limit counts this write as 256 KiB although it is small, so even a busy machine exceeds the limit. */
const BODY = JSON.stringify({
  type: 'STORE_WRITE',
  store_write: {
    namespace: 'flood',
    changes: Array.from({ length: 1_024 }, (_, at) => ({ key: `${at}`, delete: true })),
  },
});

export class StoreFlood {
  /** The distinct responses so far, each as its status and its Retry-After header. */
  readonly responses = new Set<string>();

  constructor(private readonly master: string) {}

  /** Sends batches of concurrent writes until `isDone` returns true. */
  async until(what: string, isDone: () => boolean): Promise<void> {
    await until(
      what,
      async () => {
        await Promise.all(Array.from({ length: WRITES_PER_BATCH }, () => this.#write()));
        return isDone();
      },
      { deadlineMs: 100_000 },
    );
  }

  async #write(): Promise<void> {
    const { status, headers } = await postJson(`http://${this.master}/api/mesoctl/v1`, BODY);
    this.responses.add(`${status} ${headers['retry-after'] ?? null}`);
  }
}
