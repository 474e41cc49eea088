import { mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { readOutputFiles } from '../../../src/cli/workloads/job/output-files.js';
import { newRun } from '../../../src/services/jobs/run.js';
import { jobSpec } from '../../sim/services/job-simulation.js';

it("reads the end of an index's output files, unless a later run has rewritten them", async () => {
  const directory = mkdtempSync(join(tmpdir(), 'mesoctl-output-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const env = { MESOCTL_SUBMIT_DIR: directory };
  const spec = jobSpec([], { array: '1-9', output: '%x-%3a.out', error: '%N%%.err', env });
  const now = Date.now();
  const run = { ...newRun({ id: 'report.20270101T000000Z', spec, dueAt: now, startBy: now }), endedAt: now };
  const [out, err] = [join(directory, 'report-007.out'), join(directory, 'n1%.err')];
  writeFileSync(out, 'epoch 1\n10%\r90%\nValueError: nan\n');
  writeFileSync(err, 'of the next run');
  utimesSync(out, now / 1000, now / 1000);
  utimesSync(err, now / 1000, now / 1000 + 3_600);
  expect(await readOutputFiles(run, `${run.id}_7.1`, 'n1')).toEqual([
    { path: out, lines: ['epoch 1', '90%', 'ValueError: nan'] },
    { path: err, lines: undefined },
  ]);
});
