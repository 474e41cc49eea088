/** Which task keeps a persistent volume from being destroyed or transferred. */
import { expect, it } from 'vitest';
import type { AgentView } from '../../../src/daemon/agent/core/model/view.js';
import { findVolumeUsers } from '../../../src/daemon/agent/core/operations/volume-users.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';

const VOLUME: mesos.Resource = {
  name: 'disk',
  type: 'SCALAR',
  scalar: { value: 1 },
  role: 'db',
  disk: { persistence: { id: 'v' }, volume: { mode: 'RW', container_path: 'data' } },
};

it.each([
  ['command', 'TASK_RUNNING', 'running', ['task t']],
  ['command', 'TASK_KILLED', 'running', ['task t']],
  ['command', 'TASK_KILLED', 'over', []],
  ['custom', 'TASK_RUNNING', 'running', ['task t']],
  ['custom', 'TASK_KILLED', 'running', []],
])('a task of a %s executor in %s whose container is %s leaves the users %j', (kind, state, phase, users) => {
  const container = { phase };
  const tasks = new Map([['t', { taskId: 't', state, container, info: { resources: [VOLUME] } }]]);
  const executor = { executorId: 'e', program: kind === 'custom' ? {} : undefined, container, tasks };
  const frameworks = new Map([['f', { executors: new Map([['e', executor]]) }]]);
  expect([...findVolumeUsers({ frameworks } as unknown as AgentView).values()]).toEqual(users);
});
