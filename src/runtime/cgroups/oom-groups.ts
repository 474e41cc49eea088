/**
 * Keeps a task alive when the kernel's OOM killer picks a command of `task exec`. Both share one memory cgroup, because a cgroup that has
 * processes cannot give controllers to its children. So `memory.oom.group` is off while an exec session runs.
 *
 * The kernel's count of kills then includes kills that the task survived. A file in the container's record subtracts them from its exit status.
 */
import { readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { ContainerSpec } from '../containerizer.js';
import type { Container } from '../linux/container.js';
import type { ContainerStatusRecord } from '../state/records.js';
import { parseMemoryEvents } from './memory.js';

const OOM_GROUP = 'memory.oom.group';
const RECORD_FILE = 'oom-group';
/** Wait statuses that indicate SIGKILL, either of the process itself or of a shell's command. */
export const KILLED_STATUSES = [9, 137 << 8];
/** Wait statuses of a success or of a stop with SIGTERM, which no OOM kill explains. */
const ORDERLY_STATUSES = [0, 15, 143 << 8];

interface OomGroupRecord {
  readonly isSuspended: boolean;
  /** The kernel's OOM kill count when the last session closed with the task still running. */
  readonly survivedKills: number;
}

/**
 * Returns whether the spec describes an exec session. Health checks also join a container, but they run constantly and
 * so must not suspend the group kill.
 */
export function isExecSession({ joins, streams }: ContainerSpec): boolean {
  return joins !== undefined && streams?.isDetachable === false;
}

export class OomGroupKillSuspender {
  /** The container whose memory cgroup each session uses, by the session's container id. */
  readonly #owners = new Map<string, Container>();

  constructor(private readonly running: ReadonlyMap<string, Container>) {}

  /** Suspends the group kill if `spec` is an exec session. Must be called before a container is launched. */
  async enter(spec: ContainerSpec): Promise<void> {
    const owner = isExecSession(spec) ? await this.#findOwner(spec.joins) : undefined;
    if (owner === undefined) return;
    this.#owners.set(spec.containerId, owner);
    await this.reconcile(owner);
  }

  /**
   * Unregisters the container if it is an exec session. Must be called when a container has terminated or failed to
   * launch.
   */
  async leave(containerId: string): Promise<void> {
    const owner = this.#owners.get(containerId);
    this.#owners.delete(containerId);
    if (owner !== undefined) await this.reconcile(owner);
  }

  /**
   * Updates `memory.oom.group` to match the container's open sessions. Must also be called for a recovered container,
   * whose sessions closed with the previous agent. Never rejects.
   */
  reconcile(owner: Container): Promise<void> {
    // A write fails if the container has terminated meanwhile.
    return owner.changes.run(() => this.#reconcile(owner)).catch(() => undefined);
  }

  async #reconcile(owner: Container): Promise<void> {
    const { cgroup, initPid, recordDir } = owner;
    const record = readRecord(recordDir);
    const isSuspended = [...this.#owners.values()].includes(owner);
    if (cgroup === undefined || isSuspended === record.isSuspended) return;
    if (isSuspended) {
      // A container with Docker semantics has no group kill, and must not get one after the session.
      if (Number(await cgroup.find(OOM_GROUP)) === 0) return;
      await writeRecord(recordDir, { ...record, isSuspended });
      return cgroup.write({ file: OOM_GROUP, value: '0' });
    }
    const { oomKill } = parseMemoryEvents((await cgroup.find('memory.events')) ?? '');
    await cgroup.write({ file: OOM_GROUP, value: '1' });
    if ((await cgroup.pids()).includes(initPid)) await writeRecord(recordDir, { isSuspended, survivedKills: oomKill });
  }

  /** Finds the container that owns the memory cgroup. A container nested in a running parent uses the parent's. */
  async #findOwner(containerId: string | undefined): Promise<Container | undefined> {
    const container = containerId === undefined ? undefined : this.running.get(containerId);
    if (container?.cgroup === undefined) return undefined;
    const hasController = (await container.cgroup.find(OOM_GROUP)) !== undefined;
    return hasController ? container : this.#findOwner(container.within?.containerId);
  }
}

/** Returns the status without the OOM kills that did not terminate the container. */
export function withoutNonFatalOomKills(status: ContainerStatusRecord, recordDir: string): ContainerStatusRecord {
  const { memory, waitStatus } = status;
  if (memory === undefined || memory.oomKill === 0) return status;
  const { isSuspended, survivedKills } = readRecord(recordDir);
  const hasSurvivedAll = isSuspended ? !KILLED_STATUSES.includes(waitStatus) : ORDERLY_STATUSES.includes(waitStatus);
  return {
    ...status,
    memory: { ...memory, oomKill: hasSurvivedAll ? 0 : Math.max(0, memory.oomKill - survivedKills) },
  };
}

function readRecord(recordDir: string): OomGroupRecord {
  try {
    return JSON.parse(readFileSync(join(recordDir, RECORD_FILE), 'utf8')) as OomGroupRecord;
  } catch {
    return { isSuspended: false, survivedKills: 0 };
  }
}

function writeRecord(recordDir: string, record: OomGroupRecord): Promise<void> {
  return writeFile(join(recordDir, RECORD_FILE), JSON.stringify(record));
}
