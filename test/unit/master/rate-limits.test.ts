/** The master launches a task with network or disk limits only where they are enforced. */
import { describe, expect, it } from 'vitest';
import { validateRateLimitLabels } from '../../../src/daemon/master/core/schedulers/launch-rate-limits.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { taskInfo } from './support/fake-scheduler.js';
import { Harness } from './support/harness.js';

const labelled = (name: string, value: string) => ({ labels: { labels: [{ key: `mesoctl.limits.${name}`, value }] } });
const onNetworks = (...names: string[]) => ({
  container: { type: 'MESOS' as const, network_infos: names.map((name) => ({ name })) },
});
const scalar = (name: string, value: number): mesos.Resource => ({ name, type: 'SCALAR', scalar: { value } });
const [NET, DISK, BRIDGE] = [labelled('net_out', '1Mbit'), labelled('disk_write', '1M'), onNetworks('bridge')];
const BOTH = ['network-limits', 'disk-limits'];

/** Returns the message of the TASK_ERROR, or undefined if the task was launched. `executor` makes it a task group. */
function launch(features: string[], fields: Partial<mesos.TaskInfo>, executor?: Partial<mesos.ExecutorInfo>) {
  const harness = new Harness();
  const agent = harness.agent({ resources: [scalar('cpus', 4), scalar('mem', 4096), scalar('disk', 1000)] });
  Object.assign(agent, { features }).register();
  const scheduler = harness.scheduler({});
  scheduler.subscribe();
  harness.settle();
  const offer = scheduler.takeOffer();
  const task = taskInfo(offer, 't', fields);
  if (executor === undefined) scheduler.launch(offer, task);
  else {
    const resources = [scalar('cpus', 0.1), scalar('mem', 32), scalar('disk', 10)];
    const info = { executor_id: { value: 'e' }, type: 'DEFAULT', resources, ...executor } as const;
    scheduler.accept(
      [offer],
      [{ type: 'LAUNCH_GROUP', launch_group: { executor: info, task_group: { tasks: [task] } } }],
    );
  }
  return scheduler.updates.find(({ state }) => state === 'TASK_ERROR')?.message;
}

it.each([
  ['network-limits', 'disk-limits', NET],
  ['disk-limits', 'network-limits', DISK],
])('refuses a limited task on an agent that does not report %s', (feature, other, labels) => {
  const task = { ...labels, ...BRIDGE };
  for (const features of [[], [other]]) expect(launch(features, task)).toContain(`lacks the feature ${feature}`);
  expect(launch([feature], task)).toBeUndefined();
});

it.each([[[]], [['overlay']], [['bridge', 'overlay']]])('refuses a network limit on the networks %j', (names) => {
  expect(launch(BOTH, { ...NET, ...onNetworks(...names) })).toContain('only network is bridge');
  expect(launch(BOTH, { ...DISK, ...onNetworks(...names) })).toBeUndefined();
});

it('refuses a limit for Docker Engine', () => {
  expect(launch(BOTH, { ...DISK, container: { type: 'DOCKER', docker: { image: 'a' } } })).toContain('Docker Engine');
});

it('refuses an invalid value', () => {
  expect(launch(BOTH, labelled('disk_write', 'slow'))).toContain('The label mesoctl.limits.disk_write is invalid');
});

describe('a task group', () => {
  it("needs the executor's limits on each task", () => {
    expect(launch(BOTH, DISK, DISK)).toBeUndefined();
    for (const [task, executor] of [
      [DISK, {}],
      [{}, DISK],
      [DISK, labelled('disk_write', '2M')],
    ] as const)
      expect(launch(BOTH, task, executor)).toContain('the same mesoctl.limits labels');
  });

  it('refuses disk limits if a task has a volume of its own, because they would not cover its disk', () => {
    const agent = { features: { 'disk-limits': true }, info: { hostname: 'a1' } };
    const validate = (disk?: mesos.Resource_DiskInfo) =>
      validateRateLimitLabels(
        agent,
        taskInfo({ agent_id: { value: 'S1' } }, 't', { ...DISK, resources: [{ ...scalar('disk', 10), disk }] }),
        { ...DISK, executor_id: { value: 'e' }, type: 'DEFAULT' },
      );
    expect(validate()).toBeUndefined();
    expect(validate({ persistence: { id: 'data' } })).toContain('give the persistent volume to the executor');
  });

  it('needs the bridge for a network limit', () => {
    expect(launch(BOTH, NET, { ...NET, ...BRIDGE })).toBeUndefined();
    expect(launch(BOTH, NET, NET)).toContain('only network is bridge');
    expect(launch(BOTH, { ...NET, ...onNetworks('overlay') }, { ...NET, ...BRIDGE })).toContain(
      'only network is bridge',
    );
  });
});
