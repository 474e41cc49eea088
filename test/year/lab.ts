/** The workload of the team `lab`: arrays and gangs that ask for more than the cluster has. */
import { setTimeout as sleep } from 'node:timers/promises';
import { CLIENTS } from '../failover/network.js';
import { MockReceiver } from '../harness/notifications.js';
import type { Site } from './site.js';

const POLL_MS = 3_000;
/** Each job is submitted again as soon as its run has ended. */
const JOBS = [
  { name: 'lab/render', flags: '--array 0-7 --cpus 0.6', tasks: 8, seconds: 20 },
  { name: 'lab/encode', flags: '--array 0-5 --cpus 0.6', tasks: 6, seconds: 25 },
  { name: 'lab/train', flags: '--nodes 2 --cpus 0.8 --network host', tasks: 2, seconds: 10 },
] as const;

export interface EndedRun {
  readonly title: string;
  readonly state: string;
  /** The indexes or ranks whose result never arrived. */
  readonly missing: readonly number[];
}

export class Lab {
  readonly ended: EndedRun[] = [];
  readonly #results = new MockReceiver();
  #loops: Promise<void>[] = [];
  #isSubmitting = true;
  #isStopped = false;

  constructor(private readonly site: Site) {}

  async start(): Promise<void> {
    await this.#results.listen(this.site.cluster.network.ipOf(CLIENTS));
    this.#loops = JOBS.map(async (job) => {
      for (let round = 0; this.#isSubmitting; round++) {
        const title = `${job.name}/${round}`;
        const state = await this.#run(job, title).catch((error: unknown) => sleep(POLL_MS, String(error)));
        const arrived = new Set(this.#results.requests.map(({ path }) => path));
        const missing = [...Array(job.tasks).keys()].filter((index) => !arrived.has(`/${title}/${index}`));
        this.ended.push({ title, state, missing });
      }
    });
  }

  /** Submits no more runs, and resolves when the open ones have ended. */
  async finish(): Promise<void> {
    this.#isSubmitting = false;
    await Promise.all(this.#loops);
  }

  async stop(): Promise<void> {
    [this.#isSubmitting, this.#isStopped] = [false, true];
    this.#results.close();
  }

  /** Returns the final state of the run. */
  async #run({ flags, name, seconds }: (typeof JOBS)[number], title: string): Promise<string> {
    const report = `wget -qO- http://${this.#results.address}/${title}/$MESOCTL_ARRAY_INDEX$MESOCTL_RANK`;
    const script = `trap "exit 1" TERM; sleep ${seconds} & wait; ${report}`;
    const common = '--image postgres --mem 32 --preemptible --retries 3 --detach';
    const words = `job run ${name} ${flags} ${common}`.split(' ');
    const { id } = await this.site.read<{ id: string }>('lee', ...words, '--', script);
    while (!this.#isStopped) {
      await sleep(POLL_MS);
      const { runs } = await this.site.read<{ runs: { id: string; state: string }[] }>('lee', 'job', 'show', name);
      const state = runs.find((run) => run.id === id)?.state ?? 'unknown';
      if (!['waiting', 'starting', 'running'].includes(state)) return state;
    }
    return 'unfinished';
  }
}
