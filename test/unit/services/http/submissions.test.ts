/** Tests the ownership of submitted jobs, the resolution of their labels, and the lists of runs. */
import { expect, it } from 'vitest';
import type { ServicesSession } from '../../../../src/cli/shared/sessions/services-session.js';
import { resolveConcurrentJobs, resolveJobs, resolveWholeJobs } from '../../../../src/cli/workloads/job/resolve-job.js';
import { formatDeletedAccount } from '../../../../src/wire/run-limits.js';
import { emptyLoad } from '../../../../src/wire/usage.js';
import { ROLE } from '../../../sim/services/reserving-cluster.js';
import { startNativePort } from './native-fixture.js';

const JOB = { kind: 'job', cmd: './train', role: ROLE };

async function startLab() {
  const lab = await startNativePort();
  lab.accounts.set('amy', { level: 'operate', roles: [ROLE] });
  const v1 = async (account: string, method: string, path: string, body?: object) =>
    (await lab.port.ask(method, `/mesoctl/v1/${path}`, body, { authorization: account })).json;
  const sessionOf = (account: string) => {
    const jobs = async (_: AbortSignal, names: readonly string[]) =>
      (await v1(account, 'GET', `jobs?${names.map((name) => `name=${name}`).join('&')}`)).jobs;
    const job = (id: string) => v1(account, 'GET', `jobs/${id}`);
    const archivedJobs = (query: Record<string, string>) =>
      v1(account, 'GET', `archived-jobs?${new URLSearchParams(query)}`);
    return { cluster: { timeoutMs: 60_000 }, services: { archivedJobs, job, jobs } } as unknown as ServicesSession;
  };
  const submit = async (account: string, label: string, more: object = {}) => {
    const document = { ...JOB, labels: { 'mesoctl.name': label }, ...more };
    const { json } = await lab.as(account).ask('POST', 'runs', { document });
    return { job: json.job as string, run: json.name as string };
  };
  const resolve = async (account: string, target: string) =>
    (await resolveJobs(target, sessionOf(account), { isDestructive: false })).jobs.map(({ spec }) => spec.id);
  return { ...lab, resolve, sessionOf, submit, v1 };
}

it("resolves a label to the caller's own jobs, newest first, before a job of that name", async () => {
  const { apply, resolve, submit, v1 } = await startLab();
  await apply([{ ...JOB, name: 'train' }]);
  const [first, amys, second] = [
    await submit('ann', 'train'),
    await submit('amy', 'train'),
    await submit('ann', 'train'),
  ];
  await submit('ann', 'test');
  expect(await resolve('ann', 'train')).toEqual([second.job, first.job]);
  expect(await resolve('amy', 'train')).toEqual([amys.job]);
  expect(await resolve('ops', 'train')).toEqual(['train']);
  await expect(resolve('amy', 'test')).rejects.toMatchObject({ code: 'NOT_FOUND' });
  expect((await v1('amy', 'GET', 'jobs?name=train')).jobs).toHaveLength(2);
  expect((await v1('bob', 'GET', `jobs?name=train&name=${amys.job}`)).jobs).toEqual([]);
});

it('resolves a label to archived jobs last, and never for a destructive command', async () => {
  const { apply, converge, report, resolve, sessionOf, submit, v1, world } = await startLab();
  const finish = (run: string, hours: number) => {
    converge();
    report('TASK_FAILED', run);
    world.aheadMs += hours * 3_600_000;
    world.post({ kind: 'tick' });
    world.settle();
  };
  const old = await submit('ann', 'sweep');
  finish(old.run, 48);
  const [short, long] = [await submit('ann', 'sweep'), await submit('ann', 'sweep')];
  finish(short.run, 30);
  finish(long.run, 1);
  expect(await resolve('ann', 'sweep')).toEqual([long.job]);
  const { jobs } = await resolveConcurrentJobs('sweep', sessionOf('ann'));
  expect(jobs.map(({ spec }) => spec.id)).toEqual([long.job, short.job]);

  finish(long.run, 64);
  expect(await resolve('ann', 'sweep')).toEqual([long.job, short.job]);
  expect(await resolve('ann', `sweep/${old.run.slice(-6)}`)).toEqual([old.job]);
  await expect(resolve('amy', 'sweep')).rejects.toMatchObject({ code: 'NOT_FOUND' });
  await expect(resolveJobs('sweep', sessionOf('ann'), { isDestructive: true })).rejects.toThrow(`such as ${long.job}`);
  const countFor = async (account: string) => (await v1(account, 'GET', 'archived-jobs')).items.length;
  expect([await countFor('amy'), await countFor('bob')]).toEqual([3, 0]);
  await apply([{ ...JOB, name: 'sweep' }]);
  expect(await resolve('ann', 'sweep')).toEqual(['sweep']);
});

it.each([0, 48])(
  "does not give a deleted account's label to the next holder of its name after %i hours",
  async (hours) => {
    const { as, converge, report, resolve, submit, v1, world } = await startLab();
    const finish = (run: string) => {
      converge();
      report('TASK_FAILED', run);
      world.aheadMs += hours * 3_600_000;
      world.post({ kind: 'tick' });
      world.settle();
    };
    const old = await submit('ann', 'train', { workdir: '/home/ann' });
    finish(old.run);
    world.post({ kind: 'run-limits', limits: [], deletedAccounts: [formatDeletedAccount('ann', 1)] });
    world.settle();
    await expect(resolve('ann', 'train')).rejects.toMatchObject({ code: 'NOT_FOUND' });
    expect((await as('ann').ask('POST', 'runs', { job: old.job, args: ['./mine'] })).status).toBe(403);
    const own = await submit('ann', 'train');
    await v1('amy', 'POST', `jobs/${own.job}/priority`, { priority: 70 });
    finish(own.run);
    expect(await resolve('ann', 'train')).toEqual([own.job]);
  },
);

it("names the jobs behind a colleague's label, but not those of another team", async () => {
  const { resolve, submit } = await startLab();
  const { job } = await submit('ann', 'train');
  await submit('ann', 'test');
  await expect(resolve('ops', 'train')).rejects.toThrow(new RegExp(`such as ${job} of ann$`));
  await expect(resolve('bob', 'train')).rejects.toThrow(/^job "train" not found$/);
});

it.each([
  ['workdir', { workdir: '/home/ann' }],
  ['workdir', { workdir: '/home/ann', image: 'python' }],
  ['output', { output: 'train.log' }],
  ['error', { error: 'train.err' }],
  ['files', { files: { 'train.py': { content: 'pass' } } }],
  ['env', { env: { LR: '0.1' } }],
])("refuses a command that would inherit a colleague's %s, in both APIs", async (key, settings) => {
  const { as, port, submit } = await startLab();
  await submit('ann', 'train', { name: 'fit', ...settings });
  const message = expect.stringContaining(`a job of ann, and your command would inherit its ${key}.`);
  const args = ['./mine'];
  expect(await as('amy').ask('POST', 'runs', { job: 'fit', args })).toMatchObject({
    status: 403,
    json: { error: { code: 'NOT_ALLOWED', message } },
  });
  expect(await port.ask('POST', '/mesoctl/v1/jobs/fit/runs', { args }, { authorization: 'amy' })).toMatchObject({
    status: 403,
    json: { message },
  });
});

it("accepts the submitter's command, a rerun, replaced variables, and a command for a deployed job", async () => {
  const { apply, as, submit } = await startLab();
  const [args, env] = [['./mine'], { LR: '0.1' }];
  await submit('ann', 'train', { name: 'fit', env });
  await apply([{ ...JOB, name: 'deployed', env }]);
  const requests = [
    ['ann', { job: 'fit', args }],
    ['amy', { job: 'fit' }],
    ['amy', { job: 'fit', args, env: { LR: '0.5' } }],
    ['amy', { job: 'deployed', args }],
  ] as const;
  for (const [account, body] of requests) expect((await as(account).ask('POST', 'runs', body)).status).toBe(200);
});

it('lists a started array as waiting while none of its indexes has a task', async () => {
  const { act, converge, report, submit, v1 } = await startLab();
  const { run } = await submit('ann', 'sweep', { array: '1-3%1' });
  converge();
  await act('run', run, 'pause');
  const state = async () => (await v1('ann', 'GET', 'queue?all=true')).rows[0].state;
  expect(await state()).toBe('running');
  report('TASK_FINISHED');
  expect(await state()).toBe('waiting');
});

it('resolves LABEL/RUN to the job of that run, also after a retry', async () => {
  const { as, resolve, sessionOf, submit, report } = await startLab();
  const first = await submit('ann', 'train');
  await submit('ann', 'train');
  const target = `train/${first.run.slice(-6)}`;
  expect(await resolve('ann', target)).toEqual([first.job]);
  report('TASK_FAILED');
  expect((await as('ann').act('run', first.run, 'retry')).status).toBe(200);
  expect(await resolve('ann', target)).toEqual([first.job]);
  await expect(resolve('ann', 'train/20')).rejects.toMatchObject({ code: 'AMBIGUOUS' });
  await expect(resolveWholeJobs(target, sessionOf('ann'), { isDestructive: false })).rejects.toMatchObject({
    code: 'NOT_FOUND',
  });
});

it('keeps the submitter when another account changes the priority, but not in a deployed definition', async () => {
  const { apply, machine, submit, v1 } = await startLab();
  await submit('ann', 'train', { name: 'fit' });
  const stored = () => machine.jobs.jobs.get('fit');
  await v1('amy', 'POST', 'jobs/fit/priority', { priority: 70 });
  expect(stored()).toMatchObject({ account: 'amy', submission: { account: 'ann' } });
  await apply([{ ...JOB, name: 'fit' }]);
  await submit('ann', 'train', { name: 'fit' });
  expect(stored()?.submission).toBeUndefined();
});

it('filters the list of runs, describes their tasks, and omits those of other teams', async () => {
  const { as, converge, submit, v1, world } = await startLab();
  const size = { cpus: 0.1, mem: '32M' };
  const [anns, amys] = [await submit('ann', 'train', { ...size, timeout: '1h' }), await submit('amy', 'train', size)];
  const [sweep, huge] = [
    await submit('ann', 'sweep', { ...size, array: '1-3%2' }),
    await submit('ann', 'huge', { name: 'big', cpus: 999 }),
  ];
  converge();
  const measured = (job: string, ...tasks: [string, number | undefined][]) =>
    [job, { ...emptyLoad(), gpuUtilization: new Map(tasks) }] as const;
  const usage = [
    measured(anns.job, [`${anns.run}.1`, 0]),
    measured(amys.job, [`${amys.run}.1`, undefined], ['an-earlier-task', 1]),
    measured(sweep.job, [`${sweep.run}_1.1`, 0.25], [`${sweep.run}_2.1`, 0.75]),
  ];
  world.post({ kind: 'usage', usage: new Map(usage) });
  world.advance(1_000);
  const list = async (query: string, account = 'ann') => (await as(account).ask('GET', `runs?${query}`)).json.items;
  const [run] = await list('name=train&account=ann');
  expect(run).toMatchObject({ id: anns.run, label: 'train', resources: { mem_mb: 32 }, gpu_utilization: 0 });
  expect([run.hosts.length, Date.parse(run.deadline_at) - Date.parse(run.started_at)]).toEqual([1, 3_600_000]);
  expect((await list('account=amy')).map(Object.keys)).toEqual([expect.not.arrayContaining(['gpu_utilization'])]);
  expect(await list('state=waiting')).toMatchObject([{ id: huge.run }]);
  expect(await list('name=big')).toMatchObject([{ id: huge.run }]);
  // An array with both running and waiting indexes has one row.
  const { rows } = await v1('ann', 'GET', 'queue?all=true');
  expect(rows.map(({ label }: { label: string }) => label).sort()).toEqual(['huge', 'sweep', 'train', 'train']);
  expect(rows).toContainEqual(
    expect.objectContaining({ label: 'sweep', activity: expect.objectContaining({ tasks: 2, gpuUtilization: 0.5 }) }),
  );
  expect([await list('account=ann', 'bob'), (await v1('bob', 'GET', 'queue?all=true')).total]).toEqual([[], 0]);
  await as('ann').act('run', huge.run, 'stop');
  expect(await list('state=active')).toHaveLength(3);
});

it.each([{ labels: { 'mesoctl.name': 'train' } }, { env: { MESOCTL_EXPORT_FILE: '/home/ann/env' } }])(
  'refuses a job with %j while a master would run it without its home and variables',
  async (keys) => {
    const { ask, masters } = await startNativePort();
    masters.push({ name: 'm2', features: 6 });
    const { json } = await ask('POST', 'runs', { document: { ...JOB, ...keys } });
    expect(json.error).toMatchObject({ code: 'REFUSED', message: expect.stringContaining('--name or --export') });
  },
);
