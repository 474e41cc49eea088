/** Which tasks `app logs` reads. */
import { expect, it } from 'vitest';
import { failedSince, logTasksOf } from '../../../src/cli/app/log-tasks.js';
import type { AppReport } from '../../../src/services/http/reports.js';

const idOf = (uuid: string) => `web.instance-${uuid}`;
const taskOf = (uuid: string, incarnation = 1) => `${idOf(uuid)}._app.${incarnation}`;
const instance = (uuid: string, facts: object) => ({ id: idOf(uuid), taskId: taskOf(uuid), ...facts });
const failure = (taskId: string) => ({ lastFailure: { taskId } }) as AppReport;

it('a task is read once the masters have told of it, and not while it is on its way to them', () => {
  const [place, task] = [{ host: 'a1' }, { state: 'TASK_STARTING' }];
  const instances = [instance('aa', {}), instance('bb', { place }), instance('cc', { place, task })];
  const report = { instances } as unknown as AppReport;
  expect(logTasksOf(report, undefined)).toEqual([{ taskId: taskOf('cc'), label: 'cc' }]);
  expect(logTasksOf(report, 'c')).toHaveLength(1);
  expect(logTasksOf(report, 'b')).toEqual([]);
});

it('a task that failed between two looks is read, one that had failed before is not', () => {
  const [before, now] = [failure(taskOf('aa', 1)), failure(taskOf('aa', 2))];
  expect(failedSince(before, before, undefined)).toEqual([]);
  expect(failedSince(before, now, undefined)).toEqual([{ taskId: taskOf('aa', 2), label: 'aa' }]);
  expect(failedSince(before, now, 'bb')).toEqual([]);
});

it('of a pod each container is read that has been told of, also one that has ended', () => {
  const place = { host: 'a1', containers: ['init', 'web', 'late'] };
  const facts = { incarnation: 2, place, task: {}, containers: [{ name: 'web' }], ends: [{ name: 'init' }] };
  expect(logTasksOf({ instances: [instance('aa', facts)] } as unknown as AppReport, 'a')).toEqual([
    { taskId: `${idOf('aa')}.init.2`, label: 'aa init' },
    { taskId: `${idOf('aa')}.web.2`, label: 'aa web' },
  ]);
});
