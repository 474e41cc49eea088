/** The scheduler's record of its executors, which it completes from the master's list. */
import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { RunningExecutors } from '../../../src/sdk/running-executors.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';

const cpus = (value: number): mesos.Resource[] => [{ name: 'cpus', type: 'SCALAR', scalar: { value } }];

function listed(framework: string, agent: string, size: number) {
  const executor_info = { executor_id: { value: 'worker' }, framework_id: { value: framework }, resources: cpus(size) };
  return { agent_id: { value: agent }, executor_info };
}

function offerOf(agent: string): mesos.Offer {
  return { id: { value: 'offer' }, framework_id: { value: 'ours' }, agent_id: { value: agent }, hostname: agent };
}

test("takes a listed executor's resources only from its own framework and agent", async () => {
  const executors = [listed('ours', 'a1', 1), listed('theirs', 'a1', 2), listed('theirs', 'a2', 3)];
  const running = new RunningExecutors(async () => ({ get_executors: { executors } }));
  expect(running.find(offerOf('a1'), 'worker')).toBeUndefined();
  // The lookup consists only of resolved promises.
  await setImmediate();
  expect(running.find(offerOf('a1'), 'worker')).toEqual(cpus(1));
  expect(running.find(offerOf('a2'), 'worker')).toBeUndefined();
});
