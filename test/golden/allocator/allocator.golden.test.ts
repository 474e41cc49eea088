/**
 * Runs every *.txt script in this directory and compares the allocator's output with the lines after `----`.
 * `UPDATE_GOLDEN=1 npx vitest run test/golden/allocator` rewrites the expected output; review every changed line before
 * committing.
 *
 * A script consists of blocks separated by empty lines: comments (#), commands, `----`, and the expected output.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { replay } from './script-text.js';

const directory = import.meta.dirname;
const scripts = readdirSync(directory).filter((name) => name.endsWith('.txt'));

describe('golden scripts of the allocator', () => {
  it('exist', () => {
    expect(scripts.length).toBeGreaterThan(0);
  });

  it.each(scripts)('%s', (name) => {
    const path = join(directory, name);
    const written = readFileSync(path, 'utf8');
    const replayed = replay(written);
    if (process.env.UPDATE_GOLDEN === '1') writeFileSync(path, replayed);
    else expect(replayed).toBe(written);
  });
});
