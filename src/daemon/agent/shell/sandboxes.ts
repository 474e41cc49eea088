/**
 * The sandboxes of one agent: makes them for launches, shows them to operators, lets them be collected when their tasks
 * are over. All of an agent's sandboxes hang below one directory, so that one attachment shows them all, the moment they
 * exist. See docs/protocol.md#sandboxes.
 */
import { statfsSync, utimesSync } from 'node:fs';
import { mkdir, readdir } from 'node:fs/promises';
import { MesoError, messageOf } from '../../../base/error.js';
import { isRejection } from '../../../base/rejection.js';
import type { Logger } from '../../../base/system/logger.js';
import type { SandboxCollector } from '../../../runtime/sandbox/collector.js';
import { createAgentDir, createSandbox, createTaskSandbox } from '../../../runtime/sandbox/create.js';
import type { SandboxFiles } from '../../../runtime/sandbox/files.js';
import { agentDir, agentsDir, executorDir, frameworkDir, type RunIds, runDir } from '../../../runtime/sandbox/paths.js';
import type { ActionObject } from '../../../security/rules/approver.js';
import { recordSandboxOwner } from '../access/sandbox-owner.js';

/** What some twenty launches at a time take. */
const LEAST_INODES = 128;
/** The number of components in FRAMEWORK/executors/EXECUTOR/runs/CONTAINER. */
const SANDBOX_DEPTH = 5;

export interface SandboxesOptions {
  readonly workDir: string;
  readonly collector: SandboxCollector;
  readonly files: SandboxFiles;
  readonly logger: Logger;
}

export interface NewRun extends RunIds {
  /** The one that it is made for. */
  readonly taskId: string;
  /** What authorization needs to know about the sandbox after the agent has forgotten the task. */
  readonly access?: ActionObject | undefined;
}

export interface RetiredRun extends RunIds {
  /** Whether its executor goes on, as another run, or its framework, with others. */
  readonly over: 'run' | 'executor' | 'framework';
}

export class Sandboxes {
  readonly #options: SandboxesOptions;
  /** Directories that were asked for since somebody began to look for leftovers; undefined: nobody does. */
  #used: Set<string> | undefined;

  constructor(options: SandboxesOptions) {
    this.#options = options;
  }

  /** Makes the agent's directory and shows what is in it. Throws MesoError DISK. */
  async open(agentId: string): Promise<void> {
    const { files, workDir } = this.#options;
    this.#used?.add(agentDir(workDir, agentId));
    const shown = `${createAgentDir(workDir, agentId)}/frameworks`;
    try {
      await mkdir(shown, { recursive: true, mode: 0o755 });
    } catch (error) {
      throw new MesoError('DISK', `cannot make the directory ${shown}: ${messageOf(error)}`, { cause: error });
    }
    for (const virtualPath of ['/frameworks', shown]) {
      const rejection = await files.attach(virtualPath, shown, SANDBOX_DEPTH);
      if (isRejection(rejection)) throw new MesoError('DISK', `cannot read ${shown}: ${rejection.message}`);
    }
  }

  /** Deletes finished ones before their time if the disk is that full. Resolves when that is done. */
  async makeRoom(): Promise<void> {
    const { collector, workDir } = this.#options;
    if (lacksInodes(workDir)) return collector.makeRoom();
    await collector.watchDisk();
    await collector.settled();
  }

  /** The path of the sandbox of a run, where it will be or is. */
  path(ids: RunIds): string {
    return runDir(this.#options.workDir, ids);
  }

  /** Makes the sandbox of a run, or of a task in a group, and keeps what is above it from being collected. */
  async create(ids: NewRun, owner: { readonly uid: number; readonly gid: number } | undefined): Promise<string> {
    const { collector, workDir } = this.#options;
    const run = { ...ids, containerId: ids.parentId ?? ids.containerId, parentId: undefined };
    for (const dirOf of [frameworkDir, executorDir, runDir]) this.#used?.add(dirOf(workDir, run));
    await collector.unschedule(frameworkDir(workDir, ids));
    // An executor that runs again keeps its directory; what it ran before may go all the same.
    const isReused = await collector.unschedule(executorDir(workDir, ids));
    if (isReused) await this.#scheduleRuns(executorDir(workDir, ids), (other) => other === run.containerId);
    if (lacksInodes(workDir)) await collector.makeRoom();
    const { access, parentId, taskId } = ids;
    const sandbox =
      parentId === undefined
        ? createSandbox({ workDir, ids, owner })
        : createTaskSandbox({ workDir, ids: { ...ids, parentId }, taskId, owner });
    if (access !== undefined) recordSandboxOwner(executorDir(workDir, ids), access);
    return sandbox;
  }

  /** Its time runs from now on. */
  retire(run: RetiredRun): void {
    const { workDir } = this.#options;
    this.#schedule(run.over === 'run' ? runDir(workDir, run) : executorDir(workDir, run));
    if (run.over === 'framework') this.#schedule(frameworkDir(workDir, run));
  }

  /**
   * What earlier agent processes left: directories of other agent ids, and runs that nothing needs any more. Tasks may be launched meanwhile.
   * `isLive`: of those that are taken over.
   */
  async retireLeftovers(agentId: string | undefined, isLive: (containerId: string) => boolean): Promise<void> {
    const { workDir } = this.#options;
    this.#used = new Set();
    for (const id of await namesIn(agentsDir(workDir)))
      if (id !== 'latest' && id !== agentId) this.#scheduleUnused(agentDir(workDir, id));
    if (agentId !== undefined)
      for (const frameworkId of await namesIn(`${agentDir(workDir, agentId)}/frameworks`))
        await this.#retireRuns({ agentId, frameworkId }, isLive);
    this.#used = undefined;
  }

  async #retireRuns(
    ids: { readonly agentId: string; readonly frameworkId: string },
    isLive: (containerId: string) => boolean,
  ): Promise<void> {
    const { workDir } = this.#options;
    let frameworkIsLive = false;
    for (const executorId of await namesIn(`${frameworkDir(workDir, ids)}/executors`)) {
      const executor = executorDir(workDir, { ...ids, executorId });
      const executorIsLive = (await namesIn(`${executor}/runs`)).some(isLive);
      frameworkIsLive ||= executorIsLive;
      if (executorIsLive || this.#used?.has(executor) === true) await this.#scheduleRuns(executor, isLive);
      else this.#schedule(executor);
    }
    if (!frameworkIsLive) this.#scheduleUnused(frameworkDir(workDir, ids));
  }

  /** The runs of an executor that goes on. Those that wait already keep their age. */
  async #scheduleRuns(executor: string, isLive: (containerId: string) => boolean): Promise<void> {
    for (const run of await namesIn(`${executor}/runs`)) {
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
      // The age of a directory counts from the end of its task, not from its last new file.
      touch(path);
      collector.schedule(path);
    } catch (error) {
      logger.warn({ path, reason: messageOf(error) }, 'a finished directory cannot be scheduled for collection');
    }
  }
}

/** Short tasks use them up faster than anybody looks at the disk. Synchronous for the same reason as `createSandbox`. */
function lacksInodes(path: string): boolean {
  try {
    const { files, ffree } = statfsSync(path);
    return files > 0 && ffree < LEAST_INODES;
  } catch {
    // Whoever makes something there says why that fails.
    return false;
  }
}

async function namesIn(path: string): Promise<readonly string[]> {
  return readdir(path).catch(() => []);
}

/** One that is gone need not be collected. */
function touch(path: string): void {
  const now = new Date();
  try {
    utimesSync(path, now, now);
  } catch {
    // `schedule` looks for itself.
  }
}
