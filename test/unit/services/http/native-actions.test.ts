/** The guards of `POST actions` and the DELETE routes. native-changes.test.ts covers their ordinary use. */
import { expect, it } from 'vitest';
import { REPORT, startNativePort, WEB } from './native-fixture.js';

const RANGE = { min: 2, max: 5, cpu: '50%' };

it.each<[number | object, (number | string)[], number, boolean]>([
  [0, ['start'], 1, false],
  [2, ['start'], 2, false],
  [RANGE, ['start'], 2, true],
  [RANGE, ['stop', 'start'], 2, true],
  [RANGE, [3], 3, false],
  [RANGE, [0], 0, true],
  [RANGE, [0, 3], 3, true],
  [RANGE, [0, 1], 2, true],
  [RANGE, [0, 6], 5, true],
])(
  'with instances %j, the actions or counts %j leave %i instances (autoscaled: %s)',
  async (instances, steps, count, isAutoscaled) => {
    const { act, apply, converge, machine } = await startNativePort();
    await apply([{ ...WEB, instances }]);
    for (const step of steps) {
      converge();
      const { json } = await (typeof step === 'string'
        ? act('app', WEB.name, step)
        : act('app', WEB.name, 'scale', { instances: step }));
      expect(json.error).toBeUndefined();
    }
    const spec = machine.view.apps.get('/shop/web')?.spec;
    expect([spec?.instances, spec?.autoscale !== undefined]).toEqual([count, isAutoscaled]);
  },
);

it.each([
  [false, 409],
  [true, 200],
])('during a deployment, a restart with force: %s gives %i', async (force, status) => {
  const { act, apply } = await startNativePort();
  await apply([WEB]);
  expect((await act('app', WEB.name, 'restart', { force })).status).toBe(status);
});

it('does not recreate an app that is being deleted', async () => {
  const { act, apply, ask, converge, world } = await startNativePort();
  await apply([WEB]);
  converge();
  // Without status updates, the killed task does not end.
  world.cluster.update = () => undefined as never;
  await ask('DELETE', 'apps/shop/web');
  expect((await act('app', WEB.name, 'start', { force: true })).text).toContain('is being deleted');
});

it('hides the versions and runs of an earlier role from the actions of the new role', async () => {
  const { apply, as, ask, converge, machine } = await startNativePort();
  const [{ version }] = (await apply([WEB, REPORT])).json.changes;
  const { name } = (await ask('POST', 'runs', { job: REPORT.name })).json;
  converge();
  await apply(
    [WEB, REPORT].map((one) => ({ ...one, role: 'other' })),
    { force: true },
  );
  expect((await as('bob').act('app', WEB.name, 'rollback', { version })).text).toContain('has no version');
  expect((await as('bob').act('app', WEB.name, 'rollback')).text).toContain('has no older version');
  for (const account of ['ann', 'bob']) expect((await as(account).act('run', name, 'stop')).status).toBe(404);
  expect((await as('bob').act('job', REPORT.name, 'stop')).status).toBe(200);
  converge();
  expect(machine.jobs.findRun(name)?.state).toBe('running');
});

it('honours if_version for a job, and indexes for a run', async () => {
  const { act, apply, ask, converge, machine } = await startNativePort();
  await apply([{ ...REPORT, array: '0-2' }]);
  const { name } = (await ask('POST', 'runs', { job: REPORT.name })).json;
  expect((await act('job', REPORT.name, 'stop', { if_version: 'x' })).status).toBe(409);
  await act('run', name, 'stop', { indexes: '1' });
  converge();
  expect(machine.jobs.findRun(name)?.members).toMatchObject({ active: 2, stopped: 1 });
});

it('deletes the only volume of an instance, and keeps that of another instance on the agent', async () => {
  const { act, apply, ask, converge, machine, port } = await startNativePort();
  await apply([{ ...WEB, instances: 2, volumes: { data: '10M' } }]);
  converge();
  await act('app', WEB.name, 'stop');
  converge();
  const [first, second] = (await port.ask('GET', '/mesoctl/v1/volumes', undefined, { authorization: 'ops' })).json
    .volumes;
  expect((await ask('DELETE', `volumes/${encodeURIComponent(first.id)}`)).status).toBe(200);
  converge();
  expect(machine.view.reservationsOf('/shop/web')).toMatchObject([{ instanceId: second.instanceId }]);
});
