/** Parsing of bash command lines, and quoting of words for bash. */
import { spawnSync } from 'node:child_process';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { parseBashLine, quoteForBash } from '../../../src/cli/tools/completion/bash-line.js';

const BREAKS = ' \t\n"\'><=;|&(:';

describe('parseBashLine', () => {
  it.each([
    ['mesoctl ta', ['mesoctl'], 'ta', '', ''],
    ['mesoctl  task ', ['mesoctl', 'task'], '', '', ''],
    ['mesoctl task kill web\\ 1', ['mesoctl', 'task', 'kill'], 'web 1', '', ''],
    ['m "a b" c', ['m', 'a b'], 'c', '', ''],
    ["m '' x", ['m', ''], 'x', '', ''],
    ['m --output=wi', ['m'], '--output=wi', '--output=', ''],
    ['m a:b:c', ['m'], 'a:b:c', 'a:b:', ''],
    ['m a\\:b', ['m'], 'a:b', '', ''],
    ['m "a:b', ['m'], 'a:b', '', '"'],
    ['m x="a b', ['m'], 'x=a b', 'x=', '"'],
    ["m 'a\\", ['m'], 'a\\', '', "'"],
    ['m "a\\"b\\c', ['m'], 'a"b\\c', '', '"'],
    ['m $(touch x', ['m', '$(touch'], 'x', '', ''],
  ])('parses %s', (line, words, current, prefix, quote) => {
    expect(parseBashLine(line, BREAKS)).toEqual({ words, current, prefix, quote });
  });
});

describe('quoteForBash', () => {
  it('is undone by parseBashLine', async () => {
    await fc.assert(
      fc.property(fc.string({ unit: 'grapheme' }), fc.constantFrom('', '"', "'"), (value, quote) => {
        fc.pre(!/\p{C}/u.test(value) && value !== '');
        const quoted = quoteForBash(value, quote);
        if (quoted === undefined) return value.includes('!') || value.includes(quote);
        return parseBashLine(`m ${quote}${quoted}${quote} `, BREAKS).words[1] === value;
      }),
    );
  });

  it('produces a single word that bash reads back unchanged', () => {
    const values = [
      'a b',
      "it's",
      '"$HOME"',
      '$(touch x)',
      '`touch x`',
      'a;b|c&d',
      '~',
      '#x',
      '*?[a]',
      '{a,b}',
      'é\\n',
      '<a>',
      '-n',
    ];
    for (const quote of ['', '"', "'"] as const) {
      const fitting = values.filter((value) => quoteForBash(value, quote) !== undefined);
      expect(fitting.length).toBeGreaterThan(values.length - 3);
      const words = fitting.map((value) => `${quote}${quoteForBash(value, quote)}${quote}`);
      const { stdout } = spawnSync('bash', ['--norc', '-c', `printf '%s\\n' ${words.join(' ')}`], { encoding: 'utf8' });
      expect(stdout.split('\n').slice(0, -1)).toEqual(fitting);
    }
  });
});
