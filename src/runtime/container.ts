/**
 * One living container as the containerizer knows it: who its processes are, how they are killed and signalled.
 * Invariant: a signal is only sent to a process that was identified as this container's, never to a bare number.
 */

import type { Duplex } from 'node:stream';
import type { Address } from '../net/address.js';
import { dial } from '../net/dial.js';
import type { Cgroup } from './cgroups/cgroup.js';
import type { ContainerProcess, ContainerSpec } from './containerizer.js';
import { deferred } from './deferred.js';
import { InTurn } from './in-turn.js';
import type { ContainerEnd, ContainerResources, Limitation, RunningContainer } from './isolators/isolator.js';
import { PortConnection } from './network/port-connection.js';
import { sendSignal, sendToAll } from './process/send-signal.js';
import { findDescendants, findNamespacePids, findProcess, isNamespaceInit, isSameProcess } from './process-tree.js';

const SIGKILL = 9;
const SIGTERM = 15;
const SIGCONT = 18;
const SIGSTOP = 19;
/** See supervisor/descendants.h. */
const KILL_DESCENDANTS_SIGNAL = 64;

/** An init with neither a cgroup nor a pid namespace of its own must kill its descendants before it exits. */
export async function killInitProcess(pid: number, hasCgroup: boolean): Promise<void> {
  const killsDescendants = !hasCgroup && ((await findNamespacePids(pid)).at(-1) ?? 1) !== 1;
  const signals = killsDescendants ? [KILL_DESCENDANTS_SIGNAL, SIGCONT] : [SIGKILL];
  for (const signal of signals) sendSignal(pid, signal);
}

/** Known by both, as numbers are used again. */
export interface FoundInit {
  readonly pid: number;
  readonly startTicks: number;
}

export class Container implements RunningContainer {
  readonly #ended = deferred<ContainerEnd>();
  /** What an isolator ended it for. */
  limitation: Limitation | undefined;
  /** Settles when every isolator knows whether it ended it. */
  watches: Promise<readonly (Limitation | undefined)[]> = Promise.resolve([]);
  /** Of its size: or an earlier one could be written last. */
  readonly changes = new InTurn();

  constructor(
    readonly process: ContainerProcess,
    readonly cgroup: Cgroup | undefined,
    /** undefined: recovered, and nobody said what it had asked for. */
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

  get ended(): Promise<ContainerEnd> {
    return this.#ended.promise;
  }

  dial(address: Address): Duplex {
    return this.hasOwnNetwork ? new PortConnection(this.recordDir, address) : dial(address);
  }

  end(facts: ContainerEnd): void {
    this.#ended.resolve(facts);
  }

  /**
   * Kills every process, by the cgroup and by the death of init: a task that is root can have left its cgroup, init
   * included. Init is known by its parent, the supervisor.
   */
  async kill(): Promise<void> {
    try {
      await this.cgroup?.kill();
    } finally {
      if (await this.#isInitAlive()) await killInitProcess(this.initPid, this.cgroup !== undefined);
    }
  }

  /** Signals every process of the task. Init gets a SIGTERM too, as word that the container may now outlive its task. */
  async signal(signalNumber: number): Promise<void> {
    if (signalNumber === SIGKILL) return this.kill();
    if (!(await this.#isInitAlive())) return;
    // Init passes on what it gets, to all at once; only SIGKILL and SIGSTOP it cannot get.
    if (signalNumber !== SIGSTOP && (await isNamespaceInit(this.initPid))) {
      sendSignal(this.initPid, signalNumber);
      return;
    }
    // First, so that it knows before a process can die of it.
    if (signalNumber === SIGTERM) sendSignal(this.initPid, signalNumber);
    const pids = this.cgroup === undefined ? (await findDescendants(this.initPid)).keys() : await this.cgroup.pids();
    sendToAll(
      [...pids].filter((pid) => pid !== this.initPid),
      signalNumber,
    );
  }

  async #isInitAlive(): Promise<boolean> {
    return (await this.findInit()) !== undefined;
  }

  /** Whose namespaces the programs of the task are in; undefined: there are none. */
  findInnerInit(): Promise<FoundInit | undefined> {
    return this.findInit();
  }

  /** undefined: it has ended. */
  async findInit(): Promise<FoundInit | undefined> {
    const { supervisorPid, supervisorStartTicks } = this.process.checkpoint;
    const init = await findProcess(this.initPid);
    const isOurs = init?.parentPid === supervisorPid && (await isSameProcess(supervisorPid, supervisorStartTicks));
    return isOurs ? { pid: this.initPid, startTicks: init.startTicks } : undefined;
  }
}
