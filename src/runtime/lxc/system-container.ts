/**
 * A running LXC container. LXC runs in an ordinary container that terminates with it. Signals and exec processes go to
 * the inner container, and SIGTERM becomes the system's shutdown signal.
 */
import { readFile } from 'node:fs/promises';
import { SIGKILL, SIGTERM } from '../../base/signals.js';
import type { ContainerCheckpoint } from '../containerizer.js';
import { Container, type InitProcessId } from '../linux/container.js';
import { findDescendants, findNamespacePids } from '../process/process-tree.js';
import { sendSignal, sendSignalToAll } from '../process/send-signal.js';

const SIGPWR = 30;
/** The C library's SIGRTMIN+3, which halts systemd. */
const HALT = 37;
/** The LXC program that runs a single command. */
const EXECUTE = 'lxc-execute';

interface InnerInit extends InitProcessId {
  readonly isSystem: boolean;
}

class SystemContainer extends Container {
  override async findInnerInit(): Promise<InitProcessId | undefined> {
    return this.#findInner();
  }

  /** Signals the inner container. Before it exists, SIGTERM kills immediately. */
  override async signal(signalNumber: number): Promise<void> {
    const inner = signalNumber === SIGKILL ? undefined : await this.#findInner();
    if (inner === undefined) return signalNumber === SIGKILL || signalNumber === SIGTERM ? this.kill() : undefined;
    if (inner.isSystem)
      sendSignal(inner.pid, signalNumber === SIGTERM ? await shutdownSignal(inner.pid) : signalNumber);
    // Bypass LXC's init, which would kill the other processes after one second.
    else sendSignalToAll([...(await findDescendants(inner.pid)).keys()], signalNumber);
  }

  async #findInner(): Promise<InnerInit | undefined> {
    if ((await this.findInit()) === undefined) return undefined;
    const [descendants, outerLevel] = await Promise.all([findDescendants(this.initPid), levelOfInit(this.initPid)]);
    for (const [pid, { parentPid, startTicks }] of descendants) {
      if (!descendants.has(parentPid) || (await levelOfInit(pid)) !== outerLevel + 1) continue;
      return { pid, startTicks, isSystem: (await nameOf(parentPid)) !== EXECUTE };
    }
    return undefined;
  }
}

/** Returns the depth of the pid namespace in which the process is pid 1, or NaN if it is not an init. */
async function levelOfInit(pid: number): Promise<number> {
  const ids = await findNamespacePids(pid);
  return ids.at(-1) === 1 ? ids.length : Number.NaN;
}

async function nameOf(pid: number): Promise<string> {
  return (await readFile(`/proc/${pid}/comm`, 'utf8').catch(() => '')).trim();
}

/** Returns `HALT` if init blocks it for later reading, as systemd does, and otherwise SIGPWR. LXC does the same. */
async function shutdownSignal(pid: number): Promise<number> {
  const blocked = /^SigBlk:\s+([0-9a-f]+)$/m.exec(await readFile(`/proc/${pid}/status`, 'utf8').catch(() => ''))?.[1];
  const isBlocked = ((BigInt(`0x${blocked ?? '0'}`) >> BigInt(HALT - 1)) & 1n) === 1n;
  return isBlocked ? HALT : SIGPWR;
}

export function containerClassOf({ containerizer }: ContainerCheckpoint): typeof Container {
  return containerizer === 'lxc' ? SystemContainer : Container;
}
