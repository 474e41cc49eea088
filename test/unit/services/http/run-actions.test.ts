/** The actions of `/mesoctl/v2` that change an active run. */
import { expect, it, vi } from 'vitest';
import { MesoError } from '../../../../src/base/error.js';
import { REPORT, startNativePort } from './native-fixture.js';

const JOB = { ...REPORT, timeout: '1h', grace: '10s' };
const refused = (status: number, text: string) => ({
  status,
  json: { error: { message: expect.stringContaining(text) } },
});

async function start(keys: object = {}) {
  const extendTask = vi.fn(async (_taskId: string, _seconds: number) => {});
  const port = await startNativePort({ extendTask });
  const { name } = (await port.as('ann').ask('POST', 'runs', { document: { ...JOB, ...keys } })).json;
  port.converge();
  const set = (account: string, timeout: string) => port.as(account).act('run', name, 'set', { timeout });
  const limit = () => port.machine.jobs.findRun(name)?.spec.run.timeoutSeconds;
  return { ...port, extendTask, limit, name, set };
}

it("raises the agent's limit before the scheduler's, and needs no agent to lower it", async () => {
  const { extendTask, limit, name, set } = await start();
  extendTask.mockImplementation(async () => expect(limit()).toBe(3600));
  expect([(await set('ops', '2h')).status, limit()]).toEqual([200, 7200]);
  expect([(await set('ann', '30m')).status, limit()]).toEqual([200, 1800]);
  expect(extendTask.mock.calls).toEqual([[`${name}.1`, 7200 + 10 + 60]]);
});

it('keeps the limit if the agent does not store it', async () => {
  const { extendTask, limit, set } = await start();
  extendTask.mockRejectedValue(new MesoError('REFUSED', 'the agent is not connected'));
  expect([await set('ops', '2h'), limit()]).toMatchObject([refused(409, 'the agent is not connected'), 3600]);
});

it.each([
  ['ann', '2h', refused(409, 'only an administrator')],
  ['bob', '2h', { status: 404 }],
  ['vic', '2h', { status: 403 }],
  ['ops', '0s', { status: 422 }],
  ['ops', 'soon', { status: 422 }],
  ['ops', '9999d', { status: 422 }],
])('asks no agent if %s requests %s', async (account, timeout, response) => {
  const { extendTask, limit, set } = await start();
  expect([await set(account, timeout), limit(), extendTask.mock.calls]).toMatchObject([response, 3600, []]);
});

it.each(['pause', 'resume', 'requeue'])('allows %s only to accounts that may stop the run', async (action) => {
  const { as, name } = await start();
  const statusFor = async (account: string) => (await as(account).act('run', name, action)).status;
  expect([await statusFor('bob'), await statusFor('vic'), await statusFor('ann')]).toEqual([404, 403, 200]);
});

it.each([
  ['ann', { max_running: 2 }, 200, '1-9%2'],
  ['bob', { max_running: 2 }, 404, '1-9%1'],
  ['vic', { max_running: 2 }, 403, '1-9%1'],
  ['ann', { max_running: 0 }, 422, '1-9%1'],
  ['ann', { max_running: 2, timeout: '30m' }, 422, '1-9%1'],
  ['ann', {}, 422, '1-9%1'],
])('responds to %s setting %j on an array with %i', async (account, keys, status, array) => {
  const { as, machine, name } = await start({ array: '1-9%1' });
  const response = await as(account).act('run', name, 'set', keys);
  expect([response.status, machine.jobs.findRun(name)?.spec.run.array]).toEqual([status, array]);
});

it('submits a paused run, which its owner resumes', async () => {
  const { as, converge, machine } = await start();
  const { name } = (await as('ann').ask('POST', 'runs', { job: JOB.name, paused: true })).json;
  converge();
  expect(machine.jobs.findRun(name)).toMatchObject({ state: 'waiting', hold: { account: 'ann' } });
  await as('ann').act('run', name, 'resume');
  converge();
  expect(machine.jobs.findRun(name)?.state).toBe('running');
});

it("lets only an administrator lift an administrator's hold", async () => {
  const { act, as, name } = await start();
  await act('run', name, 'pause');
  expect(await as('ann').act('run', name, 'resume')).toMatchObject(refused(409, 'Ask an administrator'));
  expect((await act('run', name, 'resume')).status).toBe(200);
});

it('refuses changes and "requeue" while a master of 0.3.0 could take over', async () => {
  const { act, apply, ask, extendTask, masters, name, set } = await start();
  masters.push({ name: 'm2', features: 6 });
  const responses = [
    await set('ops', '2h'),
    await act('run', name, 'pause'),
    await apply([{ ...JOB, requeue: 1 }]),
    await ask('POST', 'runs', { job: JOB.name, paused: true }),
  ];
  expect(responses).toMatchObject(Array(4).fill(refused(409, 'master m2 runs an earlier version')));
  expect(extendTask).not.toHaveBeenCalled();
});

it('warns of a maintenance window only if the new limit reaches it', async () => {
  const { machine, set, world } = await start();
  const agent = { host: 'a1', attributes: [], isDraining: false, ...machine.view.agents.get('a1'), id: 'a1' };
  world.post({
    kind: 'agents',
    changed: [{ ...agent, unavailableAt: world.unixMs + 9_000_000 }],
    gone: [],
    isWhole: false,
  });
  world.settle();
  expect((await set('ops', '2h')).json.warnings).toEqual([]);
  expect((await set('ops', '3h')).json.warnings).toEqual([{ message: expect.stringContaining('maintenance of a1') }]);
});

it('says that active runs keep their settings when the job changes', async () => {
  const { apply, report } = await start();
  const warningsFor = async (more: object) => JSON.stringify((await apply([{ ...JOB, ...more }])).json.warnings);
  expect(await warningsFor({ labels: { a: 'b' } })).toBe('[]');
  expect(await warningsFor({ timeout: '2h' })).toContain('keep their settings');
  report('TASK_FINISHED');
  expect(await warningsFor({ timeout: '3h' })).toBe('[]');
});
