/** Metronome's keys and routes have the meaning that its source gives them. The port and the core are real, and the clock is virtual. */
import { describe, expect, it } from 'vitest';
import { assertPresent } from '../../../../src/base/assert.js';
import { extractDefinitions } from '../../../../src/cli/tools/import/extract-definitions.js';
import { dueTimeText } from '../../../../src/services/api/messages/due-time.js';
import { buildRunPlacementDemand } from '../../../../src/services/jobs/run-demand.js';
import { buildTaskEnvironment } from '../../../../src/services/placement/task/task-environment.js';
import { nextDue } from '../../../../src/services/spec/schedule/next-due.js';
import { jobSpec, schedule } from '../../../sim/services/job-simulation.js';
import { startJobsPort } from './jobs-fixture.js';

const JOB = '/v1/jobs/report';
const OWN = `/mesoctl${JOB}`;
const job = (run = {}, more = {}) => ({ id: 'report', run: { cmd: './report', ...run }, ...more });
const scheduled = (cron: string, more = {}) => job({}, { schedules: [{ id: 'default', cron, ...more }] });

async function start() {
  const { address, ask, world } = await startJobsPort();
  const stored = () => assertPresent(world.core.jobs.jobs.get('report'), 'the job exists');
  const nextTimes = () => {
    const { nextDueAt: first = 0, spec } = stored();
    const second = nextDue(assertPresent(spec.schedules[0], 'the job has a schedule'), first) ?? 0;
    return [first, second].map((at) => new Date(at).toISOString().slice(2, 16)).join(' ');
  };
  const startRun = async (definition: object) => {
    await ask('POST', '/v1/jobs', definition);
    const { id } = (await ask('POST', `${JOB}/runs`)).json;
    world.begin();
    return id as string;
  };
  return { address, ask, nextTimes, startRun, stored, world };
}

describe.each([
  ['an array', { array: '0-1' }],
  ['a gang', { nodes: 2 }],
])('the tasks of %s', (_, kind) => {
  it("are listed in its run, in its job's history and in the drain of their agent", async () => {
    const { ask, world } = await start();
    world.cluster.addAgent('a2', 100);
    world.answerTo({ type: 'put-job', spec: jobSpec([], { ...kind, cpus: 100 }) });
    const { id } = (await ask('POST', `${JOB}/runs`)).json;
    const ids = [`${id}_0.1`, `${id}_1.1`];
    const tasks = (status: string) => ids.map((taskId) => ({ id: taskId, status }));
    const drained = async () => (await ask('GET', '/mesoctl/v1/evacuations/a2')).json.tasks;
    world.advance(1_000);
    world.begin();
    expect((await ask('GET', `${JOB}/runs`)).json).toMatchObject([{ tasks: tasks('TASK_RUNNING') }]);
    expect(await drained()).toEqual([{ id: 'report', state: 'job', run: { id } }]);
    world.finish('TASK_FINISHED');
    expect((await ask('GET', `${JOB}/runs/${id}`)).json.tasks).toMatchObject(tasks('TASK_FINISHED'));
    expect((await ask('GET', `${JOB}?embed=history`)).json.history.successfulFinishedRuns[0].tasks).toEqual(ids);
    expect(await drained()).toEqual([]);
  });
});

describe('restart.activeDeadlineSeconds', () => {
  it.each(['NEVER', 'ON_FAILURE'])('does not kill a running task under policy %s', async (policy) => {
    const { startRun, world } = await start();
    await startRun(job({ restart: { policy, activeDeadlineSeconds: 2 } }));
    world.advance(6_000);
    world.finish('TASK_FINISHED');
    expect(world.ends).toEqual(['succeeded']);
  });

  it('retries promptly before the deadline, and not after it', async () => {
    const { ask, startRun, world } = await start();
    const id = await startRun(job({ restart: { policy: 'ON_FAILURE', activeDeadlineSeconds: 10 } }));
    world.finish('TASK_FAILED');
    world.advance(2_000);
    world.begin();
    expect((await ask('GET', `${JOB}/runs/${id}`)).json.tasks).toMatchObject([
      { id: `${id}.1`, status: 'TASK_FAILED' },
      { id: `${id}.2`, status: 'TASK_RUNNING' },
    ]);
    world.advance(9_000);
    world.finish('TASK_FAILED');
    const { history } = (await ask('GET', `${JOB}?embed=history`)).json;
    expect([world.ends, history.failedFinishedRuns[0].tasks]).toEqual([['failed'], [`${id}.1`, `${id}.2`]]);
  });

  it.each([
    [JOB, { timeoutSeconds: 60 }],
    [OWN, { timeoutSeconds: 60 }],
    [JOB, { timeoutSeconds: 60, retryDeadlineSeconds: 30 }],
  ])('survives GET and a PUT to %s: %o', async (path, limits) => {
    const { ask, stored, world } = await start();
    const spec = jobSpec([], { retries: 2, ...limits });
    world.answerTo({ type: 'put-job', spec });
    expect((await ask('PUT', path, (await ask('GET', JOB)).json)).status).toBe(200);
    expect(stored().spec).toEqual(spec);
  });

  it('replaces a stored timeout when its value changes', async () => {
    const { ask, stored, world } = await start();
    world.answerTo({ type: 'put-job', spec: jobSpec([], { timeoutSeconds: 60 }) });
    await ask('PUT', JOB, job({ restart: { policy: 'ON_FAILURE', activeDeadlineSeconds: 90 } }));
    expect(stored().spec.run).toMatchObject({ timeoutSeconds: undefined, retryDeadlineSeconds: 90 });
  });
});

describe('cron patterns', () => {
  const FIRST_MONDAYS = '26-01-05T09:00 26-02-02T09:00';
  const EITHER_DAY = '26-01-01T09:00 26-01-02T09:00';

  it.each([
    ['0 9 1-7 * 1', 'UTC', FIRST_MONDAYS],
    ['0/15 * * * *', 'UTC', '26-01-01T00:15 26-01-01T00:30'],
    ['5/20,7 /6 * * *', 'UTC', '26-01-01T00:05 26-01-01T00:07'],
    ['0 9 * * * *', 'UTC', EITHER_DAY],
    ['0 9 1 1 * 2088,2091', 'UTC', '88-01-01T09:00 91-01-01T09:00'],
    ['0 9 1 1 * 2027/3', 'UTC', '27-01-01T09:00 30-01-01T09:00'],
    ['0 9 * * sat-mon', 'UTC', '26-01-03T09:00 26-01-04T09:00'],
    ['0 9 LW * *', 'UTC', '26-01-30T09:00 26-02-27T09:00'],
    ['0 9 * * 1#1', 'UTC', FIRST_MONDAYS],
    ['0 11 * * *', 'GMT+2', EITHER_DAY],
    ['30 5 * * *', 'UTC-03:30', EITHER_DAY],
    ['0 9 * * *', 'GMT+0', EITHER_DAY],
    ['@daily', 'UTC', '26-01-02T00:00 26-01-03T00:00'],
    ['0 7 * * *', 'Etc/GMT+2', EITHER_DAY],
  ])("%s in %s by Metronome's route is due at %s", async (cron, timezone, expected) => {
    const { ask, nextTimes } = await start();
    await ask('POST', '/v1/jobs', job());
    const added = await ask('POST', `${JOB}/schedules`, { id: 'default', cron, timezone });
    expect(added).toMatchObject({ status: 201, json: { cron, timezone } });
    expect(added.json).not.toHaveProperty('dialect');
    expect(nextTimes()).toBe(expected);
  });

  it.each([
    ['0 9 1-7 * 1', EITHER_DAY],
    ['0 0 */1 * 3', '26-01-07T00:00 26-01-14T00:00'],
    ['0 0 */2 * 3', '26-01-07T00:00 26-01-21T00:00'],
    ['0 0 5 * */1', '26-01-05T00:00 26-02-05T00:00'],
    ['0/15 0 * * * 2030', '30-01-01T00:00 30-01-01T00:15'],
  ])('%s by our own route follows Vixie cron', async (cron, expected) => {
    const { ask, nextTimes } = await start();
    await ask('PUT', OWN, scheduled(cron));
    expect(nextTimes()).toBe(expected);
  });

  it.each(['0 9 1-7 * 1', '0 9 */1 * 3'])('the stored %s keeps its days after GET and PUT', async (cron) => {
    const { ask, nextTimes, world } = await start();
    world.answerTo({ type: 'put-job', spec: jobSpec([schedule(cron)]) });
    // A typed client drops the keys that it does not know.
    const { dialect: _, ...read } = (await ask('GET', `${JOB}/schedules/default`)).json;
    await ask('PUT', `${JOB}/schedules/default`, read);
    await ask('PUT', '/v0/scheduled-jobs/report', (await ask('GET', JOB)).json);
    expect(nextTimes()).toBe(EITHER_DAY);
    await ask('PUT', `${JOB}/schedules/default`, { ...read, dialect: 'metronome' });
    expect(nextTimes()).not.toContain('26-01-01');
  });

  it.each([
    ['POST', '/v1/jobs', FIRST_MONDAYS],
    ['POST', '/v0/scheduled-jobs', FIRST_MONDAYS],
    ['PUT', OWN, EITHER_DAY],
  ])('an import keeps the days of a job from %s %s', async (method, path, expected) => {
    const [source, target] = [await start(), await start()];
    await source.ask(method, path, scheduled('0 9 1-7 * 1'));
    const [found] = extractDefinitions((await source.ask('GET', '/v1/jobs')).json, 'source');
    await target.ask('PUT', OWN, found?.kind === 'job' && found.json);
    expect([source.nextTimes(), target.nextTimes()]).toEqual([expected, expected]);
  });

  it.each([
    [{ cron: '61/5 * * * *' }, '/cron', 'minute field "61/5"'],
    [{ cron: '0 24 * * *' }, '/cron', 'hour field "24"'],
    [{ cron: '0 0 L-3 * *' }, '/cron', 'day-of-month field "L-3"'],
    [{ cron: '0 0 * 13 *' }, '/cron', 'month field "13"'],
    [{ cron: '0 0 * * 9-1' }, '/cron', 'day-of-week field "9-1"'],
    [{ cron: '0 0 12 * * ?' }, '/cron', 'year field "?"'],
    [{ timezone: 'GMT+25' }, '/timezone', 'GMT+25'],
    [{ enabled: 'yes' }, '/enabled', 'true or false'],
  ])('the error for %o names the field', async (fields, path, text) => {
    const { ask } = await start();
    const error = (at: string) => ({
      status: 422,
      json: { details: [{ path: at, errors: [expect.stringContaining(text)] }] },
    });
    expect(await ask('POST', '/v1/jobs', scheduled('* * * * *', fields))).toMatchObject(error(`/schedules(0)${path}`));
    await ask('POST', '/v1/jobs', job());
    expect(await ask('POST', `${JOB}/schedules`, { id: 'a', cron: '* * * * *', ...fields })).toMatchObject(error(path));
  });

  it('a job can still be changed after its last due time', async () => {
    const { ask, world } = await start();
    await ask('POST', '/v1/jobs', scheduled('1 0 1 1 * 2026'));
    world.advance(120_000);
    expect((await ask('PUT', JOB, job({ mem: 64 }))).status).toBe(200);
  });

  it('due times are printed in a zone with a fixed offset', () => {
    expect(dueTimeText(0, [schedule('* * * * *', { timezone: 'GMT+2' })])).toBe('1970-01-01 02:00:00 +02:00');
  });
});

describe('a definition', () => {
  it.each([
    ['/dependencies', job({}, { dependencies: [{ id: 'first' }, { id: 'first' }] })],
    ['/run/networks(0)', job({ networks: [{ mode: 'container' }] })],
    ['/run/networks', job({ networks: [{ mode: 'host' }, { mode: 'container/bridge' }] })],
    ['/schedules(1)/id', job({}, { schedules: [schedule('0 1 * * *'), schedule('0 2 * * *')] })],
  ])('is refused at %s', async (path, definition) => {
    const { ask } = await start();
    expect(await ask('POST', '/v1/jobs', definition)).toMatchObject({ status: 422, json: { details: [{ path }] } });
  });

  it.each([
    [{ args: [] }, { args: undefined }],
    [{ user: '' }, { user: undefined }],
    [{ taskKillGracePeriodSeconds: 2.5 }, { taskKillGracePeriodSeconds: 2 }],
    [{ placement: { constraints: [{ attribute: 'rack', operator: 'EQ' }] } }, { constraints: [] }],
    [{ placement: { constraints: [{ attribute: 'rack', operator: 'LIKE' }] } }, { constraints: [] }],
  ])('with %j is accepted', async (run, expected) => {
    const { ask, stored } = await start();
    expect((await ask('POST', '/v1/jobs', job(run, { dependencies: [] }))).status).toBe(201);
    expect(stored().spec.run).toMatchObject(expected);
  });
});

describe('a run', () => {
  it('has failed as soon as it is stopped, while its task is still being killed', async () => {
    const { ask, startRun, world } = await start();
    const id = await startRun(job());
    world.cluster.loseAgent('a1', 'unreachable');
    const stopped = await ask('POST', `${JOB}/runs/${id}/actions/stop`);
    expect(world.ends).toEqual(['running']);
    expect(stopped.json).toMatchObject({ id, status: 'FAILED', completedAt: expect.stringMatching(/^2026-01-01/) });
    expect((await ask('GET', `${JOB}/runs`)).json).toEqual([]);
    expect((await ask('GET', `${JOB}?embed=activeRuns,history`)).json).toMatchObject({
      activeRuns: [],
      history: { failureCount: 1, failedFinishedRuns: [{ id }] },
    });
    expect((await ask('DELETE', JOB)).status).toBe(200);
  });

  it('is still counted after it has left the history', async () => {
    const { ask, world } = await start();
    await ask('POST', '/v1/jobs', job());
    for (let i = 0; i < 53; i++) {
      world.answerTo({ type: 'run-job', jobId: 'report' });
      world.advance(10_000);
      world.begin();
      world.finish(i === 0 ? 'TASK_FAILED' : 'TASK_FINISHED');
    }
    world.restart();
    world.settle();
    const { historySummary } = (await ask('GET', `${JOB}?embed=historySummary`)).json;
    expect(historySummary).toMatchObject({ successCount: 52, failureCount: 1 });
  });

  it("gets Marathon's variables, each once, with the run id at the end of the app id", async () => {
    const { startRun, world } = await start();
    const id = await startRun(job({ mem: 64 }, { labels: { team: 'shop' } }));
    const { spec, configId, waiting } = buildRunPlacementDemand(
      assertPresent(world.runs[0], 'the run exists'),
      'v1',
      [],
    );
    const task = { spec, version: configId, host: 'a1', ports: [], ...assertPresent(waiting[0], 'the run has a task') };
    const lines = (buildTaskEnvironment(task).variables ?? []).map(({ name, value }) => `${name}=${value}`);
    expect(lines.filter((line) => /_(APP_ID|MEM|TEAM|RUN_ID)=/.test(line)).sort()).toEqual([
      `MARATHON_APP_ID=/report/${id}`,
      'MARATHON_APP_LABEL_TEAM=shop',
      'MARATHON_APP_RESOURCE_MEM=64.0',
      `MESOCTL_RUN_ID=${id}`,
    ]);
  });
});

it.each(['', '/service/metronome'])('serves %s/info, /leader and /v1/metrics', async (prefix) => {
  const { address, ask, startRun } = await start();
  await startRun(job());
  const get = async (path: string) => (await ask('GET', prefix + path)).json;
  expect(Object.keys(await get('/info'))).toEqual(['version', 'libVersion', 'config']);
  expect(await get('/leader')).toEqual({ leader: `127.0.0.1:${address.port}` });
  expect(await get('/v1/metrics')).toMatchObject({
    gauges: { 'metronome.jobs.active.gauge': { value: 1 } },
    counters: { 'metronome.jobs.started.counter': { count: 1 }, 'metronome.jobs.failed.counter': { count: 0 } },
  });
  expect((await ask('POST', `${prefix}/info`)).status).toBe(405);
});
