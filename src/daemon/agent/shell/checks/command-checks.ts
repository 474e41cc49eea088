/**
 * Runs command checks. Each run joins the task's container, with the task's user and environment, and never outlives
 * it. Its output is stored until it exits, and never goes into the result (check-output.ts).
 *
 * Invariant: a timed-out run is destroyed before it is reported, so runs of one check never overlap.
 */
import { mkdirSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { getErrorMessage, MesoError } from '../../../../base/error.js';
import { SIGKILL } from '../../../../base/signals.js';
import { randomUuid } from '../../../../base/system/random.js';
import { clampTimerDelay } from '../../../../base/timer-delay.js';
import type { Containerizer, ContainerSpec, ContainerTermination } from '../../../../runtime/containerizer.js';
import { exitStatusForExecFailure } from '../../../../runtime/launcher/failure.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import type { CheckRequest, TaskCheckResult } from '../../core/protocol.js';
import { describeWaitStatus } from '../../core/tasks/wait-status.js';
import { commandInfoToArgv } from '../container-spec.js';
import { ExecProcesses } from '../exec-processes.js';
import { commandEnvironment } from '../task-environment.js';
import { saveCheckOutput } from './check-output.js';
import { notStartedResult, timedOutResult } from './results.js';

export interface CommandChecksOptions {
  readonly containerizer: Pick<Containerizer, 'launch' | 'destroy'>;
  /** A directory used only for check output. */
  readonly directory: string;
  sandboxPath(request: CheckRequest): string;
  /** Returns the task's environment, user and working directory. */
  processContext(request: CheckRequest): Pick<ContainerSpec, 'environment' | 'user' | 'workingDir'>;
}

interface Run {
  readonly containerId: string;
  /** The directory for the run's output. */
  readonly logs: string;
  /** Whether the command has started. */
  hasBegun: boolean;
}

/**
 * A timer more than `LATE_MS` late means that the event loop stalled, so the command's exit gets `STALL_GRACE_MS` more to
 * arrive.
 */
const LATE_MS = 200;
const STALL_GRACE_MS = 1_000;
/** How long to wait for a process that the kernel cannot kill. */
const DESTROY_DEADLINE_MS = 10_000;

export class CommandChecks {
  readonly #options: CommandChecksOptions;
  readonly #execProcesses: ExecProcesses;
  readonly #running = new Set<string>();

  constructor(options: CommandChecksOptions) {
    this.#options = options;
    this.#execProcesses = new ExecProcesses(options.containerizer);
  }

  /** Removes check output left by an earlier agent process. Call it before the first run. */
  async clean(): Promise<void> {
    await rm(this.#options.directory, { recursive: true, force: true }).catch(() => undefined);
  }

  /** Handles a container exit. Returns false if the container is not a check. */
  onTerminated(termination: ContainerTermination): boolean {
    return this.#execProcesses.onTerminated(termination);
  }

  async run(request: CheckRequest, command: mesos.CommandInfo): Promise<TaskCheckResult> {
    const { directory } = this.#options;
    const containerId = randomUuid();
    const run: Run = { containerId, logs: join(directory, containerId), hasBegun: false };
    this.#running.add(containerId);
    const timer = new AbortController();
    try {
      // The parent is private to the agent, because the task's user owns each run's directory.
      mkdirSync(directory, { recursive: true, mode: 0o700 });
      const result = this.#launch(request, command, run);
      const first = await Promise.race([result, passed(request.timeoutMs, timer.signal)]);
      const hasFailed = first?.kind === 'exited' && first.exitCode !== 0;
      // Errors from saving the output are ignored, so that a full or deleted sandbox does not affect the check's
      // result.
      if (request.kind === 'health' && first?.kind !== 'unavailable')
        await saveCheckOutput(this.#options.sandboxPath(request), request.task, hasFailed ? run.logs : undefined).catch(
          () => undefined,
        );
      if (first !== undefined) return first;
      if (!run.hasBegun) {
        // Destroying the container prevents the command from starting.
        await this.#options.containerizer.destroy(containerId);
        return notStartedResult(request.timeoutMs);
      }
      await this.#destroy(containerId, result);
      return timedOutResult('Command', request.timeoutMs);
    } catch (error) {
      return { kind: 'unavailable', message: getErrorMessage(error) };
    } finally {
      timer.abort();
      this.#running.delete(containerId);
      void rm(run.logs, { recursive: true, force: true }).catch(() => undefined);
    }
  }

  /** Destroys all running checks, which would otherwise be left to the next agent process. */
  async close(): Promise<void> {
    await Promise.allSettled([...this.#running].map((id) => this.#options.containerizer.destroy(id)));
  }

  async #launch(request: CheckRequest, command: mesos.CommandInfo, run: Run): Promise<TaskCheckResult> {
    const { containerId, logs } = run;
    const parent = { ...this.#options.processContext(request), containerId: request.containerId, sandboxDir: logs };
    const program = {
      ...commandInfoToArgv(command),
      containerId,
      environment: commandEnvironment(command),
      user: command.user,
    };
    try {
      const { ended } = await this.#execProcesses.launch(parent, program);
      run.hasBegun = true;
      return resultOf(await ended);
    } catch (error) {
      const cannotRun = error instanceof MesoError && exitStatusForExecFailure(error) !== undefined;
      return { kind: cannotRun ? 'failed' : 'unavailable', message: getErrorMessage(error) };
    }
  }

  async #destroy(containerId: string, ended: Promise<unknown>): Promise<void> {
    await this.#options.containerizer.destroy(containerId);
    await Promise.race([ended, delay(DESTROY_DEADLINE_MS, undefined, { ref: false })]);
  }
}

async function passed(timeoutMs: number, signal: AbortSignal): Promise<undefined> {
  const dueMs = performance.now() + timeoutMs;
  await delay(clampTimerDelay(timeoutMs), undefined, { signal });
  if (performance.now() - dueMs > LATE_MS) await delay(STALL_GRACE_MS, undefined, { signal });
}

/**
 * Converts an exit into a check result. SIGKILL is inconclusive, because it means that the task is exiting or out of
 * memory.
 */
function resultOf({ waitStatus }: ContainerTermination): TaskCheckResult {
  if (waitStatus === undefined || (waitStatus & 0x7f) === SIGKILL)
    return { kind: 'unavailable', message: 'the check command was killed' };
  if ((waitStatus & 0x7f) !== 0) return { kind: 'failed', message: `command ${describeWaitStatus(waitStatus)}` };
  return { kind: 'exited', exitCode: (waitStatus >> 8) & 0xff };
}
