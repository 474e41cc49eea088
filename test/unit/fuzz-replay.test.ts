/** Runs the seeds and the stored findings of the fuzz targets, without the fuzzer. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { loadTarget, TARGET_NAMES } from '../fuzz/fuzz-target.js';
import { PLANTED_BUGS } from '../fuzz/planted-bugs.js';
import { applyChanges } from '../harness/planted.js';

const FINDINGS = join(import.meta.dirname, '../fuzz/findings');

describe('the fuzz targets', () => {
  it.each(TARGET_NAMES)('pass on the seeds of %s', async (name) => {
    const { check, seeds } = await loadTarget(name);
    for (const seed of seeds()) await check(seed);
  });

  it.each(readdirSync(FINDINGS))('pass on the finding %s', async (file) => {
    const name = TARGET_NAMES.find((one) => file.startsWith(`${one}-`));
    if (name === undefined) throw new Error(`The name of ${file} must start with that of its target and a hyphen.`);
    await (await loadTarget(name)).check(readFileSync(join(FINDINGS, file)));
  });

  it('have planted bugs that still match the sources', () => {
    expect(() => applyChanges(Object.values(PLANTED_BUGS))).not.toThrow();
  });
});
