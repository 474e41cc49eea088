import { expect, test } from 'vitest';
import { readJob } from '../../../../src/services/formats/metronome/read-job.js';
import { isSpecErrors } from '../../../../src/services/spec/spec-errors.js';

test('limits a job id to 200 characters, so that task ids fit into directory names', () => {
  const read = (id: string) => {
    const job = readJob({ id, run: { cmd: 'true' } });
    return isSpecErrors(job) ? job.details : job.id.length;
  };
  expect(read('a'.repeat(200))).toBe(200);
  expect(read('a'.repeat(201))).toEqual([{ path: '/id', errors: ['must have at most 200 characters'] }]);
});
