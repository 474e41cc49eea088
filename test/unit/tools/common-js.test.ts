/** Tests the build's conversion of chunks to CommonJS. */
import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { toCommonJs } from '../../../tools/common-js.mjs';

/** Converts and runs a library chunk and an entry chunk that imports it. */
async function link(library: string, entry: string): Promise<readonly object[]> {
  const chunks = await toCommonJs([
    { path: '/library.cjs', text: library },
    { path: '/entry.cjs', text: entry },
  ]);
  const loaded: object[] = [];
  for (const { text } of chunks) {
    const module = { exports: {} };
    runInNewContext(text, { module, require: () => loaded[0] });
    loaded.push(module.exports);
  }
  return loaded;
}

test('exports plain values, and keeps renamed imports and exports', async () => {
  const [library, entry] = await link(
    'var one = 1;\nexport {\n  one as first\n};',
    'import {\n  first as start\n} from "./library.cjs";\nvar two = start + 1;\nexport {\n  two as default\n};',
  );
  expect(Object.getOwnPropertyDescriptor(library, 'first')?.value).toBe(1);
  expect(entry).toMatchObject({ __esModule: true, default: 2 });
});

test('keeps the live bindings of a module that is initialized on first use', async () => {
  const [, entry] = await link(
    'var other, late;\nvar init = () => late = 7;\nexport { init, late };',
    'import { init, late } from "./library.cjs";\ninit();\nvar seen = late;\nexport { seen };',
  );
  expect(entry).toMatchObject({ seen: 7 });
});

test('fails if a variable that is exported by value is reassigned', async () => {
  await expect(link('var count = 0;\nvar add = () => count++;\nexport { add, count };', '')).rejects.toThrow(
    '"count" is a constant',
  );
});
