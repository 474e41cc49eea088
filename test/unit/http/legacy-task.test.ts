import { expect, test } from 'vitest';
import { stringifyLegacy } from '../../../src/daemon/http/legacy-json.js';
import { taskToLegacyJson } from '../../../src/daemon/http/legacy-task.js';
import { Resources } from '../../../src/offers/resources/resources.js';

const ID = { value: 'id' };
const TASK = { name: 'task', task_id: ID, framework_id: ID, agent_id: ID, state: 'TASK_RUNNING' } as const;

test('consecutive tasks share their serialized totals only if they have the same resources', () => {
  const cpus = (value: number) => Resources.of([{ name: 'cpus', type: 'SCALAR', scalar: { value } }]);
  const one = cpus(1);
  const [first, second, third] = [one, one, cpus(2)].map((each) => taskToLegacyJson(TASK, '*', each).resources);
  expect(second).toBe(first);
  expect(stringifyLegacy(first)).toBe('{"cpus":1.0,"gpus":0.0,"mem":0.0,"disk":0.0}');
  expect(stringifyLegacy(third)).toBe('{"cpus":2.0,"gpus":0.0,"mem":0.0,"disk":0.0}');
});
