/** The `cause` of a run's ended tasks in the native API. */
import { expect, it } from 'vitest';
import { toMemberTask, toRunTasks } from '../../../src/services/plan/to-resource.js';
import { failureCauseLabel } from '../../../src/wire/failure-cause.js';
import type { TaskState, TaskStatus } from '../../../src/wire/gen/mesos.js';
import { MemberSimulation, PREEMPTED } from './member-simulation.js';

const causesOf = (world: MemberSimulation) => toRunTasks(world.takeOver().newest).map(({ cause }) => cause);

it.each<[string, TaskState, Partial<TaskStatus>]>([
  ['exited', 'TASK_FINISHED', {}],
  ['exited', 'TASK_FAILED', {}],
  ['memory', 'TASK_FAILED', { reason: 'REASON_CONTAINER_LIMITATION_MEMORY' }],
  ['memory', 'TASK_FAILED', { labels: { labels: [failureCauseLabel('host-memory')] } }],
  ['preempted', 'TASK_FINISHED', PREEMPTED],
  ['preempted', 'TASK_KILLED', { reason: 'REASON_AGENT_DRAINING' }],
  ['killed', 'TASK_KILLED', {}],
  ['killed', 'TASK_FAILED', { reason: 'REASON_CONTAINER_LIMITATION_DISK' }],
  ['agent-lost', 'TASK_GONE_BY_OPERATOR', {}],
  ['agent-lost', 'TASK_FAILED', { reason: 'REASON_AGENT_RESTARTED' }],
  ['launch-failed', 'TASK_FAILED', { reason: 'REASON_CONTAINER_LAUNCH_FAILED' }],
])('stores %s for a run and an index that end with %s %j', (cause, state, status) => {
  expect(causesOf(new MemberSimulation().start({}).end(0, state, status))).toEqual([cause]);
  const array = new MemberSimulation().start({ array: '0-0' }).end(0, state, status).takeOver();
  expect(array.members().map(toMemberTask)).toMatchObject([{ cause }]);
});

it('gives each attempt its own cause, and none to a live task', () => {
  const world = new MemberSimulation().start({ preemptible: true, retries: 1 });
  world.end(0, 'TASK_KILLED', PREEMPTED).wait(10).exit(0, 1).wait(70);
  expect(causesOf(world)).toEqual(['preempted', 'exited', undefined]);
});
