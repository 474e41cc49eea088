/** Unnamed jobs that ended more than a day ago, as clients of the APIs see them. */
import { expect, it } from 'vitest';
import type { JobSchedulerContext } from '../../../../src/services/core/protocol/job-hooks.js';
import { JobArchive } from '../../../../src/services/jobs/job-archive.js';
import { ROLE } from '../../../sim/services/reserving-cluster.js';
import { startNativePort } from './native-fixture.js';

const HOUR_MS = 3_600_000;
const JOB = { kind: 'job', cmd: './sweep', role: ROLE, labels: { 'mesoctl.name': 'sweep' } };

/** Returns the event that lists one team with this Unix user, or no team. */
function teamsWith(host_user?: string) {
  const teams = host_user === undefined ? [] : [{ name: ROLE, policy: { host_user } }];
  return { kind: 'teams', teams: new Map(teams.map((team) => [team.name, team])) } as const;
}

/** Runs an array whose index 2 fails, and lets a weekend pass. */
async function startOnMonday(teams = teamsWith()) {
  const lab = await startNativePort();
  const { as, converge, port, report, world } = lab;
  const { job, name: run } = (await as('ann').ask('POST', 'runs', { document: { ...JOB, array: '1-3' } })).json;
  converge();
  report('TASK_FAILED', `${run}_2`);
  report('TASK_FINISHED');
  const wait = (hours: number) => {
    world.aheadMs += hours * HOUR_MS;
    world.post({ kind: 'tick' });
    world.advance(1_000);
  };
  world.post(teams);
  wait(64);
  const get = (path: string, authorization = 'ann') => port.ask('GET', path, undefined, { authorization });
  return { ...lab, get, job: job as string, run: run as string, wait };
}

it('explains an archived job, and retries its failed indexes', async () => {
  const { as, get, job, machine, run, wait, world } = await startOnMonday();
  wait(26 * 24);
  world.restart();
  world.settle();
  expect((await get(`/mesoctl/v1/jobs/${job}`)).json).toMatchObject({
    isArchived: true,
    verdict: { code: 'run-failed' },
    runs: [{ id: run, failedIndex: 2 }],
  });
  expect((await get(`/mesoctl/v2/runs/${run}`)).status).toBe(200);
  expect((await get(`/mesoctl/v1/jobs/${job}/runs/${run}/members?state=failed`)).json.members).toMatchObject([
    { index: 2 },
  ]);
  expect((await as('ann').act('run', run, 'retry')).status).toBe(200);
  expect(machine.jobs.runsOf(job).map(({ spec }) => spec.run.array)).toEqual(['2', '1-3']);
  expect((await get('/mesoctl/v1/jobs')).json.jobs).toMatchObject([{ spec: { id: job } }]);
});

it('refuses a run of an archived job that uses a feature which a master lacks', async () => {
  const { as, job, masters } = await startOnMonday();
  masters.push({ name: 'm2', features: 6 });
  const { status, text } = await as('ann').ask('POST', 'runs', { job, paused: true });
  expect([status, text]).toEqual([409, expect.stringContaining('m2')]);
});

it('forgets a job after 30 days', async () => {
  const { get, job, wait } = await startOnMonday();
  wait(28 * 24);
  expect((await get(`/mesoctl/v1/jobs/${job}`)).status).toBe(404);
});

it('omits archived jobs from lists, searches, problems, metrics and labels', async () => {
  const { get, job } = await startOnMonday();
  const ofExtension = ['jobs', 'jobs?name=sweep', 'queue?all=true', 'problems', 'secret-uses', 'image-uses', 'needs'];
  const others = ['/mesoctl/v2/jobs', '/mesoctl/v2/runs', '/v1/jobs', '/metrics/prometheus'];
  for (const path of [...ofExtension.map((one) => `/mesoctl/v1/${one}`), ...others]) {
    const { status, text } = await get(path, 'ops');
    expect([path, status, text.includes(job)]).toEqual([path, 200, false]);
  }
});

it('evaluates a condition on an archived job, and leaves it archived', async () => {
  const { as, job, machine } = await startOnMonday();
  const stateAfter = async (on: string) => {
    const { json } = await as('ann').ask('POST', 'runs', { document: JOB, after: [{ job, on }] });
    return machine.jobs.findRun(json.name)?.state;
  };
  expect([await stateAfter('success'), await stateAfter('failure')]).toEqual(['skipped', 'starting']);
  expect(machine.jobs.jobs.has(job)).toBe(false);
});

it('protects an archived job from other roles, and lets its owner delete it', async () => {
  const { apply, as, get, job, run } = await startOnMonday();
  const bob = as('bob');
  const document = { ...JOB, role: 'other' };
  const replies = [
    await get(`/mesoctl/v1/jobs/${job}`, 'bob'),
    await bob.act('run', run, 'retry'),
    await bob.ask('DELETE', `jobs/${job}`),
    await bob.ask('POST', 'runs', { document, after: [{ job, on: 'any' }] }),
    await bob.ask('POST', 'runs', { document: { ...document, name: job } }),
    await apply([{ ...JOB, name: 'child', after: [job] }]),
  ];
  expect(replies.filter(({ status }) => status < 400)).toEqual([]);
  expect((await as('ann').ask('DELETE', `jobs/${job}`)).status).toBe(200);
  expect((await get(`/mesoctl/v1/jobs/${job}`)).status).toBe(404);
});

it('deletes the archived jobs of a deleted team', async () => {
  const { job, machine, world } = await startOnMonday();
  const setTeams = (...names: string[]) => {
    world.post({ kind: 'teams', teams: new Map(names.map((name) => [name, { name, policy: {} }])) });
    world.settle();
    return machine.jobs.findJob(job) !== undefined;
  };
  expect([setTeams(ROLE, 'other'), setTeams(ROLE), setTeams()]).toEqual([true, true, false]);
});

it.each([
  ['still exists', '70001', '70001', true],
  ['was deleted', '70001', undefined, false],
  ['was deleted and created again', '70001', '70002', false],
  ['was created after the job, and still exists', undefined, '70001', true],
  ['was created after the job, and deleted', undefined, undefined, false],
])('keeps or deletes an archived job at a takeover if its team %s', async (_, first, last, isKept) => {
  const { job, machine, world } = await startOnMonday(teamsWith(first));
  world.post(teamsWith('70001'));
  world.settle();
  world.restart();
  world.post(teamsWith(last));
  world.settle();
  const isStored = [...world.stored.values()].some(({ kind }) => kind === 'archived-job');
  expect([machine.jobs.findJob(job) !== undefined, isStored]).toEqual([isKept, isKept]);
});

it.each([
  ['70001', 1],
  ['70002', 0],
])('checks the team of an entry that is loaded after the teams (user %s)', async (user, count) => {
  const { machine, world } = await startOnMonday(teamsWith('70001'));
  const entries = [...machine.jobs.archive.entries.values()];
  const archive = new JobArchive();
  const host = { teams: teamsWith(user).teams, remove: () => {} } as unknown as JobSchedulerContext;
  archive.teamsChanged(new Map(), host);
  archive.load(entries, world.core.jobs.jobs, host);
  expect(archive.entries.size).toBe(count);
});
