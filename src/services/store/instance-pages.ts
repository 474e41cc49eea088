/**
 * Instances of an app share keys: 200 of them in each. Most are nearly equal, and a takeover reads some thousand values instead of a hundred
 * thousand.
 *
 * Invariants: an instance stays on its page as long as it is kept; a page without instances is forgotten when it has been written.
 */
import type { Instance } from '../core/model.js';

const PER_PAGE = 200;
/** A page is written whenever one of its instances changes, so those with many ports share it with fewer. */
const PORTS_PER_PAGE = 10_000;

/** What a takeover needs; all else tasks and checks tell again. */
export type KeptInstance = Omit<Instance, 'health' | 'isHealthy' | 'isReady' | 'readiness' | 'task' | 'containers'> & {
  /** Left out: no. */
  readonly isReady?: true | undefined;
};

export interface InstancePage {
  readonly appId: string;
  readonly number: number;
  readonly instances: ReadonlyMap<string, KeptInstance>;
}

interface Page extends InstancePage {
  readonly instances: Map<string, KeptInstance>;
}

export class InstancePages {
  readonly #byInstance = new Map<string, Page>();
  readonly #byApp = new Map<string, Map<number, Page>>();

  /** As it was read. */
  add(appId: string, number: number, instances: readonly KeptInstance[]): void {
    const page = this.#pageAt(appId, number);
    for (const instance of instances) this.#place(page, instance);
  }

  /** Returns the page that is to be written. */
  put(instance: Instance): InstancePage {
    const page = this.#byInstance.get(instance.id) ?? this.#pageWithRoom(instance);
    this.#place(page, keptOf(instance));
    return page;
  }

  /** The same; undefined: it was not kept. */
  remove(id: string): InstancePage | undefined {
    const page = this.#byInstance.get(id);
    this.#byInstance.delete(id);
    page?.instances.delete(id);
    return page;
  }

  /** After an empty one was written. */
  forget({ appId, instances, number }: InstancePage): void {
    if (instances.size > 0) return;
    const pages = this.#byApp.get(appId);
    pages?.delete(number);
    if (pages?.size === 0) this.#byApp.delete(appId);
  }

  #place(page: Page, instance: KeptInstance): void {
    page.instances.set(instance.id, instance);
    this.#byInstance.set(instance.id, page);
  }

  #pageWithRoom({ appId, place }: Instance): Page {
    const most = Math.min(PER_PAGE, PORTS_PER_PAGE / (place?.ports.length ?? 0));
    const pages = this.#byApp.get(appId);
    for (const page of pages?.values() ?? []) if (page.instances.size < most) return page;
    let number = 0;
    while (pages?.has(number) === true) number += 1;
    return this.#pageAt(appId, number);
  }

  #pageAt(appId: string, number: number): Page {
    const pages = this.#byApp.get(appId) ?? new Map<number, Page>();
    this.#byApp.set(appId, pages);
    const page = pages.get(number) ?? { appId, number, instances: new Map<string, KeptInstance>() };
    pages.set(number, page);
    return page;
  }
}

function keptOf(instance: Instance): KeptInstance {
  const { health: _health, isHealthy: _isHealthy, isReady, readiness: _readiness, ...others } = instance;
  const { task: _task, containers: _containers, ...kept } = others;
  return isReady ? { ...kept, isReady } : kept;
}
