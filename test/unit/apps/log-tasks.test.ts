/** Which tasks `app logs` reads. */
import { expect, it } from 'vitest';
import type { AppReport } from '../../../src/services/api/reports.js';
import { findNewlyFailedTask, listTasksWithLogs } from '../../../src/views/fields/services/log-tasks.js';

const idOf = (uuid: string) => `web.instance-${uuid}`;
const taskOf = (uuid: string, incarnation = 1) => `${idOf(uuid)}._app.${incarnation}`;
const instance = (uuid: string, facts: object) => ({ id: idOf(uuid), taskId: taskOf(uuid), ...facts });
const failure = (taskId: string) => ({ lastFailure: { taskId } }) as AppReport;

it('reads the logs of a task only after the master has reported its status', () => {
  const [place, task] = [{ host: 'a1' }, { state: 'TASK_STARTING' }];
  const instances = [instance('aa', {}), instance('bb', { place }), instance('cc', { place, task })];
  const report = { instances } as unknown as AppReport;
  expect(listTasksWithLogs(report, undefined)).toEqual([{ taskId: taskOf('cc'), label: 'cc' }]);
  expect(listTasksWithLogs(report, 'c')).toHaveLength(1);
  expect(listTasksWithLogs(report, 'b')).toEqual([]);
});

it('includes a task that failed between two polls, but not one that failed earlier', () => {
  const [before, now] = [failure(taskOf('aa', 1)), failure(taskOf('aa', 2))];
  expect(findNewlyFailedTask(before, before, undefined)).toEqual([]);
  expect(findNewlyFailedTask(before, now, undefined)).toEqual([{ taskId: taskOf('aa', 2), label: 'aa' }]);
  expect(findNewlyFailedTask(before, now, 'bb')).toEqual([]);
});

it('reads the logs of every reported container of a pod, including terminated ones', () => {
  const place = { host: 'a1', containers: ['init', 'web', 'late'] };
  const facts = { incarnation: 2, place, task: {}, containers: [{ name: 'web' }], ends: [{ name: 'init' }] };
  expect(listTasksWithLogs({ instances: [instance('aa', facts)] } as unknown as AppReport, 'a')).toEqual([
    { taskId: `${idOf('aa')}.init.2`, label: 'aa init' },
    { taskId: `${idOf('aa')}.web.2`, label: 'aa web' },
  ]);
});
