/** A client that writes to the store faster than the rate limit allows. */
import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { until } from '../harness/process.mjs';

const WRITES_PER_BATCH = 150;
/** The rate limit counts this write as 256 KiB although it is small. */
const BODY = JSON.stringify({
  type: 'STORE_WRITE',
  store_write: {
    namespace: 'flood',
    changes: Array.from({ length: 1_024 }, (_, at) => ({ key: `${at}`, delete: true })),
  },
});

/** Node options with which SIGUSR2 stops a master's monotonic clock, so that its rate limit is never refilled. */
export const STOPPABLE_CLOCK = [
  '--import',
  'data:text/javascript,process.on("SIGUSR2", () => { const now = performance.now(); performance.now = () => now; })',
];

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

  /** A write has no timeout of its own, because it waits for all earlier writes of its batch. */
  async #write(): Promise<void> {
    const options = { method: 'POST', headers: { 'content-type': 'application/json' }, agent: false };
    const call = request(`http://${this.master}/api/mesoctl/v1`, options).end(BODY);
    const [response] = (await once(call, 'response')) as [IncomingMessage];
    await once(response.resume(), 'end');
    this.responses.add(`${response.statusCode} ${response.headers['retry-after'] ?? null}`);
  }
}
