/** Tests the commands at the top of the README, which new users type verbatim. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { projectRoot } from '../../harness/process.mjs';

const lines = readFileSync(join(projectRoot, 'README.md'), 'utf8').split('\n');
const typed = lines.filter((line) => line.startsWith('$ mesoctl '));

describe('README', () => {
  it('makes the command mesoctl available before its first use', () => {
    const link = lines.indexOf('alias mesoctl="$PWD/bin/run.js"');
    expect(link).toBeGreaterThan(0);
    expect(link).toBeLessThan(lines.indexOf(typed[0] ?? ''));
    expect(link).toBeLessThan(24);
  });

  it.each(typed)('uses an existing command in: %s', (line) => {
    const [, , noun = '', verb = ''] = line.split(/\s+/);
    const files = [`${noun}.ts`, `${noun}/${verb}.ts`].map((file) => join(projectRoot, 'src/commands', file));
    expect(files.some(existsSync)).toBe(true);
  });
});
