/**
 * Manages exec sessions in task containers (LAUNCH_NESTED_CONTAINER_SESSION). A session is killed when its client
 * disconnects. Recent exit statuses are retained for later wait calls. See docs/reference/protocol.md#agent-calls.
 */

import { getErrorMessage, MesoError } from '../../../base/error.js';
import { type Rejection, reject } from '../../../base/rejection.js';
import type { Containerizer, ExecUserScope } from '../../../runtime/containerizer.js';
import { exitStatusForExecFailure } from '../../../runtime/launcher/failure.js';
import type { ContainerStreams } from '../../../runtime/streams/container-streams.js';
import { findUnsupportedExecField } from '../../../runtime/validation/support.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { hostUserOf } from '../auth/container-rules.js';
import { type ContainerExit, toContainerExit } from '../containers/container-exit.js';
import { formatContainerId } from '../containers/container-id.js';
import { commandInfoToArgv, findTtyWindowSize } from '../shell/container-spec.js';
import type { ExecProcesses, ExecSpec } from '../shell/exec-processes.js';
import { commandEnvironment } from '../shell/task-environment.js';
import { SwitchboardRegistry } from './attachments.js';
import type { ExecTarget } from './exec-target.js';
import { type ProgramStreams, Switchboard } from './switchboard.js';

interface FailedExecSession {
  readonly streams: ProgramStreams;
  /** A raw wait(2) status. */
  readonly waitStatus: number;
}

/** Maximum number of concurrent sessions per task. */
const MAX_SESSIONS = 64;
/** Maximum number of retained exit statuses, across all tasks. */
const MAX_REMEMBERED = 1_000;

export interface ContainerSessionManagerOptions {
  readonly execProcesses: ExecProcesses;
  readonly containerizer: Pick<Containerizer, 'attach' | 'destroy' | 'signal' | 'userScopeOf'>;
  /** Returns the exec target, or undefined if no such container is running. */
  findExecTarget(id: mesos.ContainerID): ExecTarget | undefined;
}

export interface SessionRequest {
  /** The id chosen by the client, with the task's container as its parent. */
  readonly id: mesos.ContainerID;
  readonly command: mesos.CommandInfo | undefined;
  readonly container: mesos.ContainerInfo | undefined;
}

export interface Session {
  /** The id used by the containerizer. Undefined if the command could not start. */
  readonly containerId: string | undefined;
  readonly switchboard: Switchboard;
  readonly ended: Promise<ContainerExit>;
  signal(signalNumber: number): Promise<void>;
  /** Kills the session's remaining processes. */
  end(): void;
}

interface Entry {
  readonly id: mesos.ContainerID;
  /** Id of the task's container. */
  readonly targetId: string;
  /** The host user, if it is not the task's. */
  readonly user: string | undefined;
  /** Undefined while the session is launching. */
  session: Session | undefined;
  hasEnded: boolean;
}

export class ContainerSessionManager {
  readonly #options: ContainerSessionManagerOptions;
  readonly #attachments: SwitchboardRegistry;
  readonly #entries = new Map<string, Entry>();
  /** Ids of recently exited sessions, oldest first. */
  readonly #remembered: string[] = [];

  constructor(options: ContainerSessionManagerOptions) {
    this.#options = options;
    this.#attachments = new SwitchboardRegistry(options.containerizer);
  }

  /** Launches a session, or returns `taken` if the id is in use. */
  async launch(request: SessionRequest): Promise<Session | 'taken' | Rejection> {
    const { id } = request;
    const path = formatContainerId(id);
    const target = id.parent && this.#options.findExecTarget(id.parent);
    if (target === undefined) return reject('invalid', `Parent container ${parentOf(path)} does not exist`);
    if (this.#entries.has(path)) return 'taken';
    const spec = execSpec(request);
    if (!('argv' in spec)) return spec;
    const running = [...this.#entries.values()].filter(
      ({ hasEnded, targetId }) => !hasEnded && targetId === target.containerId,
    );
    if (running.length >= MAX_SESSIONS)
      return reject('unavailable', `The task has reached its limit of ${MAX_SESSIONS} sessions`);
    const user = hostUserOf(spec.user, this.userScopeOf(id));
    const entry: Entry = { id, user, targetId: target.containerId, session: undefined, hasEnded: false };
    this.#entries.set(path, entry);
    try {
      const session = await this.#start(target, spec);
      entry.session = session;
      void session.ended.then(() => this.#remember(path, entry));
      return session;
    } catch (error) {
      this.#entries.delete(path);
      return reject('invalid', getErrorMessage(error));
    }
  }

  /** Returns the scope in which the session's user is resolved, or undefined if the parent container is not running. */
  userScopeOf({ parent }: mesos.ContainerID): ExecUserScope | undefined {
    const target = parent && this.#options.findExecTarget(parent);
    return target && this.#options.containerizer.userScopeOf(target.containerId);
  }

  /** Returns the session's host user, if it is not the task's. */
  userOf(id: mesos.ContainerID): string | undefined {
    return this.#entries.get(formatContainerId(id))?.user;
  }

  /** Whether a launching, running or exited session has this id. */
  isTaken(id: mesos.ContainerID): boolean {
    return this.#entries.has(formatContainerId(id));
  }

  find(id: mesos.ContainerID): Session | undefined {
    return this.#entries.get(formatContainerId(id))?.session;
  }

  /** Returns the streams of a session or task, or `none` if the task was launched without attachable streams. */
  async findStreams(id: mesos.ContainerID): Promise<Switchboard | 'none' | Rejection> {
    const unknown = reject('not-found', `Container ${formatContainerId(id)} cannot be found`);
    const session = this.find(id);
    if (session !== undefined) return session.switchboard;
    const target = this.#options.findExecTarget(id);
    if (target === undefined) return unknown;
    if (target.streams === undefined) return 'none';
    return this.#attachments.find(target.containerId, target.streams.terminal !== undefined).catch(() => unknown);
  }

  /** Whether the session exists and has not exited. */
  isRunning(id: mesos.ContainerID): boolean {
    const entry = this.#entries.get(formatContainerId(id));
    return entry !== undefined && !entry.hasEnded;
  }

  running(): readonly { readonly id: mesos.ContainerID; readonly containerId: string }[] {
    return [...this.#entries.values()].flatMap(({ hasEnded, id, session }) =>
      hasEnded || session?.containerId === undefined ? [] : [{ id, containerId: session.containerId }],
    );
  }

  /** Deletes the session's record, including its exit status. */
  forget(id: mesos.ContainerID): void {
    this.#entries.delete(formatContainerId(id));
  }

  async #start(target: ExecTarget, spec: ExecSpec): Promise<Session> {
    const { containerizer, execProcesses } = this.#options;
    const hasTerminal = spec.streams?.terminal !== undefined;
    let streams: ContainerStreams | undefined;
    try {
      const { containerId, ended } = await execProcesses.launch(target, spec, async (checkpoint) => {
        streams = await containerizer.attach(checkpoint.containerId);
      });
      if (streams === undefined) throw new Error('the exec session started without I/O streams');
      const switchboard = new Switchboard(streams, hasTerminal);
      return {
        containerId,
        switchboard,
        ended: ended.then(toContainerExit),
        signal: (signalNumber) => containerizer.signal(containerId, signalNumber),
        end: () => {
          switchboard.close();
          void containerizer.destroy(containerId).catch(() => undefined);
        },
      };
    } catch (error) {
      streams?.close();
      const failed = simulateFailedExecSession(error, hasTerminal);
      if (failed === undefined) throw error;
      return {
        containerId: undefined,
        switchboard: new Switchboard(failed.streams, hasTerminal),
        ended: Promise.resolve(toContainerExit(failed)),
        signal: () => Promise.resolve(),
        end: () => undefined,
      };
    }
  }

  #remember(path: string, entry: Entry): void {
    entry.hasEnded = true;
    this.#remembered.push(path);
    if (this.#remembered.length <= MAX_REMEMBERED) return;
    const oldest = this.#remembered.shift() ?? '';
    if (this.#entries.get(oldest)?.hasEnded === true) this.#entries.delete(oldest);
  }
}

function parentOf(path: string): string {
  return path.slice(0, path.lastIndexOf('.'));
}

function execSpec({ command, container }: SessionRequest): ExecSpec | Rejection {
  if (command?.value === undefined || command.value === '') return reject('invalid', "Expecting 'command.value'");
  const unsupported = findUnsupportedExecField(command, container);
  if (unsupported !== undefined) return reject('invalid', `${unsupported} is not supported for a session`);
  return {
    ...commandInfoToArgv(command),
    environment: commandEnvironment(command),
    user: command.user,
    streams: { isDetachable: false, terminal: findTtyWindowSize(container) },
  };
}

/**
 * Simulates a session whose command is missing or not executable. Like a shell, it prints the error and exits with 127
 * or 126, so every client shows the reason. Returns undefined for launch failures other than exec errors.
 */
function simulateFailedExecSession(error: unknown, hasTerminal: boolean): FailedExecSession | undefined {
  const exitStatus = error instanceof MesoError ? exitStatusForExecFailure(error) : undefined;
  if (!(error instanceof MesoError) || exitStatus === undefined) return undefined;
  const nothing = () => Promise.resolve();
  const data = Buffer.from(`mesoctl: ${error.message}${hasTerminal ? '\r' : ''}\n`);
  return {
    waitStatus: exitStatus << 8,
    streams: {
      async *read() {
        yield { name: hasTerminal ? 'stdout' : 'stderr', data };
      },
      write: nothing,
      endInput: nothing,
      resize: () => undefined,
      leave: () => undefined,
      close: () => undefined,
    },
  };
}
