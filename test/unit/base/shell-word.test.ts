/** Quoted words reach the shell unchanged and contain no control characters. */
import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { shellQuote } from '../../../src/base/text/shell-word.js';

test.each(['web.1', "it's", '--odd', 'a\tb\\n', '$(id) `id`', 'x\u202egpj.exe', '1\u001b2\u202e3'])(
  'shellQuote round-trips %j through bash',
  (text) => {
    const word = shellQuote(text);
    expect(
      execFileSync('bash', ['--norc', '-c', `printf %s ${word}`], { encoding: 'utf8', env: { LC_ALL: 'C.UTF-8' } }),
    ).toBe(text);
    expect(word).not.toMatch(/[\p{Cc}\u202e]/u);
  },
);
