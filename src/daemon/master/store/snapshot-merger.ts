/**
 * Merges a watch's snapshot pages with concurrent changes, so that a watcher never receives an older value after a
 * newer one. Each page is read at a different time. Changes arrive in order, but possibly after a page that already
 * includes them.
 */
import type * as store from '../../../wire/gen/mesoctl-store.js';

interface Page {
  /** The page's last key. Undefined for the final page. */
  readonly to: Buffer | undefined;
  readonly revision: number;
}

export class SnapshotMerger {
  /** The pages in key order. They are collapsed once changes are newer than all of them. */
  #pages: Page[] = [];
  /** Changes received during a page read, which may or may not include them. Undefined between reads. */
  #held: store.Entry[] | undefined;

  /** Starts buffering changes. Call it before requesting a page. */
  beginPage(): void {
    this.#held = [];
  }

  /** Records a page and returns the buffered changes to send after it. */
  addPage({ entries = [], more, revision }: store.Entries): readonly store.Entry[] {
    const last = more === true ? entries.at(-1) : undefined;
    this.#pages.push({ to: last && Buffer.from(last.key), revision: Number(revision) });
    const held = this.#held ?? [];
    this.#held = undefined;
    return held.filter((entry) => this.#isNewer(entry) === true);
  }

  /** Returns the changed entries to send now. */
  pass(entries: readonly store.Entry[]): readonly store.Entry[] {
    const newest = this.#pages.at(-1);
    if (newest !== undefined && newest.to === undefined && Number(entries[0]?.revision ?? 0) > newest.revision) {
      this.#pages = [{ to: undefined, revision: newest.revision }];
      return entries;
    }
    const updates: store.Entry[] = [];
    for (const entry of entries) {
      const isNewer = this.#isNewer(entry);
      // If no read is in progress, drop the change: a later page will include it.
      if (isNewer === undefined) this.#held?.push(entry);
      else if (isNewer) updates.push(entry);
    }
    return updates;
  }

  /** Returns whether the entry is newer than the page that covers its key, or undefined if no page covers it yet. */
  #isNewer({ key, revision }: store.Entry): boolean | undefined {
    const bytes = Buffer.from(key);
    const page = this.#pages.find(({ to }) => to === undefined || Buffer.compare(bytes, to) <= 0);
    return page && Number(revision) > page.revision;
  }
}
