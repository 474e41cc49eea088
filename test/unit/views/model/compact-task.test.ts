import { expect, test } from 'vitest';
import { TaskCompactor } from '../../../../src/views/model/compact-task.js';
import * as api from '../../../../src/wire/gen/mesoctl-api.js';

test('a compacted task keeps its revocable resources', () => {
  const task: api.Task = {
    framework_id: { value: 'f' },
    task_id: { value: 't' },
    state: 'TASK_RUNNING',
    resources: { cpus: 2, mem_mb: 64 },
    revocable: { cpus: 2 },
  };
  expect(new TaskCompactor().compact(task, undefined)).toEqual(task);
});

test('a compacted task has every field of the schema', () => {
  const task: api.Task = { framework_id: { value: 'f' }, task_id: { value: 't' }, state: 'TASK_FAILED' };
  const fields = api.Task.fields.map(({ name }) => name);
  expect(Object.keys(new TaskCompactor().compact(task, undefined)).sort()).toEqual(fields.sort());
});
