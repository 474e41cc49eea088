/** Polls a run of the backup program, and reads the files in its sandbox. */
import { MesoError } from '../../../base/error.js';
import { type AgentClient, sandboxPath } from '../../../client/agent-client.js';
import { withinTimeout } from '../../../client/within-timeout.js';
import { DEFAULT_AGENT_PORT } from '../../../net/address.js';
import type { RunReport } from '../../../services/api/reports.js';
import type { Run } from '../../../services/records/jobs.js';
import type { BrowserClientContext } from '../subscriptions/subscription.js';
import type { WebVolumeCatalog } from './web-catalog.js';

const FIRST_POLL_MS = 200;
const MAX_POLL_MS = 2_000;
/** How long the scheduler may fail to answer, as during a failover. */
const MAX_OUTAGE_MS = 120_000;
const LOG_TAIL_BYTES = 16 * 1024;

export class FollowedRun {
  #latest: RunReport | undefined;
  #frameworkId: string | undefined;

  constructor(
    private readonly context: Pick<BrowserClientContext, 'clock' | 'connect'>,
    private readonly catalog: WebVolumeCatalog,
    readonly run: Pick<Run, 'id' | 'jobId'>,
  ) {}

  /** Polls the run until `isReached` accepts it. Throws if it was deleted, or when `signal` aborts. */
  async until(isReached: (run: RunReport) => boolean | Promise<boolean>, signal: AbortSignal): Promise<RunReport> {
    const { clock } = this.context;
    let answeredAtMs = clock.unixMs();
    for (let pollMs = FIRST_POLL_MS; ; pollMs = Math.min(pollMs * 1.2, MAX_POLL_MS)) {
      await clock.pause(pollMs, signal);
      signal.throwIfAborted();
      try {
        const job = await this.catalog.callServices((services, timeout) => services.jobWithRun(this.run, timeout));
        this.#latest = job?.runs.find(({ id }) => id === this.run.id);
        answeredAtMs = clock.unixMs();
      } catch (error) {
        if (clock.unixMs() - answeredAtMs > MAX_OUTAGE_MS) throw error;
        continue;
      }
      const run = this.#latest;
      if (run === undefined) throw new MesoError('NOT_FOUND', `the run ${this.run.id} has been deleted`);
      if (await isReached(run)) return run;
    }
  }

  /** Returns the last lines of the task's output, or none if they cannot be read. */
  readLog(name: 'stderr' | 'stdout'): Promise<readonly string[]> {
    return this.#withSandbox(async (client, sandbox, signal) => {
      const { sizeBytes } = await client.readFile(`${sandbox}/${name}`, 0, 0, signal);
      const offset = Math.max(0, sizeBytes - LOG_TAIL_BYTES);
      const { data } = await client.readFile(`${sandbox}/${name}`, offset, LOG_TAIL_BYTES, signal);
      return Buffer.from(data)
        .toString()
        .split('\n')
        .slice(offset > 0 ? 1 : 0)
        .filter(Boolean);
    }).catch(() => []);
  }

  readFile(name: string, maxBytes: number): Promise<string> {
    return this.#withSandbox(async (client, sandbox, signal) => {
      const chunks: Uint8Array[] = [];
      for (let offset = 0; ;) {
        const { data, sizeBytes } = await client.readFile(`${sandbox}/${name}`, offset, undefined, signal);
        if (sizeBytes > maxBytes) throw new MesoError('OVERLOADED', `${name} is too large for the web UI`);
        chunks.push(data);
        offset += data.length;
        if (offset >= sizeBytes || data.length === 0) return Buffer.concat(chunks).toString();
      }
    });
  }

  /** Returns the task's own error, or else the scheduler's account of the run. */
  async describeFailure(): Promise<string> {
    const written = (await this.readLog('stderr')).join('\n');
    return written || `the job ${this.run.jobId} did not succeed: ${this.#latest?.verdict.message}`;
  }

  async #withSandbox<T>(read: (client: AgentClient, sandbox: string, signal: AbortSignal) => Promise<T>): Promise<T> {
    const { catalog, context } = this;
    const { place, taskId = '' } = this.#latest ?? {};
    if (place === undefined) throw new MesoError('NOT_FOUND', `the run ${this.run.id} has no task`);
    this.#frameworkId ??= await catalog.callServices((services, signal) => services.frameworkId(signal));
    const sandbox = sandboxPath(this.#frameworkId ?? '', taskId);
    const { hostname = '', ip = hostname, port = DEFAULT_AGENT_PORT } = await catalog.findAgent(place.agentId);
    const client = context.connect({ agentId: place.agentId, host: ip, port });
    try {
      return await withinTimeout(catalog.cluster.timeoutMs, 'the agent', (signal) => read(client, sandbox, signal));
    } finally {
      client.close();
    }
  }
}
