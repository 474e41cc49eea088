// What GET returns can be PUT, and changes nothing. The definitions are built from the rows of the reference page, so they cover every key.
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { readAppOrPod } from '../../../../src/services/formats/marathon/read-pod.js';
import { serializeApp } from '../../../../src/services/formats/marathon/write-app.js';
import { writePod } from '../../../../src/services/formats/marathon/write-pod.js';
import { isSpecErrors } from '../../../../src/services/spec/spec-errors.js';
import { definitionOf } from './check-keys.js';
import { APP_KEYS } from './marathon-app-keys.js';
import { POD_KEYS } from './marathon-pod-keys.js';
import type { Json, KeyRow } from './rows.js';

const read = (json: Json) => readAppOrPod(json, { isPartial: false });

function expectRoundTrip(json: Json): void {
  const existing = read(json);
  if (isSpecErrors(existing)) return;
  const isApp = existing.pod === undefined;
  const response = JSON.parse(JSON.stringify(isApp ? serializeApp(existing) : writePod(existing)));
  for (const isPartial of isApp ? [false, true] : [false])
    expect(readAppOrPod(response, { existing, isPartial }), JSON.stringify(json)).toEqual(existing);
}

function edgeValues(value: unknown): readonly unknown[] {
  if (Array.isArray(value)) return [[], [''], ['a'.repeat(1_100)]];
  if (typeof value === 'string') return ['', value.toLowerCase()];
  return [{ number: 0, boolean: !value }[typeof value as string] ?? {}];
}

/** Skips a key that makes the definition invalid. */
function addKey(json: Json, row: KeyRow): Json {
  const extended = definitionOf({ ...row, base: { ...row.base, ...json } });
  return isSpecErrors(read(extended)) ? json : extended;
}

describe.each([
  ['an app', APP_KEYS],
  ['a pod', POD_KEYS],
])('sending back the response for %s changes nothing', (_kind, rows) => {
  const variants = rows.flatMap((row) =>
    [row.value, null, ...edgeValues(row.value)].map((value) => ({ ...row, value })),
  );

  it('with a usual, absent or empty value of each key', () => {
    for (const row of variants) expectRoundTrip(definitionOf(row));
  });

  it('with any combination of keys', async () => {
    await fc.assert(
      fc.property(fc.array(fc.constantFrom(...variants), { minLength: 2 }), (chosen) =>
        expectRoundTrip(chosen.reduce(addKey, {})),
      ),
    );
  });
});
