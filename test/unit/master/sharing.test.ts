/** What the master tells the allocator about tasks that end (src/daemon/master/core/tasks/sharing.ts). */
import { expect, it } from 'vitest';
import { ClaimCluster } from './support/claim-cluster.js';
import { cpusMem } from './support/harness.js';

it.each([
  ['finishes', undefined, 0],
  ['finishes', ['fw-b'], 300],
  ['fails', undefined, 300],
  ['is killed by an operator', undefined, 300],
  ['is killed by its framework', undefined, 10],
])('keeps the place of a task that %s, with the marks %j, for at least %i s', (end, longRunningFrameworks, seconds) => {
  const cluster = new ClaimCluster(1, { config: { longRunningFrameworks } });
  cluster.run('b', 0, 'web');
  cluster.run('c', 0, 'other');
  cluster.claim('a', 4);
  if (end.endsWith('framework')) cluster.scheduler('b').kill('web');
  cluster
    .agent(0)
    .update('web', end === 'finishes' ? 'TASK_FINISHED' : end === 'fails' ? 'TASK_FAILED' : 'TASK_KILLED');
  const keptAt = (atSeconds: number) => {
    while (cluster.harness.nowMs < atSeconds * 1000) {
      cluster.claim('a', 4);
      cluster.harness.advance(5000);
    }
    const role = cluster.harness.allocator.roles().find(({ name }) => name === 'b');
    return (role?.held.get('cpus') ?? 0) > 0 ? atSeconds : 0;
  };
  expect(Math.max(...[10, 45, 300, 400].map(keptAt))).toBe(seconds);
});

it.each([
  [undefined, 'HOLDING'],
  [['fw-b'], 'WAITING'],
])('lets a claim wait for the tasks of a framework unless it is marked (%j)', (longRunningFrameworks, state) => {
  const cluster = new ClaimCluster(1, { config: { longRunningFrameworks } });
  cluster.run('b', 0, 'web');
  cluster.claim('a', 4);
  expect(cluster.claim('a', 4).state).toBe(state);
});

it.each([
  ['its only task', ''],
  ['one of its tasks', 'sibling '],
])('ends the place in a custom executor when %s is replaced under another name', (_, siblings) => {
  const cluster = new ClaimCluster(1);
  const executor = { executor_id: { value: 'own' }, command: { value: 'run' }, resources: cpusMem(0.1, 64) };
  const run = (ids: string) => cluster.run('b', 0, ids, { command: undefined, executor });
  const heldCpus = () => {
    cluster.claim('a', 4);
    return (
      cluster.harness.allocator
        .roles()
        .find(({ name }) => name === 'b')
        ?.held.get('cpus') ?? 0
    );
  };
  run(`${siblings}first`);
  cluster.run('c', 0, 'other');
  cluster.claim('a', 4);
  cluster.agent(0).update('first', 'TASK_FAILED');
  expect(heldCpus()).toBeGreaterThan(0);
  run('second');
  cluster.agent(0).update('second', 'TASK_FINISHED');
  expect(heldCpus()).toBe(0);
});
