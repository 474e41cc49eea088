/** The tables that `npm run bench -- page` writes into the manual. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { BENCHMARKS } from '../../bench/benchmarks.mjs';
import type { Figures } from '../../bench/figures.js';
import { SECTIONS } from '../../bench/page/sections.js';
import { BASELINE, compareWithBaseline, formatRegion, replaceRegion, SUBJECT } from '../../bench/page/tables.js';
import { projectRoot } from '../../harness/process.mjs';

function run(samples: readonly [string, Figures][], column?: string) {
  return { line: 'example 3', column, samples: samples.map(([system, figures]) => ({ system, figures })) };
}

describe('the performance page', () => {
  it('has one region for each section, in the same order', () => {
    const page = readFileSync(join(projectRoot, 'docs/explanations/performance.md'), 'utf8');
    const markers = Object.keys(SECTIONS).flatMap((name) => [`measured: ${name}`, `end of ${name}`]);
    expect(page.match(/(?<=^<!-- ).*(?= -->$)/gm)).toEqual(markers);
  });

  it('names only registered benchmarks', () => {
    const lines = Object.values(SECTIONS).flatMap(({ runs }) => runs.flatMap(({ line, quick }) => [line, quick]));
    expect(lines.filter((line) => !Object.hasOwn(BENCHMARKS, line.split(' ')[0] ?? ''))).toEqual([]);
  });

  it('shows the median and range of the build and its peers, without the baseline', () => {
    const results = [
      run([
        ['Peer 1.0', { 'Start, ms': 2000 }],
        [SUBJECT, { 'Start, ms': 10, 'Idle, % of a core': 1.234 }],
        [SUBJECT, { 'Start, ms': 20 }],
        [BASELINE, { 'Start, ms': 99 }],
      ]),
    ];
    expect(formatRegion(results, 'a build', 'a machine').split('\n')).toEqual([
      '| Figure | mesoctl | Peer 1.0 |',
      '|---|---|---|',
      '| Start | 15 ms (10 to 20) | 2,000 ms |',
      '| Idle | 1.23% of a core |  |',
      '',
      'Measured with a build, on a machine:',
      '',
      '```sh',
      'npm run bench -- example 3',
      '```',
    ]);
  });

  it('has a column for each configuration', () => {
    const results = [run([[SUBJECT, { Tasks: 1 }]], 'Secured'), run([[SUBJECT, { Tasks: 2 }]], 'Open')];
    expect(formatRegion(results, '', '')).toContain('| Figure | Secured | Open |\n|---|---|---|\n| Tasks | 1 | 2 |');
  });

  it('replaces only the named region, and rejects a page without it', () => {
    const pageWith = (text: string) => `before\n<!-- measured: a -->\n${text}\n<!-- end of a -->\nafter\n`;
    expect(replaceRegion(pageWith('old'), 'a', 'new $&')).toBe(pageWith('new $&'));
    expect(() => replaceRegion(pageWith('old'), 'b', 'new')).toThrow('<!-- measured: b -->');
  });
});

describe('the comparison with a baseline', () => {
  it.each([
    ['Start, ms', 111, true],
    ['Start, ms', 109, false],
    ['Start, ms', 50, false],
    ['Tasks per second', 89, true],
    ['Tasks per second', 200, false],
    ['GPU utilization, %', 89, true],
    ['Idle, % of a core', 111, true],
    ['Running tasks', 50, false],
  ])('decides whether "%s" at %i is worse than at 100', (label, subject, isWorse) => {
    const results = [
      run([
        [SUBJECT, { [label]: subject }],
        [BASELINE, { [label]: 100 }],
      ]),
    ];
    expect(compareWithBaseline(results)).toEqual([{ label, subject, baseline: 100, isWorse }]);
  });
});
