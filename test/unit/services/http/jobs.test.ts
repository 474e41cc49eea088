import { expect, it } from 'vitest';
import { startPort } from './fixture.js';

const REPORT = {
  id: 'team.report',
  labels: { a: 'b' },
  run: { cmd: './report', cpus: 1, mem: 64, disk: 0, restart: { policy: 'ON_FAILURE', activeDeadlineSeconds: 60 } },
};
const NIGHTLY = { id: 'nightly', cron: '0 2 * * *', timezone: 'Europe/Berlin', concurrencyPolicy: 'FORBID' };
const DUE = '2026-01-02T10:00:00.000+0000';

it("manages a job and its schedules through Metronome's separate routes", async () => {
  const port = await startPort();
  const created = await port.ask('POST', '/v1/jobs', REPORT);
  expect(created.status).toBe(201);
  expect(created.json).toMatchObject({ ...REPORT, schedules: [] });
  expect((await port.ask('POST', '/v1/jobs', REPORT)).status).toBe(409);

  const added = await port.ask('POST', '/v1/jobs/team.report/schedules', NIGHTLY);
  expect([added.status, added.json]).toEqual([
    201,
    { ...NIGHTLY, enabled: true, startingDeadlineSeconds: 900, nextRunAt: DUE },
  ]);
  const changed = await port.ask('PUT', '/v1/jobs/team.report/schedules/nightly', { ...NIGHTLY, cron: '0 3 * * *' });
  expect(changed.json.cron).toBe('0 3 * * *');

  const updated = await port.ask('PUT', '/v1/jobs/team.report', { ...REPORT, run: { ...REPORT.run, cmd: './new' } });
  expect([updated.json.run.cmd, updated.json.schedules.length]).toEqual(['./new', 1]);
  const listed = await port.ask(
    'GET',
    '/service/metronome/v1/jobs?embed=schedules&embed=activeRuns&embed=historySummary',
  );
  expect(listed.json[0]).toMatchObject({ id: 'team.report', historySummary: { successCount: 0, lastSuccessAt: null } });
  expect(listed.json[0]).not.toHaveProperty('activeRuns');

  expect((await port.ask('DELETE', '/v1/jobs/team.report/schedules/nightly')).status).toBe(200);
  expect((await port.ask('GET', '/v1/jobs/team.report/schedules')).json).toEqual([]);
  expect((await port.ask('DELETE', '/v1/jobs/team.report?stopCurrentJobRuns=true')).json.id).toBe('team.report');
  const gone = await port.ask('GET', '/v1/jobs/team.report');
  expect([gone.status, gone.json]).toEqual([404, { message: 'Job not found', id: 'team.report' }]);
});

it("keeps mesoctl-only job fields across a GET and PUT on Metronome's route", async () => {
  const port = await startPort();
  const run = { ...REPORT.run, retries: 3, role: 'team' };
  await port.ask('PUT', '/mesoctl/v1/jobs/team.report', { ...REPORT, run, schedules: [NIGHTLY] });
  const read = (await port.ask('GET', '/v1/jobs/team.report')).json;
  await port.ask('PUT', '/v1/jobs/team.report', read);
  expect(port.services.jobs.jobs.get('team.report')?.spec).toMatchObject({
    run: { retries: 3, role: 'team' },
    schedules: [NIGHTLY],
  });
  await port.ask('PUT', '/v1/jobs/team.report', { ...read, run: { ...read.run, restart: { policy: 'NEVER' } } });
  expect(port.services.jobs.jobs.get('team.report')?.spec.run.retries).toBe(0);
});

it('starts, shows and stops runs', async () => {
  const port = await startPort();
  await port.ask('POST', '/v0/scheduled-jobs', { ...REPORT, schedules: [NIGHTLY] });
  const started = await port.ask('POST', '/v1/jobs/team.report/runs', {});
  expect([started.status, started.json]).toEqual([
    201,
    { id: 'team.report.run0', jobId: 'team.report', status: 'STARTING', createdAt: DUE, completedAt: null, tasks: [] },
  ]);
  expect((await port.ask('GET', '/v1/queue')).json).toEqual([
    { jobId: 'team.report', runs: [{ runId: 'team.report.run0' }] },
  ]);
  expect((await port.ask('GET', '/v1/jobs/team.report/runs')).json.length).toBe(1);
  expect((await port.ask('GET', '/v1/jobs/team.report/runs/team.report.run0')).json.status).toBe('STARTING');
  expect((await port.ask('POST', '/v1/jobs/team.report/runs/team.report.run0/actions/stop')).status).toBe(200);
  expect(port.services.jobsAsked.at(-1)).toEqual({ type: 'stop-run', jobId: 'team.report', runId: 'team.report.run0' });
  const ended = [await port.ask('POST', '/mesoctl/v1/jobs/team.report/runs', { env: { A: '1' }, args: ['x'] })];
  expect([ended[0]?.status, port.services.jobsAsked.at(-1)]).toMatchObject([201, { env: { A: '1' }, args: ['x'] }]);
  expect((await port.ask('POST', '/mesoctl/v1/jobs/team.report/runs', { env: ['A'] })).status).toBe(422);
});

it('reports the outcomes of runs in the job history', async () => {
  const port = await startPort();
  await port.ask('POST', '/v1/jobs', REPORT);
  const job = port.services.jobs.jobs.get('team.report');
  if (job === undefined) throw new Error('no job');
  const endedAt = Date.parse('2026-01-02T10:00:05.000Z');
  for (const state of ['succeeded', 'failed', 'missed'] as const) port.services.startRun(job, { state, endedAt });
  const { history } = (await port.ask('GET', '/v1/jobs/team.report?embed=history')).json;
  expect(history).toMatchObject({ successCount: 1, failureCount: 2, lastSuccessAt: '2026-01-02T10:00:05.000+0000' });
  expect(history.successfulFinishedRuns[0]).toMatchObject({
    id: 'team.report.run0',
    finishedAt: history.lastSuccessAt,
  });
  expect((await port.ask('GET', '/mesoctl/v1/jobs/team.report')).json.runs.length).toBe(3);
});

it('returns 422 with details for an invalid job or schedule', async () => {
  const port = await startPort();
  const wrong = await port.ask('POST', '/v1/jobs', { ...REPORT, id: 'No Spaces' });
  expect([wrong.status, wrong.json.details[0].path]).toEqual([422, '/id']);
  await port.ask('POST', '/v1/jobs', REPORT);
  const schedule = await port.ask('POST', '/v1/jobs/team.report/schedules', { id: 'x' });
  expect([schedule.status, schedule.json.details.length]).toEqual([422, 1]);
});
