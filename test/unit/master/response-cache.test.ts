// Tests the cache of large responses. Each is a consistent snapshot however long it takes to render and read, and
// concurrent requests share one.
import { afterEach, describe, expect, it, vi } from 'vitest';
import { asJsonInteger } from '../../../src/daemon/http/legacy-json.js';
import { PagedItem, PagedMap, type PageView } from '../../../src/daemon/master/core/model/paged.js';
import { ChunkCache } from '../../../src/daemon/master/state-cache/chunk-cache.js';
import {
  buildJsonTemplate,
  JsonEntrySerializer,
  PagedJsonArrayPlaceholder,
} from '../../../src/daemon/master/state-cache/json-parts.js';
import { ResponseBuilder } from '../../../src/daemon/master/state-cache/response-builder.js';
import { type IncrementalRender, ResponseCache } from '../../../src/daemon/master/state-cache/response-cache.js';
import { TimeSlice } from '../../../src/daemon/master/state-cache/time-slice.js';
import { BodyPart, byteLengthOfParts, joinParts } from '../../../src/http/body-parts.js';

class Counter extends PagedItem {
  count = 0;

  add(): void {
    this.count++;
    this.touch();
  }
}

const written: Counter[] = [];
const COUNTERS = new JsonEntrySerializer((counter: Counter) => {
  written.push(counter);
  return [{ count: asJsonInteger(counter.count) }];
});

function countersOf(size: number): PagedMap<Counter> {
  const book = new PagedMap<Counter>();
  for (let i = 0; i < size; i++) book.set(String(i), new Counter());
  return book;
}

const listOf = (book: PagedMap<Counter>) => (draft: ResponseBuilder) =>
  draft.fill(buildJsonTemplate({ counters: new PagedJsonArrayPlaceholder(book.pages, COUNTERS) }));
const countsIn = (parts: readonly BodyPart[]): number[] =>
  JSON.parse(joinParts(parts).toString()).counters.map(({ count }: Counter) => count);

let responseCache = new ResponseCache();
afterEach(() => {
  vi.restoreAllMocks();
  responseCache.close();
  responseCache = new ResponseCache();
  written.length = 0;
});

describe('a large response', () => {
  it('is a consistent snapshot even if the state changes during rendering', async () => {
    const book = countersOf(200_000);
    let turns = 0;
    const write = (draft: ResponseBuilder) => {
      turns++;
      book.get('0')?.add();
      book.get('199999')?.add();
      return listOf(book)(draft);
    };
    const counts = countsIn(await responseCache.render('list', write));
    expect(turns).toBeGreaterThan(1);
    expect(counts).toHaveLength(200_000);
    expect([counts[0], counts.at(-1)]).toEqual([turns, turns]);
  });

  it.each([
    { state: 'idle', otherWorkMs: 0, changes: 0, longestSliceMs: 4 },
    { state: 'overloaded', otherWorkMs: 80, changes: 20, longestSliceMs: 40 },
    { state: 'stalled', otherWorkMs: 5_000, changes: 20, longestSliceMs: 50 },
  ])('is rendered in slices of $longestSliceMs ms while the master is $state', async (load) => {
    const counters = countersOf(1_000);
    const slicesMs: number[] = [];
    let endOfLastTickMs = 0;
    // Each entry takes 1 ms.
    vi.spyOn(performance, 'now').mockImplementation(() => written.length + slicesMs.length * load.otherWorkMs);
    let parts: readonly BodyPart[] | undefined;
    const rendered = responseCache.render('list', listOf(counters)).then((result) => {
      parts = result;
    });
    while (parts === undefined && slicesMs.length < 300) {
      slicesMs.push(performance.now() - endOfLastTickMs);
      endOfLastTickMs = performance.now();
      for (let at = 0; at < load.changes; at++) counters.get(`${(slicesMs.length * load.changes + at) % 1_000}`)?.add();
      await new Promise((resolve) => setImmediate(resolve));
    }
    await rendered;
    expect(slicesMs.length).toBeLessThan(300);
    expect(Math.max(...slicesMs.slice(0, 15))).toBe(load.longestSliceMs);
  });

  it('is not affected by later changes', async () => {
    const book = countersOf(500);
    const pieces = await responseCache.render('list', listOf(book));
    for (const counter of book.values()) counter.add();
    const later = await responseCache.render('list', listOf(book));
    expect(new Set(countsIn(pieces))).toEqual(new Set([0]));
    expect(new Set(countsIn(later))).toEqual(new Set([1]));
  });

  it('is shared by concurrent requests, and only changed entries are serialized again', async () => {
    const book = countersOf(500);
    const [one, other] = await Promise.all([
      responseCache.render('list', listOf(book)),
      responseCache.render('list', listOf(book)),
    ]);
    expect(one).toBe(other);
    expect(written).toHaveLength(500);
    book.get('7')?.add();
    book.delete('8');
    book.set('new', new Counter());
    written.length = 0;
    expect(countsIn(await responseCache.render('list', listOf(book)))).toHaveLength(500);
    expect(written).toEqual([book.get('7'), book.get('new')]);
  });

  it('is a valid list when its first entries produce no output', async () => {
    const book = countersOf(3);
    book.get('2')?.add();
    const form = new JsonEntrySerializer(({ count }: Counter) =>
      count === 0 ? [] : [{ count: asJsonInteger(count) }],
    );
    const list = (draft: ResponseBuilder) =>
      draft.fill(buildJsonTemplate({ counters: new PagedJsonArrayPlaceholder(book.pages, form) }));
    const parts = await responseCache.render('list', list);
    expect(joinParts(parts).toString()).toBe('{"counters":[{"count":1}]}');
    expect(byteLengthOfParts(parts)).toBe('{"counters":[{"count":1}]}'.length);
  });

  it('that fails to render rejects only its own request', async () => {
    const fail = () => {
      throw new Error('no');
    };
    await expect(responseCache.render('list', fail)).rejects.toThrow('no');
    expect(countsIn(await responseCache.render('list', listOf(countersOf(1))))).toEqual([0]);
  });
});

// The code after the first `yield` runs while the cluster keeps changing.
describe('an incrementally computed response', () => {
  const sumOf = (book: PagedMap<Counter>, onPause = () => {}) =>
    function* (draft: ResponseBuilder): IncrementalRender {
      const pages = Array.from(book.pages, (page) => draft.computed(page, COUNTS) ?? []);
      yield;
      let sum = 0;
      for (const counts of pages) {
        for (const count of counts) sum += count;
        onPause();
        yield;
      }
      return [BodyPart.of(JSON.stringify({ sum }))];
    };
  const COUNTS = { write: ({ items }: PageView<Counter>) => items.map(({ count }) => count) };
  const textOf = async (asked: Promise<readonly BodyPart[]>) => joinParts(await asked).toString();

  it('reflects the state at its first yield', async () => {
    const book = countersOf(2_000);
    for (const counter of book.values()) counter.add();
    const goOn = () => {
      for (const counter of book.values()) counter.add();
      book.delete(String(book.size - 1));
    };
    expect(await textOf(responseCache.render('sum', sumOf(book, goOn)))).toBe('{"sum":2000}');
    expect(await textOf(responseCache.render('sum', sumOf(book)))).not.toBe('{"sum":2000}');
  });

  it('is never older than its request: requests during a render share the next render', async () => {
    const book = countersOf(2_000);
    const later: Promise<string>[] = [];
    let pauses = 0;
    const render = () => {
      pauses++;
      if (later.length === 3) return;
      book.get('0')?.add();
      later.push(textOf(responseCache.render('sum', write)));
    };
    const write = sumOf(book, render);
    expect(await textOf(responseCache.render('sum', write))).toBe('{"sum":0}');
    expect(await Promise.all(later)).toEqual(['{"sum":3}', '{"sum":3}', '{"sum":3}']);
    // There were two renders, each yielding once per page.
    expect(pauses).toBe(2 * [...book.pages].length);
  });

  it('that fails midway rejects its request without affecting the next', async () => {
    const book = countersOf(10);
    const fail = () => {
      throw new Error('no');
    };
    await expect(responseCache.render('sum', sumOf(book, fail))).rejects.toThrow('no');
    expect(await textOf(responseCache.render('sum', sumOf(book)))).toBe('{"sum":0}');
  });
});

describe('the chunk cache', () => {
  const fill = (store: ChunkCache, book: PagedMap<Counter>, form = COUNTERS) => {
    const draft = new ResponseBuilder(store, new TimeSlice(Number.POSITIVE_INFINITY));
    draft.fill(buildJsonTemplate({ counters: new PagedJsonArrayPlaceholder(book.pages, form) }));
    store.noteUse(draft.used);
  };

  it('evicts the least recently used chunks to stay within its size limit', () => {
    const store = new ChunkCache({ keepMs: 60_000, maxBytes: 10_000 });
    const book = countersOf(500);
    fill(store, book);
    expect(store.bytes).toBe('{"count":0},'.length * 500);
    const others = new JsonEntrySerializer((counter: Counter) => [{ other: asJsonInteger(counter.count) }]);
    fill(store, book, others);
    expect(store.bytes).toBe('{"other":0},'.length * 500);
    written.length = 0;
    fill(store, book, others);
    expect(written).toHaveLength(0);
    fill(store, book);
    expect(written).toHaveLength(500);
    store.close();
    expect(store.bytes).toBe(0);
  });

  it('expires unused chunks', async () => {
    const store = new ChunkCache({ keepMs: 20, maxBytes: 1e9 });
    fill(store, countersOf(500));
    await expect.poll(() => store.bytes).toBe(0);
    store.close();
  });
});
