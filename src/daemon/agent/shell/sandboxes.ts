/**
 * Creates sandboxes, exposes them in the files API and schedules their garbage collection. They share one parent
 * directory, so a single attachment exposes each as soon as it exists. See src/wire/proto/DESIGN.md#sandboxes.
 */
import { statfsSync, utimesSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import type { Clock } from '../../../base/clock.js';
import { getErrorMessage, MesoError } from '../../../base/error.js';
import { isRejection } from '../../../base/rejection.js';
import type { Logger } from '../../../base/system/logger.js';
import { entriesOf } from '../../../base/system/optional-files.js';
import { Poller } from '../../../runtime/monitoring/poller.js';
import type { SandboxCollector } from '../../../runtime/sandbox/collector.js';
import { createAgentDir, createSandbox, createTaskSandbox } from '../../../runtime/sandbox/create.js';
import type { SandboxFiles } from '../../../runtime/sandbox/files.js';
import { LogMarker } from '../../../runtime/sandbox/log-marks.js';
import {
  agentDir,
  agentsDir,
  type ExecutorRunIds,
  executorDir,
  frameworkDir,
  runDir,
} from '../../../runtime/sandbox/paths.js';
import type { ActionObject } from '../../../security/rules/approver.js';
import { recordSandboxOwner } from '../auth/sandbox-owner.js';
import type { AgentView, TaskView } from '../core/model/view.js';

/** Minimum free inodes, enough for about twenty concurrent launches. */
const MIN_FREE_INODES = 128;
/** The number of components in FRAMEWORK/executors/EXECUTOR/runs/CONTAINER. */
const SANDBOX_DEPTH = 5;
const LOG_MARK_INTERVAL_MS = 10_000;

export interface SandboxesOptions {
  readonly workDir: string;
  readonly collector: SandboxCollector;
  readonly files: SandboxFiles;
  readonly logger: Logger;
}

export interface CreateSandboxRequest extends ExecutorRunIds {
  /** The task that the sandbox is created for. */
  readonly taskId: string;
  /** The authorization object for access to the sandbox after the agent has evicted the task's record. */
  readonly access?: ActionObject | undefined;
}

export interface RetireSandboxRequest extends ExecutorRunIds {
  /** The highest directory level that is no longer in use. */
  readonly over: 'run' | 'executor' | 'framework';
}

export class Sandboxes {
  readonly #options: SandboxesOptions;
  /** Directories used since the scan for leftovers began. Undefined while no scan is running. */
  #used: Set<string> | undefined;

  constructor(options: SandboxesOptions) {
    this.#options = options;
  }

  /** Creates the agent's directory and attaches it to the files API. Throws DISK. */
  async open(agentId: string): Promise<void> {
    const { files, workDir } = this.#options;
    this.#used?.add(agentDir(workDir, agentId));
    const frameworksDir = `${createAgentDir(workDir, agentId)}/frameworks`;
    try {
      await mkdir(frameworksDir, { recursive: true, mode: 0o755 });
    } catch (error) {
      throw new MesoError('DISK', `cannot create directory ${frameworksDir}: ${getErrorMessage(error)}`, {
        cause: error,
      });
    }
    for (const virtualPath of ['/frameworks', frameworksDir]) {
      const rejection = await files.attach(virtualPath, frameworksDir, SANDBOX_DEPTH);
      if (isRejection(rejection)) throw new MesoError('DISK', `cannot read ${frameworksDir}: ${rejection.message}`);
    }
  }

  /** Deletes finished sandboxes early if space or inodes are low, and waits for the deletions. */
  async freeDiskSpace(): Promise<void> {
    const { collector, workDir } = this.#options;
    if (lacksInodes(workDir)) return collector.freeDiskSpace();
    await collector.watchDisk({ keepsFailures: false });
    await collector.settled();
  }

  /** Returns a poller that records the log offsets of running containers over time, for `logs --since`. */
  createLogMarkPoller(view: AgentView, clock: Clock): Poller {
    const marker = new LogMarker(() => clock.now().unixMs);
    const listPaths = (agentId: string) =>
      [...view.frameworks.values()]
        .flatMap(({ executors, tasks }) => [...executors.values(), ...tasks.values()])
        .filter(({ container }) => container.phase === 'running')
        .map(({ container: { id, parentId }, executorId, frameworkId }) =>
          this.path({ agentId, frameworkId, executorId, containerId: id, parentId }),
        );
    const poll = () => marker.mark(new Set(view.agentInfo.id && listPaths(view.agentInfo.id.value)));
    return new Poller({ intervalMs: LOG_MARK_INTERVAL_MS, isNeeded: () => true, poll });
  }

  /** Returns a run's sandbox path, whether or not it exists. */
  path(ids: ExecutorRunIds): string {
    return runDir(this.#options.workDir, ids);
  }

  /** Creates the sandbox of a run or group task, and cancels the garbage collection of its parent directories. */
  async create(
    ids: CreateSandboxRequest,
    owner: { readonly uid: number; readonly gid: number } | undefined,
  ): Promise<string> {
    const { collector, workDir } = this.#options;
    const run = { ...ids, containerId: ids.parentId ?? ids.containerId, parentId: undefined };
    for (const dirOf of [frameworkDir, executorDir, runDir]) this.#used?.add(dirOf(workDir, run));
    await collector.unschedule(frameworkDir(workDir, ids));
    // A reused executor directory stays, but its earlier runs can still be collected.
    const isReused = await collector.unschedule(executorDir(workDir, ids));
    if (isReused) await this.#scheduleRuns(executorDir(workDir, ids), (other) => other === run.containerId);
    if (lacksInodes(workDir)) await collector.freeDiskSpace();
    const { access, parentId, taskId } = ids;
    const sandbox =
      parentId === undefined
        ? createSandbox({ workDir, ids, owner })
        : createTaskSandbox({ workDir, ids: { ...ids, parentId }, taskId, owner });
    if (access !== undefined) recordSandboxOwner(executorDir(workDir, ids), access);
    return sandbox;
  }

  /** Keeps the output of a task that has failed, or was killed as unhealthy, while the disk is nearly full. */
  keepIfFailed(agentId: string, { container, executorId, frameworkId, state, statuses }: TaskView): void {
    if (state !== 'TASK_FAILED' && statuses.at(-1)?.healthy !== false) return;
    const containerId = container.parentId ?? container.id;
    this.#options.collector.keepFailure(this.path({ agentId, frameworkId, executorId, containerId }));
  }

  /** Schedules the run's directories for garbage collection, with the delay starting now. */
  retire(run: RetireSandboxRequest): void {
    const { workDir } = this.#options;
    this.#schedule(run.over === 'run' ? runDir(workDir, run) : executorDir(workDir, run));
    if (run.over === 'framework') this.#schedule(frameworkDir(workDir, run));
  }

  /**
   * Schedules the leftovers of earlier agent processes for garbage collection: directories of other agent ids, and
   * finished runs. Launches may run concurrently. `isLive` identifies recovered containers.
   */
  async retireLeftovers(agentId: string | undefined, isLive: (containerId: string) => boolean): Promise<void> {
    const { workDir } = this.#options;
    this.#used = new Set();
    for (const id of await entriesOf(agentsDir(workDir)))
      if (id !== 'latest' && id !== agentId) this.#scheduleUnused(agentDir(workDir, id));
    if (agentId !== undefined)
      for (const frameworkId of await entriesOf(`${agentDir(workDir, agentId)}/frameworks`))
        await this.#retireRuns({ agentId, frameworkId }, isLive);
    this.#used = undefined;
  }

  async #retireRuns(
    ids: { readonly agentId: string; readonly frameworkId: string },
    isLive: (containerId: string) => boolean,
  ): Promise<void> {
    const { workDir } = this.#options;
    let frameworkIsLive = false;
    for (const executorId of await entriesOf(`${frameworkDir(workDir, ids)}/executors`)) {
      const executor = executorDir(workDir, { ...ids, executorId });
      const executorIsLive = (await entriesOf(`${executor}/runs`)).some(isLive);
      frameworkIsLive ||= executorIsLive;
      if (executorIsLive || this.#used?.has(executor) === true) await this.#scheduleRuns(executor, isLive);
      else this.#schedule(executor);
    }
    if (!frameworkIsLive) this.#scheduleUnused(frameworkDir(workDir, ids));
  }

  /**
   * Schedules the finished runs of an executor that is still in use. Runs that are already scheduled keep their age.
   */
  async #scheduleRuns(executor: string, isLive: (containerId: string) => boolean): Promise<void> {
    for (const run of await entriesOf(`${executor}/runs`)) {
      const path = `${executor}/runs/${run}`;
      if (run !== 'latest' && !isLive(run) && !this.#options.collector.isScheduled(path)) this.#scheduleUnused(path);
    }
  }

  #scheduleUnused(path: string): void {
    if (this.#used?.has(path) !== true) this.#schedule(path);
  }

  #schedule(path: string): void {
    const { collector, logger } = this.#options;
    try {
      // A directory's age is measured from its task's exit instead of its last modification.
      touch(path);
      collector.schedule(path);
    } catch (error) {
      logger.warn(
        { path, reason: getErrorMessage(error) },
        'failed to schedule sandbox directory for garbage collection',
      );
    }
  }
}

/**
 * Whether inodes are nearly exhausted, which short tasks can cause between disk checks. Synchronous for the same reason
 * as `createSandbox`.
 */
function lacksInodes(path: string): boolean {
  try {
    const { files, ffree } = statfsSync(path);
    return files > 0 && ffree < MIN_FREE_INODES;
  } catch {
    // Creating the sandbox will report the error.
    return false;
  }
}

/** Sets the modification time to now. A missing directory is ignored. */
function touch(path: string): void {
  const now = new Date();
  try {
    utimesSync(path, now, now);
  } catch {
    // `schedule` checks the path itself.
  }
}
