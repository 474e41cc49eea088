/**
 * The agent's client of the launcher process: sends launches and receives events, including supervisor exits. If the
 * launcher dies, it is restarted, pending launches resolve as `lost`, and running supervisors are watched again by pid
 * and start time. Containers never depend on it. Launch promises never reject.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import type { Socket } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { assertPresent } from '../../base/assert.js';
import { nextBackoffMs } from '../../base/backoff.js';
import { getErrorMessage, MesoError } from '../../base/error.js';
import { isRejection } from '../../base/rejection.js';
import { deferred } from '../../base/system/deferred.js';
import type { Logger } from '../../base/system/logger.js';
import { supervisorInstallHints } from '../supervisor-path.js';
import { describeErrno } from './failure.js';
import {
  EventDecoder,
  encodeFrame,
  encodeWatchProcessRequest,
  type LauncherEvent,
  type LaunchFailure,
  PROTOCOL_VERSION,
  REQUEST_TYPE_CODES,
  type StartedProcesses,
} from './protocol.js';

export interface LauncherOptions {
  readonly supervisorPath: string;
  /** Directories to lock against other agents. */
  readonly lockDirs: readonly string[];
  /** The cgroup of the launcher and its supervisors. */
  readonly joinCgroup?: string | undefined;
  readonly logger: Logger;
}

interface Lost {
  readonly kind: 'lost';
}
interface Failed {
  readonly kind: 'failed';
  readonly failure: LaunchFailure;
}
export type StartingOutcome = { readonly kind: 'starting'; readonly processes: StartedProcesses } | Failed | Lost;
export type StartedOutcome = { readonly kind: 'started' } | Failed | Lost;

/**
 * Handle to a launch in progress. The outcome `lost` means that the launcher died; the container's state is then
 * unknown until `gone` settles.
 */
export interface LaunchHandle {
  /** Resolves when the container exists and is waiting to exec. */
  readonly starting: Promise<StartingOutcome>;
  /** Resolves when the program is running, or the launch has failed or been lost. */
  readonly started: Promise<StartedOutcome>;
  /** Resolves when the supervisor has exited. */
  readonly gone: Promise<void>;
  go(): void;
  cancel(): void;
}

interface Watched {
  isStarted: boolean;
  processes?: { readonly supervisorPid: number; readonly supervisorStartTicks: number } | undefined;
  resolveStarting(outcome: StartingOutcome): void;
  resolveStarted(outcome: StartedOutcome): void;
  resolveGone(): void;
}

const READY_TIMEOUT_MS = 10_000;
const CLOSE_TIMEOUT_MS = 2000;
const RESTART_DELAY_MS = 50;
const MAX_RESTART_DELAY_MS = 2000;
const MAX_TOKEN = 0xffff_ffff;
const STAGE_LOCK = 2;
const EAGAIN = 11;

export class Launcher {
  readonly #watched = new Map<number, Watched>();
  #nextToken = 1;
  #child: ChildProcess | undefined;
  #socket: Socket | undefined;
  /** Frames queued while the launcher restarts. */
  #outbox: Buffer[] = [];
  #closing = false;

  private constructor(private readonly options: LauncherOptions) {}

  /**
   * Starts the launcher process. Throws SUPERVISOR_MISSING, ISOLATION_MISSING, or WORK_DIR_LOCKED if another agent has
   * locked one of the directories.
   */
  static async open(options: LauncherOptions): Promise<Launcher> {
    const launcher = new Launcher(options);
    await launcher.#connect();
    return launcher;
  }

  /** Pid of the launcher process, or undefined while it restarts. */
  get pid(): number | undefined {
    return this.#child?.pid;
  }

  launch(plan: Buffer): LaunchHandle {
    const token = this.#takeToken();
    const starting = deferred<StartingOutcome>();
    const started = deferred<StartedOutcome>();
    const gone = deferred<void>();
    this.#watched.set(token, {
      isStarted: false,
      resolveStarting: starting.resolve,
      resolveStarted: started.resolve,
      resolveGone: gone.resolve,
    });
    this.#send(encodeFrame(REQUEST_TYPE_CODES.launch, token, plan));
    return {
      starting: starting.promise,
      started: started.promise,
      gone: gone.promise,
      go: () => this.#send(encodeFrame(REQUEST_TYPE_CODES.go, token)),
      cancel: () => this.#send(encodeFrame(REQUEST_TYPE_CODES.cancel, token)),
    };
  }

  /** Resolves when the supervisor exits, or immediately if it does not exist. */
  watch(supervisorPid: number, supervisorStartTicks: number): Promise<void> {
    const token = this.#takeToken();
    const gone = deferred<void>();
    const processes = { supervisorPid, supervisorStartTicks };
    this.#watched.set(token, {
      isStarted: true,
      processes,
      resolveStarting: () => undefined,
      resolveStarted: () => undefined,
      resolveGone: gone.resolve,
    });
    this.#send(encodeWatchProcessRequest(token, supervisorPid, supervisorStartTicks));
    return gone.promise;
  }

  /** Stops the launcher. Containers keep running unwatched, and pending launches resolve as `lost`. */
  async close(): Promise<void> {
    this.#closing = true;
    await this.#stopChild();
    for (const watched of this.#watched.values()) {
      watched.resolveStarting({ kind: 'lost' });
      watched.resolveStarted({ kind: 'lost' });
      if (!watched.isStarted) watched.resolveGone();
    }
    this.#watched.clear();
  }

  async #stopChild(): Promise<void> {
    const child = this.#child;
    if (child === undefined) return;
    const ended = new Promise<void>((resolve) => child.once('exit', () => resolve()));
    this.#socket?.end();
    const timer = setTimeout(() => child.kill('SIGKILL'), CLOSE_TIMEOUT_MS);
    if (child.exitCode === null && child.signalCode === null) await ended;
    clearTimeout(timer);
    this.#socket?.destroy();
  }

  #takeToken(): number {
    const token = this.#nextToken;
    this.#nextToken = token === MAX_TOKEN ? 1 : token + 1;
    return token;
  }

  /** Frames of one tick share a write, because each write wakes the launcher. */
  #send(frame: Buffer): void {
    const socket = this.#socket;
    if (socket === undefined) {
      this.#outbox.push(frame);
      return;
    }
    if (socket.writableCorked === 0) {
      socket.cork();
      process.nextTick(() => socket.uncork());
    }
    socket.write(frame);
  }

  async #connect(): Promise<void> {
    const child = this.#spawn();
    const ready = deferred<void>();
    child.once('error', (cause) => settle(ready, missingSupervisor(this.options.supervisorPath, cause)));
    // Without free file descriptors, Node creates no pipes and emits `error`.
    const socket = (child.stdio as typeof child.stdio | undefined)?.[3] as Socket | undefined;
    if (socket === undefined) return ready.promise;
    const decoder = new EventDecoder();
    let isReady = false;
    socket.on('data', (chunk: Buffer) => {
      const events = decoder.push(chunk);
      if (isRejection(events)) {
        this.options.logger.error({ reason: events.message }, 'protocol error from the launcher; killing it');
        child.kill('SIGKILL');
        return;
      }
      for (const event of events)
        if (isReady) this.#onEvent(event);
        else {
          const startupError = this.#startupErrorOf(event);
          if (startupError === undefined) isReady = true;
          settle(ready, startupError);
        }
    });
    socket.on('error', () => socket.destroy());
    child.once('exit', (status, signal) => {
      settle(
        ready,
        new MesoError('INTERNAL', `the launcher exited during startup (${signal ?? `exit status ${status}`})`),
      );
      if (isReady) this.#onExit(child);
    });
    const timer = setTimeout(
      () => settle(ready, new MesoError('TIMEOUT', `the launcher was not ready after ${READY_TIMEOUT_MS} ms`)),
      READY_TIMEOUT_MS,
    );
    try {
      await ready.promise;
    } catch (error) {
      child.kill('SIGKILL');
      socket.destroy();
      throw error;
    } finally {
      clearTimeout(timer);
    }
    this.#child = child;
    this.#socket = socket;
    for (const frame of this.#outbox.splice(0)) socket.write(frame);
  }

  #spawn(): ChildProcess {
    const args = ['--serve', ...this.options.lockDirs.flatMap((dir) => ['--lock', dir])];
    if (this.options.joinCgroup !== undefined) args.push('--join', this.options.joinCgroup);
    // A separate session shields the launcher from terminal signals.
    return spawn(this.options.supervisorPath, args, {
      stdio: ['ignore', 'ignore', 'ignore', 'pipe'],
      detached: true,
      env: {},
      cwd: '/',
    });
  }

  #startupErrorOf(event: LauncherEvent): MesoError | undefined {
    if (event.type === 'ready' && event.version === PROTOCOL_VERSION) return undefined;
    if (event.type !== 'failed')
      return new MesoError('SUPERVISOR_MISSING', 'the supervisor binary was built for a different version of mesoctl', {
        suggestions: ['restart the agent, if mesoctl was upgraded while it ran', ...supervisorInstallHints()],
      });
    const { stage, errno, detail } = event.failure;
    if (stage === STAGE_LOCK && errno === EAGAIN)
      return new MesoError('WORK_DIR_LOCKED', `another agent uses ${detail}`, {
        details: { directory: detail },
        suggestions: [
          detail === this.options.lockDirs[0] ? '--work-dir=DIR' : 'use a separate directory for each agent',
        ],
      });
    return new MesoError('ISOLATION_MISSING', `the supervisors cannot use ${detail}: ${describeErrno(errno)}`);
  }

  #onEvent(event: LauncherEvent): void {
    if (event.type === 'ready') return;
    const watched = this.#watched.get(event.token);
    if (watched === undefined || this.#closing) return;
    switch (event.type) {
      case 'starting':
        watched.processes = event.processes;
        watched.resolveStarting({ kind: 'starting', processes: event.processes });
        return;
      case 'started':
        watched.isStarted = true;
        watched.resolveStarted({ kind: 'started' });
        return;
      case 'failed':
        watched.resolveStarting({ kind: 'failed', failure: event.failure });
        watched.resolveStarted({ kind: 'failed', failure: event.failure });
        return;
      case 'gone':
        this.#watched.delete(event.token);
        watched.resolveStarting({ kind: 'lost' });
        watched.resolveStarted({ kind: 'lost' });
        watched.resolveGone();
        return;
    }
  }

  #onExit(child: ChildProcess): void {
    if (this.#child !== child) return;
    this.#child = undefined;
    this.#socket = undefined;
    if (this.#closing) return;
    this.options.logger.error({ pid: child.pid, signal: child.signalCode }, 'the launcher exited; restarting it');
    for (const [token, watched] of this.#watched) {
      watched.resolveStarting({ kind: 'lost' });
      watched.resolveStarted({ kind: 'lost' });
      if (watched.processes === undefined) {
        this.#watched.delete(token);
        watched.resolveGone();
      } else {
        const { supervisorPid, supervisorStartTicks } = watched.processes;
        this.#outbox.push(encodeWatchProcessRequest(token, supervisorPid, supervisorStartTicks));
      }
    }
    void this.#reconnect();
  }

  async #reconnect(): Promise<void> {
    for (let delayMs = RESTART_DELAY_MS; !this.#closing; delayMs = nextBackoffMs(delayMs, MAX_RESTART_DELAY_MS)) {
      try {
        await this.#connect();
        if (this.#closing) this.#socket?.end();
        return;
      } catch (error) {
        this.options.logger.error({ reason: getErrorMessage(error) }, 'failed to start the launcher; retrying');
        this.#dropRequests();
        await delay(delayMs);
      }
    }
  }

  /** Resolves queued launches as `lost` when the launcher cannot be restarted. */
  #dropRequests(): void {
    for (const [token, watched] of this.#watched) {
      if (watched.processes !== undefined) continue;
      this.#watched.delete(token);
      watched.resolveStarting({ kind: 'lost' });
      watched.resolveStarted({ kind: 'lost' });
      watched.resolveGone();
    }
    const live = [...this.#watched].map(([token, watched]) => {
      const { supervisorPid, supervisorStartTicks } = assertPresent(
        watched.processes,
        'each remaining launch must have a supervisor',
      );
      return encodeWatchProcessRequest(token, supervisorPid, supervisorStartTicks);
    });
    this.#outbox = live;
  }
}

function settle(ready: { resolve(): void; reject(error: Error): void }, startupError: MesoError | undefined): void {
  if (startupError === undefined) ready.resolve();
  else ready.reject(startupError);
}

function missingSupervisor(path: string, cause: Error): MesoError {
  return new MesoError('SUPERVISOR_MISSING', `cannot start ${path}: ${cause.message}`, {
    cause,
    suggestions: supervisorInstallHints(),
  });
}
