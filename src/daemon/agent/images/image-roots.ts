/**
 * Tracks the images that apps will need again, although no container uses them. The agent may have the last copy of a
 * pinned digest. A root is stored at the launch, because the disk may be full when the task exits.
 */

import { readFile } from 'node:fs/promises';
import type { Clock } from '../../../base/clock.js';
import { getErrorMessage } from '../../../base/error.js';
import { writeDurably } from '../../../base/system/durable-file.js';
import type { Logger } from '../../../base/system/logger.js';
import type { ImageNeed } from '../../../runtime/provision/images.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { appContainerOf } from '../../../wire/usage.js';
import type { AgentView } from '../core/model/view.js';

/** The images of an app, or of one container of a pod. */
export interface StoredImageRoot {
  readonly key: string;
  /** The image of its latest launch or exit. */
  readonly digest: string;
  /** The image before that, which a rollback needs. */
  readonly previous: string | undefined;
  /** False once its scheduler has stopped it, or has not restarted it here in time. */
  readonly isExpected: boolean;
  readonly volumeIds: readonly string[];
}

/** The times are monotonic, so the periods begin again when the agent restarts. */
interface Root extends StoredImageRoot {
  readonly activeAtMs: number;
  readonly changedAtMs: number;
}

interface ImageRootsOptions {
  readonly file: string;
  readonly clock: Clock;
  readonly logger: Pick<Logger, 'warn'>;
  view(): Pick<AgentView, 'frameworks' | 'full' | 'recovered' | 'registered' | 'total'> | undefined;
  digestOf(containerId: string): string | undefined;
}

/** How long a restart is expected while the agent accepts tasks. The default backoff is at most five minutes. */
const RESTART_MS = 3_600_000;
const SPARE_MS = 24 * 3_600_000;
const MAX_ROOTS = 2_000;

export class ImageRoots {
  /** Least recently used first. */
  readonly #roots = new Map<string, Root>();
  #saved: Promise<void> = Promise.resolve();
  #savedText = '[]';

  constructor(private readonly options: ImageRootsOptions) {}

  async load(): Promise<void> {
    const nowMs = this.options.clock.now().monotonicMs;
    try {
      this.#savedText = await readFile(this.options.file, 'utf8');
      for (const root of JSON.parse(this.#savedText) as readonly StoredImageRoot[])
        this.#roots.set(root.key, { ...root, volumeIds: [...root.volumeIds], activeAtMs: nowMs, changedAtMs: nowMs });
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT')
        this.options.logger.warn({ reason: getErrorMessage(error) }, 'cannot read which images apps still need');
    }
  }

  /** Records the launch or exit of a container while it still has its image. By default, records all containers. */
  record(containerId?: string): Promise<void> {
    if (containerId !== undefined && this.options.digestOf(containerId) === undefined) return Promise.resolve();
    const nowMs = this.options.clock.now().monotonicMs;
    for (const { digest, isExpected, key, resources } of this.#listUses(containerId)) {
      const before = this.#roots.get(key);
      this.#roots.delete(key);
      this.#roots.set(key, {
        ...(before?.digest === digest ? before : { key, digest, previous: before?.digest, changedAtMs: nowMs }),
        isExpected,
        volumeIds: [...new Set([...(before?.volumeIds ?? []), ...volumeIdsOf(resources)])],
        activeAtMs: nowMs,
      });
    }
    for (const { key, volumeIds } of this.#roots.values())
      if (this.#roots.size > MAX_ROOTS && volumeIds.length === 0) this.#roots.delete(key);
    return this.#save();
  }

  /** Returns the need for each image, by digest. */
  findNeeds(): ReadonlyMap<string, ImageNeed> {
    this.expire();
    const needs = new Map<string, ImageNeed>();
    for (const { digest, isExpected, previous, volumeIds } of this.#roots.values()) {
      for (const one of [digest, previous ?? digest]) if (!needs.has(one)) needs.set(one, 'spare');
      if (isExpected || volumeIds.length > 0) needs.set(digest, 'required');
    }
    return needs;
  }

  /** Ends the needs whose period is over, or whose volumes are gone. Call it periodically. */
  expire(): void {
    const view = this.options.view();
    if (view?.recovered !== true || this.#roots.size === 0) return;
    const nowMs = this.options.clock.now().monotonicMs;
    const volumes = new Set(volumeIdsOf(view.total.persistentVolumes().toWire()));
    const running = new Set(Array.from(this.#listUses(), ({ key }) => key));
    const acceptsTasks = view.registered && view.full === undefined;
    for (const [key, root] of this.#roots) {
      const activeAtMs = running.has(key) || (root.isExpected && !acceptsTasks) ? nowMs : root.activeAtMs;
      const isExpected = root.isExpected && nowMs - activeAtMs < RESTART_MS;
      const previous = nowMs - root.changedAtMs < SPARE_MS ? root.previous : undefined;
      const volumeIds = root.volumeIds.filter((id) => volumes.has(id));
      if (volumeIds.length === 0 && nowMs - activeAtMs >= SPARE_MS) this.#roots.delete(key);
      else this.#roots.set(key, { ...root, activeAtMs, isExpected, previous, volumeIds });
    }
    void this.#save();
  }

  *#listUses(containerId?: string) {
    for (const { executors, tasks } of this.options.view()?.frameworks.values() ?? [])
      for (const { container, executorId, frameworkId, info, statuses, taskId } of tasks.values()) {
        if (containerId !== undefined && container.id !== containerId) continue;
        const [app, digest] = [appContainerOf(taskId), this.options.digestOf(container.id)];
        if (app === undefined || digest === undefined) continue;
        const resources = [info, executors.get(executorId)?.info].flatMap((one) => one?.resources ?? []);
        const isStopped = container.kill?.cause === 'SCHEDULER' || container.kill?.cause === 'FRAMEWORK_REMOVED';
        const isExpected = !isStopped || statuses.some(({ healthy }) => healthy === false);
        yield { key: `${frameworkId} ${app}`, digest, isExpected, resources };
      }
  }

  /** Stores the roots if they have changed. Never rejects: the next call repeats a failed write. */
  #save(): Promise<void> {
    this.#saved = this.#saved.then(() => this.#write()).catch(() => undefined);
    return this.#saved;
  }

  async #write(): Promise<void> {
    const stored = Array.from(this.#roots.values(), ({ activeAtMs: _, changedAtMs: __, ...root }) => root);
    const text = JSON.stringify(stored.sort((a, b) => (a.key < b.key ? -1 : 1)));
    if (text !== this.#savedText) await writeDurably(this.options.file, text);
    this.#savedText = text;
  }
}

function volumeIdsOf(resources: readonly mesos.Resource[]): readonly string[] {
  return resources.flatMap(({ disk }) => disk?.persistence?.id ?? []);
}
