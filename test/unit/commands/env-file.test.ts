/** Tests the syntax and encodings of environment files. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { isRejection } from '../../../src/base/rejection.js';
import { parseEnvFile } from '../../../src/base/text/env-file.js';
import { loadTaskInputFromFlags } from '../../../src/cli/workloads/launch/request/task-flags.js';

describe('--env-file', () => {
  it.each<[string, readonly string[]]>([
    ['A=1\nB=two words\n', ['A=1', 'B=two words']],
    ['\n# a comment\n\n  C = 3  # another\n', ['C=3']],
    ['export D="x # y"\nE=\'$HOME\'', ['D=x # y', 'E=$HOME']],
    ['URL=http://h/#top\nEMPTY=\nOWN\n', ['URL=http://h/#top', 'EMPTY=', 'OWN']],
    ['KEY="-----BEGIN\nabc\n-----END"\nF="a\\nb\\"c\\d"\n', ['KEY=-----BEGIN\nabc\n-----END', 'F=a\nb"c\\d']],
    ['P=a=b=c', ['P=a=b=c']],
    ["G='Let\\'s go' # on\nH='C:\\'\nI='x\\ty'", ["G=Let's go", 'H=C:\\', 'I=x\\ty']],
    ['', []],
  ])('parses %j', (text, pairs) => {
    expect(parseEnvFile(text)).toEqual(pairs);
  });

  it.each([
    ['A=1\nnot a pair\n', 'line 2'],
    ['\n=x', 'line 2'],
    ['A="open\nB=1', 'line 1'],
    ["A='x' y", 'line 1'],
  ])('refuses %j', (text, where) => {
    const parsed = parseEnvFile(text);
    expect(isRejection(parsed) && parsed.message).toContain(where);
  });

  it('reads UTF-8 and UTF-16; later files override earlier ones and --env overrides all', async () => {
    const dir = mkdtempSync(join(tmpdir(), 'mesoctl-env-'));
    const save = (name: string, bytes: Buffer) => {
      writeFileSync(join(dir, name), bytes);
      return join(dir, name);
    };
    try {
      const files = [
        save('utf16', Buffer.from('\uFEFFA=1\r\nB=1\r\nC=1\r\n', 'utf16le')),
        save('utf8', Buffer.from('\uFEFFB=2\r\n')),
      ];
      const flags = { cpus: '1', mem: '1', disk: '0', env: ['C=3'], 'env-file': files };
      expect((await loadTaskInputFromFlags(flags, ['x'])).env).toEqual(['A=1', 'B=2', 'C=3']);
      const missing = { ...flags, 'env-file': [join(dir, 'none')] };
      await expect(loadTaskInputFromFlags(missing, ['x'])).rejects.toThrow(/--env-file .*none/);
      await expect(loadTaskInputFromFlags({ 'env-file': ['-', '-'] }, ['x'])).rejects.toThrow(
        'stdin can be read only once',
      );
      await expect(loadTaskInputFromFlags({ 'env-file': ['-'], interactive: true }, ['x'])).rejects.toThrow(
        '-i: stdin',
      );
    } finally {
      rmSync(dir, { recursive: true });
    }
  });
});
