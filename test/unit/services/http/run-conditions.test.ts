/** What a new run waits for: groups of conditions on other runs, and its start time. */
import { expect, it } from 'vitest';
import { REPORT, startNativePort } from './native-fixture.js';

async function start() {
  const port = await startNativePort();
  const submit = (keys: object = {}) => port.ask('POST', 'runs', { document: { ...REPORT, name: undefined }, ...keys });
  const runOf = (name: string) => port.machine.jobs.findRun(name);
  return { ...port, runOf, submit };
}

it.each([
  [['TASK_FAILED', 'TASK_FINISHED'], false],
  [['TASK_FINISHED', 'TASK_FAILED'], false],
  [['TASK_FAILED', 'TASK_FAILED'], false],
  [['TASK_FINISHED', 'TASK_FINISHED'], true],
] as const)('a group of conditions on failure waits for %j, and then is skipped: %s', async (ends, isSkipped) => {
  const { converge, report, runOf, submit } = await start();
  const parents = [(await submit()).json, (await submit()).json];
  const after = parents.map(({ job, name }) => ({ job, run: name, on: 'failure', group: 0 }));
  const { name } = (await submit({ after })).json;
  converge();
  report(ends[0], parents[0].name);
  expect(runOf(name)).toMatchObject({ state: 'waiting', blockedBy: [{ runId: parents[1].name }] });
  report(ends[1], parents[1].name);
  expect([runOf(name)?.state === 'skipped', runOf(name)?.blockedBy !== undefined]).toEqual([isSkipped, isSkipped]);
});

it('refuses a group while a master of 0.4.0 could take over', async () => {
  const { masters, submit } = await start();
  const { job } = (await submit()).json;
  masters.push({ name: 'm2', features: 7 });
  expect((await submit({ after: [{ job, on: 'failure' }] })).status).toBeLessThan(300);
  expect((await submit({ after: [{ job, on: 'failure', group: 0 }] })).status).toBe(409);
});

it.each([{}, { array: '1-2' }, { wait: '1m' }])('a run with %j waits for its start time', async (keys) => {
  const { machine, runOf, submit, world } = await start();
  const at = world.unixMs + 3_600_000;
  const { name } = (await submit({ ...keys, start_at: new Date(at).toISOString() })).json;
  world.advance(at - world.unixMs - 1);
  expect([machine.jobs.queue.find(name)?.reason, world.cluster.tasks.size]).toEqual([{ type: 'start-time', at }, 0]);
  world.advance(20_000);
  expect([runOf(name)?.state, world.cluster.tasks.size > 0]).toEqual([expect.stringMatching(/starting|running/), true]);
});

it('counts the limit of a wait from the start time', async () => {
  const { runOf, submit, world } = await start();
  const at = world.unixMs + 3_600_000;
  const document = { ...REPORT, cpus: 999 };
  const { name } = (await submit({ document, wait: '10m', start_at: new Date(at).toISOString() })).json;
  world.advance(at - world.unixMs + 590_000);
  expect(runOf(name)?.state).toBe('waiting');
  world.advance(20_000);
  expect(runOf(name)?.state).toBe('missed');
});

it('refuses an invalid start time, and any while a master of 0.4.0 could take over', async () => {
  const { masters, submit } = await start();
  masters.push({ name: 'm2', features: 7 });
  expect((await submit({ start_at: 'soon' })).status).toBe(422);
  expect((await submit({ start_at: '2200-01-01T00:00:00+01:00' })).status).toBe(409);
});
