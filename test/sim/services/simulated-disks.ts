/** The identity files of simulated agents, which follow the contract of `src/wire/volume-identity.ts`. */
import { BACKUP_PLAN_VARIABLE, type BackupPlan } from '../../../src/wire/backup-task.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import {
  EXPECTED_VOLUMES_LABEL,
  type ExpectedVolume,
  REFUSED_VOLUMES_LABEL,
  type VolumeIdentity,
} from '../../../src/wire/volume-identity.js';

export interface IdentityFile extends VolumeIdentity {
  readonly hadFiles?: boolean;
}

export type VolumeAccess = 'write' | 'read' | 'clone';

/** The identities of the volumes on one machine. */
export class SimulatedDisk {
  /** By persistence id. Replace entries to simulate a return to a disk snapshot. */
  readonly files = new Map<string, IdentityFile>();
  #resources: object | undefined;

  constructor(
    private readonly role: string,
    private readonly nowMs: () => number,
    private readonly hasFiles: (id: string) => boolean,
  ) {}

  get identities(): readonly VolumeIdentity[] {
    return Array.from(this.files.values(), ({ hadFiles: _, ...identity }) => identity);
  }

  /** Gives each new volume its first identity, and deletes those of destroyed volumes, if `resources` has changed. */
  follow(resources: object, listVolumeIds: () => readonly string[]): void {
    if (resources === this.#resources) return;
    this.#resources = resources;
    const ids = listVolumeIds();
    for (const id of this.files.keys()) if (!ids.includes(id)) this.files.delete(id);
    for (const id of ids)
      if (!this.files.has(id)) this.files.set(id, { role: this.role, id, generation: Math.floor(this.nowMs()) });
  }

  /** Checks the volumes of a launch or a backup, and raises them. Returns the identities for which it refuses. */
  admit(uses: ReadonlyMap<string, VolumeAccess>, tasks: readonly mesos.TaskInfo[]): readonly VolumeIdentity[] {
    const expected = tasks.flatMap(expectedVolumesOf).filter(({ id }) => uses.has(id));
    const select = (isRefused: (found: VolumeIdentity, wanted: ExpectedVolume) => boolean) =>
      this.identities.filter((found) => expected.some((wanted) => wanted.id === found.id && isRefused(found, wanted)));
    const older = select((found, wanted) => found.generation < wanted.generation);
    if (older.length > 0) return older;
    for (const id of uses.keys())
      if (this.files.get(id)?.hadFiles && !this.hasFiles(id))
        this.#raise(id, (emptiedAt) => ({ emptiedAt, hadFiles: false }));
    const emptied = select((found, wanted) => (found.emptiedAt ?? 0) > (wanted.emptiedAt ?? Number.POSITIVE_INFINITY));
    if (emptied.length > 0) return emptied;
    for (const [id, access] of uses)
      if (access === 'write') this.recordWrite(id);
      else if (access === 'clone') this.#raise(id, (backedUpAt) => ({ backedUpAt, ...this.#seenFiles(id) }));
    return [];
  }

  /** Raises a volume that a task can write to. */
  recordWrite(id: string): void {
    this.#raise(id, () => ({ writtenAt: Math.floor(this.nowMs()), ...this.#seenFiles(id) }));
  }

  recordImport(id: string): void {
    const writtenAt = Math.floor(this.nowMs());
    this.#raise(id, (importedAt) => ({ importedAt, writtenAt, emptiedAt: undefined, hadFiles: this.hasFiles(id) }));
  }

  #seenFiles(id: string): Partial<IdentityFile> {
    return this.hasFiles(id) ? { hadFiles: true } : {};
  }

  #raise(id: string, changesAt: (generation: number) => Partial<IdentityFile>): void {
    const file = this.files.get(id);
    if (file === undefined) return;
    const generation = Math.max(file.generation + 1, Math.floor(this.nowMs()));
    this.files.set(id, { ...file, ...changesAt(generation), generation });
  }
}

export function expectedVolumesOf({ labels }: mesos.TaskInfo): readonly ExpectedVolume[] {
  return JSON.parse(labels?.labels?.find(({ key }) => key === EXPECTED_VOLUMES_LABEL)?.value ?? '[]');
}

/** Returns how a launch uses each volume. A backup task only reads at its launch, and clones later. */
export function volumeUsesOf(
  tasks: readonly mesos.TaskInfo[],
  executor?: mesos.ExecutorInfo,
): Map<string, VolumeAccess> {
  const uses = new Map<string, VolumeAccess>();
  for (const { disk } of [executor, ...tasks].flatMap((one) => one?.resources ?? []))
    if (disk?.persistence) uses.set(disk.persistence.id, disk.volume?.mode === 'RO' ? 'read' : 'write');
  const plan = tasks[0]?.command?.environment?.variables?.find(({ name }) => name === BACKUP_PLAN_VARIABLE)?.value;
  for (const { id } of plan === undefined ? [] : (JSON.parse(plan) as BackupPlan).volumes) uses.set(id, 'read');
  return uses;
}

export function toRefusal(found: readonly VolumeIdentity[]): Partial<mesos.TaskStatus> {
  const labels = [{ key: REFUSED_VOLUMES_LABEL, value: JSON.stringify(found) }];
  return { reason: 'REASON_CONTAINER_LAUNCH_FAILED', message: 'a volume has lost data', labels: { labels } };
}
