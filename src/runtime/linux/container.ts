/**
 * A running container: finds, signals and kills its processes. Invariant: a pid is signalled only after it is verified
 * to belong to the container.
 */

import type { Duplex } from 'node:stream';
import { SIGKILL, SIGTERM } from '../../base/signals.js';
import { deferred } from '../../base/system/deferred.js';
import { pause } from '../../base/system/pause.js';
import { Semaphore } from '../../base/system/semaphore.js';
import { dial } from '../../net/dial.js';
import type { Cgroup } from '../cgroups/cgroup.js';
import type { ContainerProcess, ContainerSpec, PortTarget } from '../containerizer.js';
import type {
  ContainerExitInfo,
  ContainerLimitation,
  ContainerResources,
  RunningContainer,
} from '../isolators/isolator.js';
import { PortConnection } from '../network/port-connection.js';
import {
  findDescendants,
  findNamespacePids,
  isNamespaceInit,
  isSameProcess,
  readProcessStat,
} from '../process/process-tree.js';
import { sendSignal, sendSignalToAll } from '../process/send-signal.js';

const SIGCONT = 18;
const SIGSTOP = 19;
/** Signal that makes init kill its descendants. See supervisor/descendants.h. */
const KILL_DESCENDANTS_SIGNAL = 64;
const KILL_DESCENDANTS_TIMEOUT_MS = 5_000;
const EXIT_POLL_MS = 10;

/**
 * Lets an init inside another container's pid namespace kill and reap its descendants, which the task must not inherit.
 * Does nothing for any other init. Call it before the cgroup is killed.
 */
export async function stopJoinedInit(pid: number): Promise<void> {
  const isJoined = async () => ((await findNamespacePids(pid)).slice(1).at(-1) ?? 1) !== 1;
  if (!(await isJoined())) return;
  for (const signal of [KILL_DESCENDANTS_SIGNAL, SIGCONT]) sendSignal(pid, signal);
  for (let waited = 0; waited < KILL_DESCENDANTS_TIMEOUT_MS && (await isJoined()); waited += EXIT_POLL_MS)
    await pause(EXIT_POLL_MS);
}

/**
 * Kills a container's init. An init with neither a cgroup nor its own pid namespace is signalled to kill its
 * descendants first.
 */
export async function killInitProcess(pid: number, hasCgroup: boolean): Promise<void> {
  const killsDescendants = !hasCgroup && ((await findNamespacePids(pid)).at(-1) ?? 1) !== 1;
  const signals = killsDescendants ? [KILL_DESCENDANTS_SIGNAL, SIGCONT] : [SIGKILL];
  for (const signal of signals) sendSignal(pid, signal);
}

/** Identifies init by pid and start time, because pids are reused. */
export interface InitProcessId {
  readonly pid: number;
  readonly startTicks: number;
}

export class Container implements RunningContainer {
  readonly #ended = deferred<ContainerExitInfo>();
  /** The limitation for which an isolator killed the container. */
  limitation: ContainerLimitation | undefined;
  /** Resolves once every isolator has reported whether the container hit a limit. */
  watches: Promise<readonly (ContainerLimitation | undefined)[]> = Promise.resolve([]);
  /** Serializes resource changes, so that an older one cannot overwrite a newer one. */
  readonly changes = new Semaphore(1);
  /** Aborted when the container is killed or has failed, which shortens the waits of its cleanup. */
  readonly urgentCleanup = new AbortController();
  /** Whether this agent process has sent the stop signal. */
  isStopping = false;

  constructor(
    readonly process: ContainerProcess,
    readonly cgroup: Cgroup | undefined,
    /** Undefined for a recovered container whose resources are unknown. */
    public resources: ContainerResources | undefined,
    readonly within: ContainerSpec['within'],
    private readonly hasOwnNetwork: boolean,
    readonly sharesLimits: boolean,
  ) {}

  get containerId(): string {
    return this.process.containerId;
  }

  get initPid(): number {
    return this.process.pid;
  }

  get initPids(): readonly number[] {
    return [this.initPid];
  }

  get sandboxDir(): string {
    return this.process.checkpoint.sandboxDir;
  }

  get recordDir(): string {
    return this.process.checkpoint.runtimeDir;
  }

  get ended(): Promise<ContainerExitInfo> {
    return this.#ended.promise;
  }

  dial(address: PortTarget): Duplex {
    return this.hasOwnNetwork ? new PortConnection(this.recordDir, address) : dial(address);
  }

  end(info: ContainerExitInfo): void {
    this.#ended.resolve(info);
  }

  /**
   * Kills all processes by killing both the cgroup and init, because a root task can move processes, including init,
   * out of the cgroup. Init is identified by its parent, the supervisor.
   */
  async kill(): Promise<void> {
    this.urgentCleanup.abort();
    try {
      if (await this.#isInitAlive()) await stopJoinedInit(this.initPid);
      await this.cgroup?.kill();
    } finally {
      if (await this.#isInitAlive()) await killInitProcess(this.initPid, this.cgroup !== undefined);
    }
  }

  /**
   * Signals every process of the task. Init also gets SIGTERM, which makes it wait for all processes instead of only
   * the first.
   */
  async signal(signalNumber: number): Promise<void> {
    if (signalNumber === SIGKILL) return this.kill();
    if (!(await this.#isInitAlive())) return;
    // Init forwards signals to all processes atomically, but cannot catch SIGKILL or SIGSTOP.
    if (signalNumber !== SIGSTOP && (await isNamespaceInit(this.initPid))) {
      sendSignal(this.initPid, signalNumber);
      return;
    }
    // Signal init first, before any process can exit from the signal.
    if (signalNumber === SIGTERM) sendSignal(this.initPid, signalNumber);
    const pids = this.cgroup === undefined ? (await findDescendants(this.initPid)).keys() : await this.cgroup.pids();
    sendSignalToAll(
      [...pids].filter((pid) => pid !== this.initPid),
      signalNumber,
    );
  }

  async #isInitAlive(): Promise<boolean> {
    return (await this.findInit()) !== undefined;
  }

  /** Returns the init whose namespaces the task runs in, if it is running. */
  findInnerInit(): Promise<InitProcessId | undefined> {
    return this.findInit();
  }

  /** Returns the init process, or undefined if it has exited. */
  async findInit(): Promise<InitProcessId | undefined> {
    const { supervisorPid, supervisorStartTicks } = this.process.checkpoint;
    const init = await readProcessStat(this.initPid);
    const isOurs = init?.parentPid === supervisorPid && (await isSameProcess(supervisorPid, supervisorStartTicks));
    return isOurs ? { pid: this.initPid, startTicks: init.startTicks } : undefined;
  }
}
