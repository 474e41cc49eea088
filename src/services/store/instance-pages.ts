/**
 * Packs an app's instances into pages of 200 per store key. They compress well, and a takeover reads a few thousand
 * values instead of a hundred thousand.
 *
 * Invariants: an instance never moves to another page. An empty page is dropped once its deletion has been encoded.
 */
import type { ConfigId } from '../api/records/apps.js';
import type { Instance } from '../api/records/instances.js';

const PER_PAGE = 200;
/** Limits the page size for instances with many ports, because the whole page is rewritten whenever one changes. */
const PORTS_PER_PAGE = 10_000;

/** The stored part of an instance. Status updates and checks restore the rest after a takeover. */
export type StoredInstance = Omit<
  Instance,
  'configId' | 'health' | 'isHealthy' | 'isReady' | 'readiness' | 'task' | 'containers'
> & {
  /** The instance's `configId`. */
  readonly version: ConfigId;
  /** Omitted if the instance is not ready. */
  readonly isReady?: true | undefined;
};

export interface InstancePage {
  readonly appId: string;
  readonly number: number;
  readonly instances: ReadonlyMap<string, StoredInstance>;
}

interface Page extends InstancePage {
  readonly instances: Map<string, StoredInstance>;
}

export class InstancePages {
  readonly #byInstance = new Map<string, Page>();
  readonly #byApp = new Map<string, Map<number, Page>>();

  /** Adds a page that was read from the store. */
  add(appId: string, number: number, instances: readonly StoredInstance[]): void {
    const page = this.#pageAt(appId, number);
    for (const instance of instances) this.#place(page, instance);
  }

  /** Adds or updates an instance, and returns the page to write. */
  put(instance: Instance): InstancePage {
    const page = this.#byInstance.get(instance.id) ?? this.#pageWithSpace(instance);
    this.#place(page, toStored(instance));
    return page;
  }

  /** Removes an instance and returns the page to write, or undefined if it was not stored. */
  remove(id: string): InstancePage | undefined {
    const page = this.#byInstance.get(id);
    this.#byInstance.delete(id);
    page?.instances.delete(id);
    return page;
  }

  /** Drops the page if it is empty. Call it after encoding the page. */
  forget({ appId, instances, number }: InstancePage): void {
    if (instances.size > 0) return;
    const pages = this.#byApp.get(appId);
    pages?.delete(number);
    if (pages?.size === 0) this.#byApp.delete(appId);
  }

  #place(page: Page, instance: StoredInstance): void {
    page.instances.set(instance.id, instance);
    this.#byInstance.set(instance.id, page);
  }

  #pageWithSpace({ appId, place }: Instance): Page {
    const limit = Math.min(PER_PAGE, PORTS_PER_PAGE / (place?.ports.length ?? 0));
    const pages = this.#byApp.get(appId);
    for (const page of pages?.values() ?? []) if (page.instances.size < limit) return page;
    let number = 0;
    while (pages?.has(number) === true) number += 1;
    return this.#pageAt(appId, number);
  }

  #pageAt(appId: string, number: number): Page {
    const pages = this.#byApp.get(appId) ?? new Map<number, Page>();
    this.#byApp.set(appId, pages);
    const page = pages.get(number) ?? { appId, number, instances: new Map<string, StoredInstance>() };
    pages.set(number, page);
    return page;
  }
}

function toStored(instance: Instance): StoredInstance {
  const { health: _health, isHealthy: _isHealthy, isReady, readiness: _readiness, ...others } = instance;
  const { task: _task, containers: _containers, configId: version, ...stored } = others;
  return isReady ? { ...stored, version, isReady } : { ...stored, version };
}
