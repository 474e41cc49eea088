/** Which tasks `app logs` and `job logs` read. */
import { expect, it } from 'vitest';
import { appTaskSearch, jobTaskSearch } from '../../../src/cli/shared/logs/task-history.js';
import type { AppReport } from '../../../src/services/api/reports.js';
import { MAX_RECENT_AGENTS } from '../../../src/services/records/instances.js';
import { findNewlyFailedTask, listTasksWithLogs } from '../../../src/views/fields/services/log-tasks.js';
import { reportOf } from './fixtures.js';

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

it.each([
  [99, ['live']],
  [100, ['ended', 'live']],
])('--since 100, with a task that ended at %i, searches the agents %j', (at, agentIds) => {
  const instances = [instance('aa', { place: { agentId: 'live', launchedAt: 1 }, task: {} })];
  const ended = [{ agentId: 'ended', at }];
  const search = appTaskSearch({ ...reportOf({}), instances, endedTasks: ended, recentAgents: ended } as never, 100);
  expect(search).toMatchObject({ agentIds, known: agentIds.map((agentId) => ({ agentId })) });
});

it.each([
  [undefined, true],
  [MAX_RECENT_AGENTS - 1, false],
  [MAX_RECENT_AGENTS, true],
])('--since with %s recorded agents searches the whole cluster: %s', (count, searchesAll) => {
  const recentAgents = count && Array(count).fill({ agentId: 'a', at: 100 });
  expect(appTaskSearch({ ...reportOf({}), recentAgents } as never, 100).agentIds === undefined).toBe(searchesAll);
});

it.each([
  [{}, [{ taskId: 'first' }, { taskId: 'retry', isLive: true }]],
  [{ state: 'failed', endedAt: 100 }, [{ taskId: 'first' }, { taskId: 'retry', isLive: false }]],
  [{ state: 'failed', endedAt: 99 }, []],
  [{ cause: 'launch' }, [{ taskId: 'first' }]],
])('--since 100 reads, of a run with %j, the tasks %j', (fields, known) => {
  const run = { state: 'running', taskId: 'retry', place: {}, earlierTasks: [{ taskId: 'first' }], ...fields };
  expect(jobTaskSearch({ spec: { id: 'sum' }, runs: [run] } as never, 100)).toMatchObject({ known });
});

it("--since skips the tasks of a job whose name extends this job's name", () => {
  const { labelOf } = jobTaskSearch({ spec: { id: 'sum' }, runs: [] } as never, 0);
  expect(['sum', 'sum.all'].map((job) => labelOf(`${job}.20261224T100000Z.1`))).toEqual([
    '20261224T100000Z.1',
    undefined,
  ]);
});
