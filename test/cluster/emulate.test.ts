/** `mesoctl emulate` with several masters, killed leaders and large clusters. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { emulate, SMALL, scratch } from '../e2e/emulate-fixture.js';
import { findProcesses, until } from '../harness/process.mjs';
import { schemaErrors } from '../harness/schemas.js';

describe('mesoctl emulate', () => {
  it('loses no task during leader kills and drains, and writes its report on SIGINT', async () => {
    const directory = scratch();
    const csv = join(scratch(), 'series.csv');
    const chart = join(scratch(), 'series.svg');
    const more = [
      '--agents-per-connection',
      '4',
      '--format',
      'json',
      '--rate',
      '50',
      '--duration',
      '1hrs',
      '--csv',
      csv,
      '--chart',
      chart,
      '--churn',
      '200ms',
    ];
    const running = emulate(
      ...SMALL,
      ...more,
      '--masters',
      '3',
      '--kill-leader',
      '2secs',
      '--work-dir',
      directory,
      '--json',
    );
    const masters = new Set<number>();
    // The second kill comes only after the recovery from the first.
    await until(
      'two masters that started again',
      () => {
        for (const pid of findProcesses(`--work-dir=${directory}`)) masters.add(pid);
        return masters.size >= 5;
      },
      { deadlineMs: 110_000, pollMs: 200 },
    );
    running.kill('SIGINT');
    const { exitCode, stdout } = await running;
    const record = JSON.parse(stdout);
    expect(schemaErrors('emulate', record)).toEqual([]);
    expect(record.failovers[0].agents_back_seconds).toBeGreaterThan(0);
    expect([exitCode, record.tasks.lost, readdirSync(directory)]).toEqual([0, 0, []]);
    expect(readFileSync(csv, 'utf8')).toMatch(/^seconds,agents,.*\n[\d.]+,\d+,/);
    expect(readFileSync(chart, 'utf8').match(/<polyline/g)).toHaveLength(5);
  });
});
