/** After any sequence of patches, a browser client has the same value as the master. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { applySubscriptionPatch } from '../../../../src/views/web/live/apply-patch.js';
import { decodeTextChunk } from '../../../../src/views/web-backend/file-text.js';
import {
  diffSubscriptionValue,
  reuseEqualItems,
  type SubscriptionValue,
} from '../../../../src/views/web-backend/subscriptions/subscription-diff.js';

const items = Array.from({ length: 12 }, (_, key) => ({ key }));
const rows = fc.oneof(fc.array(fc.constantFrom(...items), { maxLength: 15 }), fc.array(fc.constantFrom('a', 'b', 'c')));
const part = fc.record({ rows, size: fc.nat(2), order: fc.record({ column: fc.constantFrom('a', 'b') }) });

test('patches sent as JSON reproduce the subscription value', async () => {
  await fc.assert(
    fc.property(fc.array(part, { minLength: 1 }), (states) => {
      let told: SubscriptionValue | undefined;
      let shown: SubscriptionValue | undefined;
      for (const state of states) {
        const changes = diffSubscriptionValue(told, state);
        told = state;
        if (changes !== undefined) shown = applySubscriptionPatch(shown, JSON.parse(JSON.stringify(changes)));
        expect(shown).toEqual(state);
      }
    }),
  );
});

test('an equal value yields no patch, and unchanged rows survive a patch', async () => {
  await fc.assert(
    fc.property(part, part, (before, after) => {
      expect(
        diffSubscriptionValue(before, { ...before, rows: [...before.rows], order: { ...before.order } }),
      ).toBeUndefined();
      const merged = applySubscriptionPatch(before, diffSubscriptionValue(before, after) ?? {});
      const kept = (merged.rows as readonly unknown[]).filter((row) =>
        (before.rows as readonly unknown[]).includes(row),
      );
      expect(kept).toEqual(after.rows.filter((row) => (before.rows as readonly unknown[]).includes(row)));
    }),
  );
});

test('reuseEqualItems keeps the identity of equal items', () => {
  const before = [{ text: 'a' }, { text: 'b' }];
  const after = reuseEqualItems(before, [{ text: 'b' }, { text: 'c' }]);
  expect(after[0]).toBe(before[1]);
  expect(after).toEqual([{ text: 'b' }, { text: 'c' }]);
});

test('UTF-8 text is decoded correctly from chunks of any size', async () => {
  await fc.assert(
    fc.property(fc.string({ unit: 'binary' }), fc.integer({ min: 4, max: 9 }), (text, size) => {
      const bytes = Buffer.from(text);
      fc.pre(!bytes.includes(0));
      let [read, offset] = ['', 0];
      while (offset < bytes.length) {
        const next = decodeTextChunk(bytes.subarray(offset, offset + size), offset);
        read += next.text;
        offset = next.next;
      }
      expect(read).toBe(bytes.toString());
    }),
  );
});
