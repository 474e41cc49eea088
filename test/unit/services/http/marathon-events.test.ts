/** Events that Marathon publishes during the life of an app. */
import { expect, it } from 'vitest';
import { startSimulatedPort, WEB } from './simulated-port.js';

const CHECK = { protocol: 'HTTP', path: '/ok', gracePeriodSeconds: 20 };

it.each([
  ['TASK_FAILED', 'Failed'],
  ['TASK_FINISHED', 'Finished'],
  ['TASK_LOST', 'Gone'],
] as const)('publishes every condition of an instance up to %s', async (state, last) => {
  const { ask, bodiesOf, report } = await startSimulatedPort();
  await ask('POST', '/v2/apps', WEB);
  for (const next of ['TASK_STAGING', 'TASK_STARTING', 'TASK_RUNNING', state] as const) report(next);
  const changes = bodiesOf('instance_changed_event').slice(1, 6);
  expect(changes.map(({ condition }) => condition)).toEqual(['Provisioned', 'Staging', 'Starting', 'Running', last]);
  expect(changes.at(-1)).toMatchObject({ runSpecId: WEB.id, agentId: 'a1' });
});

it('publishes TASK_KILLING for a task that is killed without a drain', async () => {
  const { ask, bodiesOf, report } = await startSimulatedPort();
  await ask('POST', '/v2/apps', WEB);
  report('TASK_RUNNING');
  await ask('DELETE', '/v2/apps/shop/web');
  const states = bodiesOf('status_update_event').map(({ taskStatus }) => taskStatus);
  expect(states).toEqual(['TASK_RUNNING', 'TASK_KILLING', 'TASK_KILLED']);
});

it('names a condition, not a task state, when an unknown instance terminates', async () => {
  const { bodiesOf, world } = await startSimulatedPort();
  world.post({ kind: 'status', status: { task_id: { value: 'old.instance-7._app.1' }, state: 'TASK_KILLED' } });
  world.settle();
  expect(bodiesOf('unknown_instance_terminated_event')).toMatchObject([{ runSpecId: '/old', condition: 'Killed' }]);
});

it('publishes deployment_info for each step, and none for a request that changes nothing', async () => {
  const { ask, bodiesOf, report } = await startSimulatedPort();
  await ask('POST', '/v2/apps', WEB);
  report('TASK_RUNNING');
  await ask('PUT', '/v2/apps/shop/web', {});
  expect(bodiesOf('deployment_info').map(({ currentStep }) => currentStep)).toEqual([
    { actions: [{ action: 'StartApplication', app: WEB.id }] },
    { actions: [{ action: 'ScaleApplication', app: WEB.id }] },
  ]);
  expect(bodiesOf('group_change_success')).toMatchObject([{ groupId: '/shop' }, { groupId: '/shop' }]);
});

it('publishes deployment_step_failure before deployment_failed when a rollout is aborted', async () => {
  const { ask, events, report, world } = await startSimulatedPort();
  await ask('POST', '/v2/apps', WEB);
  report('TASK_RUNNING');
  await ask('PUT', '/v2/apps/shop/web', { cpus: 100 });
  world.ask({ type: 'rollout', appId: WEB.id, action: 'abort' });
  world.advance(1_000);
  expect(events.filter(({ type }) => type.startsWith('deployment_')).slice(-2)).toMatchObject([
    { type: 'deployment_step_failure', body: { currentStep: { actions: [{ action: 'RestartApplication' }] } } },
    { type: 'deployment_failed' },
  ]);
});

it('publishes group_change_failed for a refused change, but not for a dry run', async () => {
  const { ask, bodiesOf } = await startSimulatedPort();
  await ask('POST', '/v2/apps', WEB);
  const locked = await ask('PUT', '/v2/apps/shop/web', { mem: 64 });
  const clash = await ask('POST', '/v2/apps', { ...WEB, id: '/shop' });
  expect((await ask('PUT', '/mesoctl/v1/dry-run/apps', [{ ...WEB, mem: 64 }])).status).toBe(409);
  expect(bodiesOf('group_change_failed')).toEqual([
    { groupId: '/shop', version: expect.stringMatching(/^2026-/), reason: locked.json.message },
    { groupId: '/', version: expect.stringMatching(/^2026-/), reason: clash.json.message },
  ]);
});

it('publishes the health checks that each deployment adds and removes', async () => {
  const { ask, events } = await startSimulatedPort();
  const { version } = (await ask('POST', '/v2/apps', { ...WEB, instances: 0, healthChecks: [CHECK] })).json;
  await ask('PUT', '/v2/apps/shop/web', { healthChecks: [{ protocol: 'TCP' }] });
  await ask('DELETE', '/v2/apps/shop/web');
  const removed = { type: 'remove_health_check_event', body: { appId: WEB.id }, subjects: [{ id: WEB.id }] };
  expect(events.filter(({ type }) => type.endsWith('health_check_event'))).toMatchObject([
    { type: 'add_health_check_event', body: { appId: WEB.id, version, healthCheck: CHECK } },
    removed,
    { type: 'add_health_check_event', body: { healthCheck: { protocol: 'TCP' } } },
    removed,
  ]);
});

it('publishes failed_health_check_event only after the grace period', async () => {
  const { ask, bodiesOf, probe, report, world } = await startSimulatedPort();
  await ask('POST', '/v2/apps', { ...WEB, healthChecks: [CHECK] });
  report('TASK_RUNNING');
  probe({ check: 0, isGood: false });
  world.advance(20_000);
  probe({ check: 0, isGood: false });
  probe({ check: 0, isGood: true });
  const [taskId] = world.core.view.instancesOf(WEB.id).keys();
  expect(bodiesOf('failed_health_check_event')).toMatchObject([{ appId: WEB.id, taskId, healthCheck: CHECK }]);
});
