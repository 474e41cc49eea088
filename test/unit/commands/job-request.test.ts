/** Tests how `job schedule` updates an existing job. */
import { expect, test } from 'vitest';
import type { JobInput } from '../../../src/cli/workloads/job/job-request.js';
import { readJob } from '../../../src/services/formats/metronome/read-job.js';
import type { JobSpec } from '../../../src/services/spec/job-spec.js';
import { specOfJobFlags } from '../apps/flag-specs.js';

const before = readJob({
  id: 'report',
  run: {
    cmd: './report',
    image: 'report:1',
    cpus: 2,
    mem: 1024,
    env: { A: '1' },
    timeout: '2h',
    artifacts: [{ uri: 'http://files.lan/a' }],
    volumes: [{ containerPath: '/srv', hostPath: '/srv', mode: 'RO' }],
  },
}) as JobSpec;

function after(input: Partial<JobInput>) {
  return specOfJobFlags(before, { words: [], env: [], role: '*', ...input }).run;
}

test('job schedule keeps the fields that are not specified', () => {
  expect(after({})).toEqual(before.run);
  expect(after({ words: ['./new', '-v'] })).toEqual({ ...before.run, cmd: undefined, args: ['./new', '-v'] });
});

test('job schedule applies flags even without a command', () => {
  expect(after({ mem: '256', env: ['B=2'], retries: 9, killAfter: '60s' })).toEqual({
    ...before.run,
    mem: 256,
    env: { A: '1', B: '2' },
    retries: 9,
    timeoutSeconds: 60,
  });
  expect(after({ image: 'report:2' })).toMatchObject({
    cmd: './report',
    container: { docker: { image: 'report:2' }, volumes: before.run.container?.volumes },
  });
});
