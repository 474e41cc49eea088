/** Tests how references to job runs are resolved. */
import { expect, test } from 'vitest';
import { findRun, parseJobName, parseJobRunReference } from '../../../src/cli/workloads/job/job-name.js';
import type { JobReport } from '../../../src/services/api/reports.js';

const IDS = ['report.20260103T020000Z-k3x9ab', 'report.20260103T020000Z', 'report.20260102T020000Z'];
const report = { spec: { id: 'report' }, runs: IDS.map((id) => ({ id })) } as unknown as JobReport;

test.each([
  ['report.20260103T020000Z', 1],
  ['20260103T020000Z', 1],
  ['20260102', 2],
  ['report.20260102', 2],
  ['k3x9ab', 0],
])('%s names one run', (name, place) => {
  expect(findRun(report, name).id).toBe(IDS[place]);
});

test('rejects a reference that matches several runs or none', () => {
  expect(() => findRun(report, '20260103')).toThrow('2 runs of report match "20260103"');
  expect(() => findRun(report, '2025')).toThrow('report has no run 2025');
});

test.each(['report/', '/run', 'report//b'])('%s is refused: an empty variable must not mean all runs', (target) => {
  expect(() => parseJobRunReference(target, ['report'])).toThrow('is neither JOB nor JOB/RUN');
});

test.each([
  ['shop/report', 'shop/report', undefined],
  ['shop/k3x9ab', 'shop', 'k3x9ab'],
  ['shop/report/k3x9ab', 'shop.report', 'k3x9ab'],
  ['shop.report/k3x9ab', 'shop.report', 'k3x9ab'],
  ['blog/report', 'blog/report', undefined],
])('%s names the job %s and the run %s', (target, job, run) => {
  expect(parseJobRunReference(target, ['shop', 'shop.report'])).toEqual({ job, run });
});

test.each(['', 'shop/', 'Report'])('rejects "%s" as a job id', (name) => {
  expect(() => parseJobName(name)).toThrow('a job id must consist of a-z');
});

test('accepts both spellings of a name', () => {
  expect(['shop/report', 'shop.report'].map(parseJobName)).toEqual(['shop.report', 'shop.report']);
});
