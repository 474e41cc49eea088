/** Paginates a collection in key order. A cursor is an item's key, so it stays valid across changes and takeovers. */
import { forEachInTimeSlices, toJsonArrayInTimeSlices } from './in-slices.js';
import type { Reply } from './reply.js';

interface Collection<Item> {
  readonly items: Iterable<Item>;
  keyOf(item: Item): string;
  isVisible(item: Item): boolean;
  /** Returns undefined if the item no longer exists. */
  toResource(item: Item): object | undefined;
}

/**
 * Replies with up to `limit` visible items whose keys follow `after`. It scans all items, but sorts only about two
 * pages at a time.
 */
export async function pageReply<Item>(
  { after = '', limit }: { readonly after?: string | undefined; readonly limit: number },
  { isVisible, items, keyOf, toResource }: Collection<Item>,
): Promise<Reply> {
  let first: (readonly [key: string, item: Item])[] = [];
  /** The first key that is known to lie beyond the page. */
  let beyond: string | undefined;
  const trim = () => {
    first.sort(([a], [b]) => (a < b ? -1 : 1));
    beyond = first[limit]?.[0] ?? beyond;
    first = first.slice(0, limit);
  };
  await forEachInTimeSlices(items, (item) => {
    const key = keyOf(item);
    if (key <= after || (beyond !== undefined && key >= beyond) || !isVisible(item)) return;
    if (first.push([key, item]) > 2 * limit) trim();
  });
  trim();
  const next = beyond === undefined ? '' : `,"next":${JSON.stringify(first.at(-1)?.[0])}`;
  const frame = { before: '{"items":[', after: `]${next}}` };
  const write = ([, item]: (typeof first)[number]) => [toResource(item)].filter((one) => one !== undefined);
  return { status: 200, body: await toJsonArrayInTimeSlices(first, write, frame) };
}
