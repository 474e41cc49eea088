/** An executor keeps its team across an agent restart, and takes no task of another team. */
import { expect, test } from 'vitest';
import { findContainerTeam } from '../../../src/daemon/agent/auth/objects.js';
import { resolveProcessUser } from '../../../src/daemon/agent/shell/container-spec.js';
import { CoreHarness, containerCheckpoint, runTasks, taskInfo } from './core-harness.js';

const SHOP = { name: 'shop', policy: { host_user: '2001020000', networks: ['bridge'] } };
const executor = { executor_id: { value: 'e' }, command: { value: './program' } };

test("the policy of a task's launch survives an agent restart", () => {
  const agent = new CoreHarness();
  agent.frame(runTasks([taskInfo('t')], { team: SHOP }));
  const value = agent.lastLaunch();
  agent.post({ kind: 'container-starting', checkpoint: containerCheckpoint(value) });
  agent.post({ kind: 'container-launched', containerId: value, pid: 100 });
  expect(agent.launches).toMatchObject([{ team: SHOP }]);
  expect(findContainerTeam(agent.restart().core.view, { value: 'nested', parent: { value } })).toMatchObject(SHOP);
});

test("a team's task never falls back to the user in the agent's FrameworkInfo", () => {
  const agent = new CoreHarness();
  agent.frame(runTasks([taskInfo('t')], { team: SHOP }));
  expect(agent.launches.map((launch) => [launch.framework.user, resolveProcessUser(launch)])).toEqual([
    ['root', '2001020000'],
  ]);
});

test.each([
  [undefined, SHOP],
  [SHOP, undefined],
])('an executor of the team %j refuses a task of the team %j', (first, second) => {
  const agent = new CoreHarness();
  const task = (id: string) => [taskInfo(id, { command: undefined, executor })];
  agent.frame(runTasks(task('t1'), { executor, launch_executor: true, team: first }));
  agent.frame(runTasks(task('t2'), { executor, launch_executor: false, team: second }));
  expect(agent.sent.flatMap(({ status_update }) => status_update?.status ?? [])).toMatchObject([
    { task_id: { value: 't2' }, reason: 'REASON_TASK_UNAUTHORIZED' },
  ]);
});
