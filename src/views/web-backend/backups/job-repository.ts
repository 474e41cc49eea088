/**
 * Reads a backup repository through one-off jobs, so that neither its secret nor its data passes through this process.
 * See src/runtime/volumes/backup/DESIGN.md#reads.
 */
import { getErrorMessage, MesoError, type MesoErrorCode } from '../../../base/error.js';
import { withinTimeout } from '../../../client/within-timeout.js';
import { isRunFinished } from '../../../services/records/jobs.js';
import { featuresOfApiAgent, lacksFeature } from '../../../wire/agent-features.js';
import type { Snapshot, SnapshotListing } from '../../../wire/backup-snapshot.js';
import { type BackupRead, SNAPSHOT_LISTING_FILE } from '../../../wire/backup-task.js';
import type { Agent } from '../../../wire/gen/mesoctl-api.js';
import { TRANSFER_FLUSH_TIMEOUT_MS } from '../../../wire/volume-transfer.js';
import type { BackupRepository, SnapshotImportOptions } from '../../operations/volumes/backup-repository.js';
import { type BackupScope, noBackupKeyError } from '../../operations/volumes/backup-scope.js';
import type { ImportedArchive } from '../../operations/volumes/import-archive.js';
import type { ImportTarget } from '../../operations/volumes/import-target.js';
import { isCurrent } from '../../operations/volumes/volume-reference.js';
import type { BrowserClientContext } from '../subscriptions/subscription.js';
import { FollowedRun } from './followed-run.js';
import type { WebVolumeCatalog } from './web-catalog.js';

/** A quarter of the job's lease. */
const RENEW_MS = 15_000;
/** Exceeds the time for which a read waits for resources, plus the deadline of `restic snapshots`. */
const START_AND_LIST_TIMEOUT_MS = 6 * 60_000;
/** How long a refused import waits for its task to exit, whose error is the more specific one. */
const TASK_ERROR_WAIT_MS = 5_000;
/** How long an import may stay unanswered after its task has failed, as when the agent's machine is lost. */
const ORPHANED_IMPORT_MS = 30_000;
/** Enough for about 30,000 snapshots. */
const MAX_LISTING_BYTES = 16 * 1024 ** 2;
/** The errors with which an agent leaves the volume unchanged. */
const REFUSALS: readonly MesoErrorCode[] = ['BAD_INPUT', 'NOT_ALLOWED', 'NOT_FOUND', 'OVERLOADED', 'REFUSED'];

interface JobRepositoryOptions {
  readonly context: Pick<BrowserClientContext, 'clock' | 'connect'>;
  readonly catalog: WebVolumeCatalog;
  readonly scope: BackupScope;
  /** The command that does the same without a job, for errors. */
  readonly command: string;
  /** Aborts a listing. */
  readonly signal: AbortSignal;
  readonly onProgress?: (text: string | undefined) => void;
  /** Called when an import has changed a volume, or may have. */
  readonly onChange?: () => void;
}

export class JobRepository implements BackupRepository {
  #listing: Promise<SnapshotListing> | undefined;

  constructor(private readonly options: JobRepositoryOptions) {
    if (options.scope.secret === undefined) throw noBackupKeyError(options.scope);
  }

  /** Lists the snapshots of the scope's role. Only the first call runs a job. */
  list(): Promise<SnapshotListing> {
    this.#listing ??= this.#list();
    return this.#listing;
  }

  async snapshots(onUnreadable?: (ids: readonly string[]) => void): Promise<readonly Snapshot[]> {
    const { missingRepository, snapshots, unreadable } = await this.list();
    if (missingRepository !== undefined) throw new MesoError('REFUSED', missingRepository);
    if (unreadable.length > 0) onUnreadable?.(unreadable);
    return snapshots;
  }

  async importSnapshot(
    { snapshotId }: Snapshot,
    { agent, row }: ImportTarget,
    options: SnapshotImportOptions,
  ): Promise<ImportedArchive> {
    const onSent = () => {
      this.options.onChange?.();
      options.onSent();
    };
    const host = await this.options.catalog.findAgent(agent.agentId);
    return this.#withJob(host, { snapshotId }, async (run, ended) => {
      const { containerId, state } = await withinTimeout(START_AND_LIST_TIMEOUT_MS, 'the start of restic', (signal) =>
        run.until((one) => one.state === 'running' || isRunFinished(one), signal),
      );
      if (state !== 'running' || containerId === undefined) throw new MesoError('REFUSED', await run.describeFailure());
      const signal = AbortSignal.any([options.signal, this.#watchDump(run, ended)]);
      try {
        const result = await agent.import(row, { containerId }, { ...options, signal });
        onSent();
        return { result, version: undefined };
      } catch (error) {
        if (error instanceof MesoError && REFUSALS.includes(error.code)) throw await withTaskError(error, run);
        onSent();
        throw error;
      }
    });
  }

  async #list(): Promise<SnapshotListing> {
    return this.#withJob(await this.#chooseAgent(), {}, async (run) => {
      const { state } = await withinTimeout(START_AND_LIST_TIMEOUT_MS, 'the list of backups', (timeout) =>
        run.until(isRunFinished, AbortSignal.any([timeout, this.options.signal])),
      );
      if (state !== 'succeeded') throw new MesoError('REFUSED', await run.describeFailure());
      return JSON.parse(await run.readFile(SNAPSHOT_LISTING_FILE, MAX_LISTING_BYTES)) as SnapshotListing;
    });
  }

  /** Prefers the agents of the volumes, which are known to have restic and to reach the repository. */
  async #chooseAgent(): Promise<Agent> {
    const { catalog, command, scope } = this.options;
    const { client, timeoutMs } = catalog.cluster;
    const own = scope.owners.flatMap(({ rows }) => rows.filter(isCurrent).map(({ agentId }) => agentId));
    const findActive = async (ids: readonly string[]) => {
      for (const id of new Set(ids)) {
        const agent = await catalog.findAgent(id).catch(() => undefined);
        if (agent?.state === 'ACTIVE') return agent;
      }
      return undefined;
    };
    const listOthers = async () =>
      (await withinTimeout(timeoutMs, 'the list of agents', (signal) => client.getAgents({ signal }))).flatMap(
        ({ active, agent_info, deactivated }) => (active && !deactivated && agent_info.id?.value) || [],
      );
    const agent = (await findActive(own)) ?? (await findActive(await listOthers()));
    if (agent !== undefined) return agent;
    throw new MesoError('REFUSED', `cannot read the backups, because no agent is active. Run: ${command}`);
  }

  /** Reports the task's progress until `ended` aborts. The returned signal aborts if the import outlasts the task. */
  #watchDump(run: FollowedRun, ended: AbortSignal): AbortSignal {
    const { context, onProgress } = this.options;
    const overdue = new AbortController();
    const watch = async () => {
      const { state } = await run.until(async (one) => {
        const [line] = (await run.readLog('stdout')).slice(-1);
        if (!ended.aborted) onProgress?.(line);
        return isRunFinished(one);
      }, ended);
      await context.clock.pause(state === 'succeeded' ? TRANSFER_FLUSH_TIMEOUT_MS : ORPHANED_IMPORT_MS, ended);
      throw new Error('the agent has not answered');
    };
    watch().catch((error: unknown) =>
      overdue.abort(
        new MesoError('OUTCOME_UNKNOWN', `the import may or may not have finished: ${getErrorMessage(error)}`),
      ),
    );
    return overdue.signal;
  }

  /** Starts a job, renews its lease while `use` runs, and deletes it. `ended` aborts when `use` has settled. */
  async #withJob<T>(
    agent: Agent,
    read: BackupRead,
    use: (run: FollowedRun, ended: AbortSignal) => Promise<T>,
  ): Promise<T> {
    const { catalog, command, context, scope } = this.options;
    requireReadingAgent(agent, command);
    const request = { ...read, agentId: agent.agent_id.value };
    const started = await catalog.callServices((services, signal) =>
      services.startBackupRead(`/${scope.owners[0]?.app}`, request, signal),
    );
    if (started === undefined)
      throw cannotReadError('the built-in scheduler is too old', 'Upgrade the masters', command);
    const job = { kind: 'job', name: started.jobId } as const;
    const ended = new AbortController();
    const renew = async () => {
      for (;;) {
        await context.clock.pause(RENEW_MS, ended.signal);
        if (ended.signal.aborted) return;
        // If the renewals keep failing, the job is deleted, and `use` notices that.
        await catalog
          .callServices(({ native }, signal) => native.act({ ...job, action: 'renew' }, signal))
          .catch(() => undefined);
      }
    };
    void renew();
    try {
      return await use(new FollowedRun(context, catalog, started), ended.signal);
    } finally {
      ended.abort();
      // If this fails, the lease expires.
      await catalog.callServices(({ native }, signal) => native.delete(job, signal)).catch(() => undefined);
    }
  }
}

/** Throws unless the agent can run a job that reads backups. `command` does the same without a job. */
export function requireReadingAgent(agent: Agent, command: string): void {
  const name = `the agent on ${agent.hostname}`;
  if (agent.state !== 'ACTIVE') throw cannotReadError(`${name} is not active`, 'Choose another agent', command);
  if (lacksFeature(featuresOfApiAgent(agent), 'backup-reads'))
    throw cannotReadError(`${name} is too old`, 'Upgrade it', command);
}

function cannotReadError(cause: string, fix: string, command: string): MesoError {
  return new MesoError(
    'REFUSED',
    `cannot read the backups from the web UI, because ${cause}. ${fix}, or run: ${command}`,
  );
}

/** Adds the error of the task, if it has failed. The agent knows only that the archive was incomplete. */
async function withTaskError(error: MesoError, run: FollowedRun): Promise<MesoError> {
  const last = await run.until(isRunFinished, AbortSignal.timeout(TASK_ERROR_WAIT_MS)).catch(() => undefined);
  if (last === undefined || last.state === 'succeeded') return error;
  return new MesoError(error.code, `${error.message}\n${await run.describeFailure()}`, { cause: error });
}
