/** What a new run waits for: groups of conditions on other runs. */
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
