/**
 * Tracks one task from ACCEPT to termination: classifies its status updates and relays its output. task-run.ts acts on
 * the updates.
 */

import { pause } from '../../../base/system/pause.js';
import { createAgentClient, withAgentAccess } from '../../../client/agent-endpoint.js';
import type { OperatorClient } from '../../../client/operator-client.js';
import { RelocatingAgentClient } from '../../../client/relocating-agent-client.js';
import type { Address } from '../../../net/address.js';
import { forcedKillText } from '../../../services/api/messages/failure-remedy.js';
import { replaceControlChars } from '../../../views/text/width.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { parseNoticeLabels } from '../../../wire/task-notices.js';
import { isDroppedAtLaunch, isTerminal } from '../../../wire/task-state.js';
import { PrefixedLineWriter } from '../../shared/logs/labelled-lines.js';
import { LogRelay } from '../../shared/logs/log-relay.js';
import type { TaskOutputWriter } from '../../shared/logs/task-output.js';
import { requestDownloadProgress } from '../../shared/tasks/fetch-progress.js';
import type { PlacedTask } from './launch-part.js';
import type { TaskConsole } from './task-console.js';
import { describePublishedPorts, type TaskPlacement } from './task-placement.js';

export interface LaunchedTaskOptions {
  /** If true, the task's output is not relayed. */
  readonly detach: boolean;
  readonly output: TaskOutputWriter;
  /** The number of tasks that share the output, and the width of their longest label. Undefined for a single task. */
  readonly sharing: { readonly tasks: number; readonly labelWidth: number } | undefined;
  readonly console: TaskConsole | undefined;
  readonly debug: (line: string) => void;
  /** How long to wait for the agent's own terminal update after reconciliation. See `TaskRunOptions`. */
  readonly agentUpdateTimeoutMs: number;
  readonly cluster: Pick<OperatorClient, 'accessToAgent'>;
  readonly findAgent: (agentId: string) => Promise<Address | undefined>;
  /** Aborted when the launch finishes. */
  readonly finished: AbortSignal;
}

/**
 * Classification of a status update:
 *
 * - `unconfirmed`: a reconciled state from the master. The agent's own update will have more detail.
 * - `not-launched`: the launch never reached the agent.
 * - `alive`: the task is starting, running or unreachable.
 * - `ended`: the task has terminated.
 */
export type StatusUpdateKind = 'unconfirmed' | 'not-launched' | 'alive' | 'ended';

const FILES_AFTER_MS = 3_000;
const FILES_AGAIN_MS = 10_000;

export class LaunchedTask {
  readonly placement: TaskPlacement;
  readonly label: string;
  readonly #options: LaunchedTaskOptions;
  readonly #lines: PrefixedLineWriter | undefined;
  #hasBeenSeen = false;
  #reconciledAtMs: number | undefined;
  #isReportingFetch = false;
  #hasPrintedPorts = false;
  readonly #printedNotices = new Set<string>();
  #relay: LogRelay | undefined;
  #agent: RelocatingAgentClient | undefined;
  /** Resolves to whether the console displayed the task's output. */
  #joined: Promise<boolean> | undefined;

  constructor({ isPrepared, label, placement }: PlacedTask, options: LaunchedTaskOptions) {
    const { output, sharing } = options;
    this.placement = placement;
    this.label = label;
    this.#options = options;
    this.#lines = sharing && new PrefixedLineWriter(label, sharing.labelWidth, output.write);
    if (isPrepared) void this.#reportFetchProgress();
  }

  /** Whether some of the task's output could not be read. */
  get hasLostOutput(): boolean {
    return this.#relay?.hasLost ?? false;
  }

  printMessage(line: string): void {
    this.#options.output.printMessage(this.#lines === undefined ? line : `${this.label}: ${line}`);
  }

  take(status: mesos.TaskStatus): StatusUpdateKind {
    if (this.#awaitsAgentUpdate(status)) return 'unconfirmed';
    const { message, state } = status;
    this.#options.debug(`${this.placement.taskId} ${state}${message === undefined ? '' : `: ${message}`}`);
    if (state !== 'TASK_STAGING' && state !== 'TASK_STARTING') this.#isReportingFetch = false;
    this.#printNotices(status);
    if (isDroppedAtLaunch(status)) return 'ended';
    if (!this.#hasBeenSeen && (state === 'TASK_DROPPED' || state === 'TASK_UNKNOWN' || state === 'TASK_GONE'))
      return 'not-launched';
    if (isTerminal(state) || state === 'TASK_UNKNOWN') return 'ended';
    this.#follow(status);
    return 'alive';
  }

  /** Call this when the task has terminated. Resolves when all its output is written. */
  async drain(): Promise<void> {
    this.#isReportingFetch = false;
    if (this.#options.detach) return;
    const hasShownTerminal = this.#options.console?.showsOutput === true && (await this.#joined) === true;
    if (!hasShownTerminal) {
      this.#followLogs();
      await this.#relay?.drain();
    }
    await this.#lines?.flush();
  }

  /** Stops without reading the remaining output. */
  async close(): Promise<void> {
    await this.#relay?.stop();
    this.#agent?.close();
  }

  /**
   * Whether to ignore a reconciled terminal state, which lacks the exit status, and wait for the agent to resend its
   * own update. After a timeout the reconciled state is accepted. The limit is a time rather than a count, because each
   * heartbeat triggers reconciliation and the first follows the subscription immediately.
   */
  #awaitsAgentUpdate({ state, reason }: mesos.TaskStatus): boolean {
    if (reason !== 'REASON_RECONCILIATION' || (state !== 'TASK_FAILED' && state !== 'TASK_KILLED')) return false;
    const nowMs = performance.now();
    this.#reconciledAtMs ??= nowMs;
    return nowMs - this.#reconciledAtMs < this.#options.agentUpdateTimeoutMs;
  }

  #printNotices({ labels }: mesos.TaskStatus): void {
    const { bypassedEntrypoint, killedAfterGraceSeconds: grace, unbackedVolumes } = parseNoticeLabels(labels);
    const notices = [
      bypassedEntrypoint &&
        "the command bypasses the image's ENTRYPOINT; add --args to pass the words to it, as docker run does",
      // A command that bypasses the ENTRYPOINT is rarely the server that the VOLUME is for.
      !bypassedEntrypoint &&
        unbackedVolumes.length > 0 &&
        `warning: the image's VOLUME ${replaceControlChars(unbackedVolumes.join(', '))} has no --volume, so its data is lost when the task exits`,
      grace && `the task was ${forcedKillText(grace)}; --grace sets that period`,
    ];
    for (const notice of notices) {
      if (!notice || this.#printedNotices.has(notice)) continue;
      this.#printedNotices.add(notice);
      this.printMessage(notice);
    }
  }

  #follow(status: mesos.TaskStatus): void {
    const { healthy, message, reason, state } = status;
    if (state === 'TASK_UNREACHABLE')
      this.printMessage(`the task's agent, ${this.placement.hostname}, is unreachable; waiting for it to reconnect`);
    if (reason === 'REASON_TASK_HEALTH_CHECK_STATUS_UPDATED')
      this.printMessage(`${this.placement.taskId} is ${healthy === true ? 'healthy' : `unhealthy: ${message}`}`);
    if (state === 'TASK_RUNNING') this.#onRunning(status);
    this.#hasBeenSeen ||= state === 'TASK_STARTING' || state === 'TASK_RUNNING';
  }

  #onRunning({ container_status }: mesos.TaskStatus): void {
    const { cluster, console, detach, finished } = this.#options;
    if (detach) return;
    if (!this.#hasPrintedPorts) for (const line of describePublishedPorts(this.placement)) this.printMessage(line);
    this.#hasPrintedPorts = true;
    const id = container_status?.container_id;
    const { agent, agentId } = this.placement;
    if (console !== undefined && id !== undefined && agent !== undefined)
      this.#joined ??= console.join(withAgentAccess(cluster, { ...agent, agentId }), id, finished);
    if (console?.showsOutput !== true) this.#followLogs();
  }

  #followLogs(): void {
    const { agent, agentId, sandbox } = this.placement;
    if (this.#relay !== undefined || agent === undefined) return;
    const { cluster, findAgent, output, sharing } = this.#options;
    this.#agent = new RelocatingAgentClient({
      address: agent,
      find: () => findAgent(agentId),
      connect: (address) => createAgentClient(cluster, { ...address, agentId }),
    });
    this.#relay = new LogRelay({
      agent: this.#agent,
      sandbox,
      isAttached: true,
      readers: sharing?.tasks,
      write: (stream, data) => (this.#lines ?? output).write(stream, data),
      warn: (line) => this.printMessage(line),
    });
  }

  /** Reports download progress periodically, because a task prints nothing while its files or image are fetched. */
  async #reportFetchProgress(): Promise<void> {
    const { agent, agentId, frameworkId, taskId } = this.placement;
    const { cluster, finished } = this.#options;
    if (agent === undefined) return;
    this.#isReportingFetch = true;
    const reached = withAgentAccess(cluster, { ...agent, agentId });
    await pause(FILES_AFTER_MS, finished);
    while (this.#isReportingFetch && !finished.aborted) {
      const fetching = await requestDownloadProgress(reached, frameworkId, taskId, finished);
      if (fetching !== undefined && this.#isReportingFetch) this.printMessage(`fetching ${fetching}`);
      await pause(FILES_AGAIN_MS, finished);
    }
  }
}
