import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { TimeSeriesWriter } from '../../../src/cli/tools/emulate/series.js';

function runFor(seconds: number) {
  const directory = mkdtempSync(join(tmpdir(), 'mesoctl-test-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const files = { csv: join(directory, 'series.csv'), chart: join(directory, 'series.svg') };
  const series = new TimeSeriesWriter(files, 2);
  for (let at = 1; at <= seconds; at++) {
    const masters = { cpuSeconds: at / 2, memoryBytes: [2 ** 20, 2 ** 30], peakBytes: 2 ** 30 };
    const tasks = { started: 100 * at, running: 3_000, lost: 0 };
    series.add({ atMs: 1_000 * at, agents: 20, ...tasks, kills: Math.floor(at / 1_000), masters, ownCpuSeconds: 0 });
  }
  series.drawChart('an hour');
  return { csv: readFileSync(files.csv, 'utf8').trim().split('\n'), chart: readFileSync(files.chart, 'utf8') };
}

it('writes one CSV row per second, and a compact chart that marks every kill', () => {
  const { chart, csv } = runFor(3_600);
  expect([csv.length, csv[0]?.split(',').length]).toEqual([3_601, 10]);
  expect(csv.at(-1)).toBe('3600.0,20,360000,3000,1800.00,1073741824,0,3,1048576,1073741824');
  expect(chart.length).toBeLessThan(20_000);
  expect(/stroke-dasharray="3" d="(.*?)"/.exec(chart)?.[1]?.match(/M/g)).toHaveLength(3);
});

it('draws a valid chart for a run shorter than one second', () => {
  expect(runFor(0).chart).not.toMatch(/NaN|Infinity|undefined/);
});

it('fails at construction if an output file cannot be written', () => {
  expect(() => new TimeSeriesWriter({ chart: join(import.meta.dirname, 'no', 'such.svg') }, 1)).toThrow(/cannot write/);
});
