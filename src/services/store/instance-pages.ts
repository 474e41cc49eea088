/**
 * Packs an app's instances into pages of 200 per store key. Pages compress well, and leave few values to read after a
 * failover. In memory, a page is just its encoded value plus the changes made since it was encoded.
 *
 * Invariants: an instance never moves to another page. An empty page is dropped once its deletion has been encoded.
 */
import { assert } from '../../base/assert.js';
import type { Instance } from '../records/instances.js';
import { decodeText, decodeValue, encodeText } from './codec.js';
import { instancePageKey } from './record-keys.js';
import { InstanceReader, type StoredInstance, toStoredInstance } from './stored-instance.js';

const PER_PAGE = 200;
/** Limits the page size for instances with many ports, because a page is rewritten as a whole. */
const PORTS_PER_PAGE = 10_000;

/** The value of an `instances/` key. */
export interface StoredInstancePage {
  readonly appId: string;
  readonly number: number;
  readonly instances: readonly StoredInstance[];
}

export interface InstancePage {
  readonly key: string;
  readonly appId: string;
  readonly number: number;
  /** Changes that may not be in `value` yet, by instance id. Undefined marks a removed instance. */
  readonly changes: Map<string, Instance | undefined>;
  value: Uint8Array | undefined;
  /** The number of instances, after the changes. */
  size: number;
}

interface AppPages {
  readonly byNumber: Map<number, InstancePage>;
  readonly byInstance: Map<string, InstancePage>;
}

export class InstancePages {
  readonly #apps = new Map<string, AppPages>();
  /**
   * The pages that `read` has not yielded yet, by store key. Each is a raw value, or a page object if the journal
   * changed it.
   */
  readonly #unread = new Map<string, Uint8Array | InstancePage>();
  readonly #reader = new InstanceReader();
  #instanceCount = 0;

  get instanceCount(): number {
    return this.#instanceCount;
  }

  /** Adds a stored value, without decoding it. */
  load(key: string, value: Uint8Array): void {
    this.#unread.set(key, value);
  }

  /** Applies changes from the journal. Call it after `load` and before `read`. */
  replay({ appId, instances, number }: StoredInstancePage, removed: readonly string[]): InstancePage {
    const page = this.#pageAt(appId, number);
    const unread = this.#unread.get(page.key);
    if (unread instanceof Uint8Array) page.value = unread;
    this.#unread.set(page.key, page);
    for (const instance of instances) page.changes.set(instance.id, this.#reader.read(instance));
    for (const id of removed) page.changes.set(id, undefined);
    return page;
  }

  /**
   * Decodes the loaded pages, and yields the instances of each. Between yields, the caller may update instances that it
   * has already received.
   */
  *read(): Generator<readonly Instance[], void> {
    for (const [key, unread] of this.#unread) {
      this.#unread.delete(key);
      if (unread instanceof Uint8Array) {
        const { appId, instances, number } = decodeValue(key, unread) as StoredInstancePage;
        yield this.#readPage(Object.assign(this.#pageAt(appId, number), { value: unread }), instances);
      } else {
        const stored = unread.value && (decodeValue(key, unread.value) as StoredInstancePage);
        yield this.#readPage(unread, stored?.instances ?? []);
      }
    }
  }

  /** Adds or updates an instance, and returns its page. */
  put(instance: Instance): InstancePage {
    let page = this.#apps.get(instance.appId)?.byInstance.get(instance.id);
    if (page === undefined) {
      page = this.#pageWithSpace(instance);
      this.#assign(page, [instance]);
    }
    page.changes.set(instance.id, instance);
    return page;
  }

  /** Removes an instance and returns its page, or undefined if it was not stored. */
  remove(appId: string, id: string): InstancePage | undefined {
    const app = this.#apps.get(appId);
    const page = app?.byInstance.get(id);
    if (page === undefined) return undefined;
    app?.byInstance.delete(id);
    page.changes.set(id, undefined);
    page.size -= 1;
    this.#instanceCount -= 1;
    return page;
  }

  /**
   * Merges the pending changes into `page.value`, and returns the new value. Returns undefined if the page is empty.
   */
  encode(page: InstancePage): Uint8Array | undefined {
    const { appId, changes, number } = page;
    const lines = new Map<string, string>();
    for (const line of this.#linesOf(page)) lines.set(line.slice('{"id":'.length, line.indexOf(',"appId":')), line);
    for (const [id, instance] of changes) {
      if (instance === undefined) lines.delete(JSON.stringify(id));
      else lines.set(JSON.stringify(id), JSON.stringify(toStoredInstance(instance)));
    }
    changes.clear();
    const text = `{"appId":${JSON.stringify(appId)},"number":${number},"instances":[\n${[...lines.values()].join(',\n')}]}`;
    // The copy keeps a small value from retaining a slab of the buffer pool.
    page.value = lines.size === 0 ? undefined : new Uint8Array(encodeText(text));
    const pages = this.#apps.get(appId)?.byNumber;
    if (lines.size === 0) pages?.delete(number);
    if (pages?.size === 0) this.#apps.delete(appId);
    return page.value;
  }

  /**
   * Returns the JSON text of each instance in a page. Pages store one instance per line, except those written before
   * 0.3.0, which must be parsed.
   */
  #linesOf({ key, value }: InstancePage): readonly string[] {
    if (value === undefined) return [];
    const text = decodeText(key, value);
    const start = text.indexOf('\n') + 1;
    if (start > 0) return text.slice(start, -']}'.length).split(',\n');
    const { instances } = JSON.parse(text) as StoredInstancePage;
    return instances.map((stored) => JSON.stringify(toStoredInstance(this.#reader.read(stored))));
  }

  #readPage(page: InstancePage, stored: readonly StoredInstance[]): readonly Instance[] {
    let instances: readonly Instance[] = stored.map((instance) => this.#reader.read(instance));
    if (page.changes.size > 0) {
      const byId = new Map([...instances.map((instance) => [instance.id, instance] as const), ...page.changes]);
      instances = [...byId.values()].filter((instance) => instance !== undefined);
    }
    this.#assign(page, instances);
    return instances;
  }

  #assign(page: InstancePage, instances: readonly Instance[]): void {
    const app = this.#apps.get(page.appId);
    for (const { id } of instances) app?.byInstance.set(id, page);
    page.size += instances.length;
    this.#instanceCount += instances.length;
  }

  #pageWithSpace({ appId, place }: Instance): InstancePage {
    assert(this.#unread.size === 0, 'all pages must be read before an instance is added');
    const limit = Math.min(PER_PAGE, PORTS_PER_PAGE / (place?.ports.length ?? 0));
    const pages = this.#apps.get(appId)?.byNumber;
    for (const page of pages?.values() ?? []) if (page.size < limit) return page;
    let number = 0;
    while (pages?.has(number) === true) number += 1;
    return this.#pageAt(appId, number);
  }

  #pageAt(appId: string, number: number): InstancePage {
    const app: AppPages = this.#apps.get(appId) ?? { byNumber: new Map(), byInstance: new Map() };
    this.#apps.set(appId, app);
    let page = app.byNumber.get(number);
    page ??= { key: instancePageKey(appId, number), appId, number, changes: new Map(), value: undefined, size: 0 };
    app.byNumber.set(number, page);
    return page;
  }
}
