/** The pages of apps and jobs, from a cluster without services to changes that the services API rejects. */

import { strict as assert } from 'node:assert';
import type { Page } from 'playwright-core';
import { onTestFinished } from 'vitest';
import { actionRequestSchema, runRequestSchema } from '../../src/services/api/changes.js';
import { ARRAY_MEMBERS, makeReportAnArray, QUEUED_GANG } from '../harness/batch-reports.js';
import { FakeServices, fillServices, instanceOf, LOCKED, membersReport } from '../harness/fake-services.js';
import { startWebCluster } from '../harness/web-cluster.js';
import { until, visit } from './browser.js';
import { checkAppearance, createWebTest, urlOf } from './fixture.js';

const test = createWebTest();

test('apps and jobs are listed, filtered and changed', async ({ web }) => {
  const cluster = await startWebCluster({ agents: 5, tasks: 20, clusterName: 'dev' });
  const services = await FakeServices.start();
  fillServices(services);
  const { page, errors, close } = await visit(web.browser, `http://127.0.0.1:${cluster.port}/ui/apps`);
  try {
    await page.getByText('mesoctl master start --services').waitFor();
    cluster.master.servicesAt = services.address;
    await page.getByRole('heading', { level: 1, name: /^mail is failing/ }).waitFor();
    await page.getByLabel('Filter', { exact: true }).fill('shop waiting');
    await until(
      'one app fits',
      async () => (await page.getByRole('table', { name: 'Apps' }).getByRole('link').count()) === 1,
    );
    await page.getByText('9 of 9 offers had too little memory').waitFor();
    await page.getByLabel('Filter', { exact: true }).fill('');
    await page.getByRole('link', { name: 'shop/web' }).click();
    await changeApp(page, services);
    await page.getByRole('link', { name: 'Jobs', exact: true }).click();
    await page.getByRole('link', { name: 'report' }).click();
    await changeJob(page, services);
    await viewBatchJobs(page, services);
    assert.deepEqual(errors, []);
  } finally {
    await close();
    await cluster.close();
    await services.close();
  }
});

test('the overview of thousands of apps and the page of an app with 800 instances stay short', async ({ web }) => {
  const cluster = await web.startStatic({ agents: 1_000 });
  const services = await FakeServices.start();
  onTestFinished(() => services.close());
  fillServices(services);
  const apps = [...services.apps.values()].reverse();
  const none = { total: 0, rows: [] };
  const jobs = { total: 300, rows: [...services.jobs.values()] };
  services.problems = {
    total: 0,
    problems: [],
    overview: { apps: { total: 5_000, complete: 4_997, rows: apps }, jobs, deployments: none, routes: none },
  };
  const login = services.apps.get('/auth/login');
  assert.ok(login !== undefined);
  services.apps.set(login.id, {
    ...login,
    ready: 800,
    wanted: 800,
    instances: Array.from({ length: 800 }, (_, index) => instanceOf(login.id, index)),
  });
  cluster.master.servicesAt = services.address;
  const { page } = await visit(web.browser, urlOf(cluster));
  await page.getByRole('link', { name: 'all 5,000' }).waitFor();
  await checkAppearance(page, 'large-overview');
  await page.getByRole('link', { name: 'auth/login' }).click();
  await page.getByText('The first 12 are shown').waitFor();
  await page.getByRole('button', { name: 'Show more' }).click();
  await page.getByText('The first 500 are shown').waitFor();
});

test('the page of an app with members names them, and marks the leader', async ({ web }) => {
  const cluster = await web.startStatic({ agents: 5 });
  const services = await FakeServices.start();
  onTestFinished(() => services.close());
  services.apps.set('/shop/db', membersReport());
  cluster.master.servicesAt = services.address;
  const { page } = await visit(web.browser, `http://127.0.0.1:${cluster.port}/ui/apps`);
  await page.getByRole('link', { name: 'shop/db' }).first().click();
  const table = page.getByRole('table', { name: 'Members' });
  await table.waitFor();
  assert.deepEqual((await table.textContent())?.match(/db-\d( \(leader\))?/g), ['db-2', 'db-0', 'db-1 (leader)']);
  await checkAppearance(page, 'app-members');
});

/** Pauses, scales and rolls back `/shop/web`. It has a deployment in progress, so scaling is rejected unless forced. */
async function changeApp(page: Page, services: FakeServices): Promise<void> {
  await answer(page, 'Pause…', 'Pause');
  await page.getByRole('status').getByText('is paused').waitFor();
  services.refusal = LOCKED;
  await page.getByRole('button', { name: 'Scale…' }).click();
  const dialog = page.getByRole('dialog');
  await dialog.getByLabel('Instances').fill('15');
  await dialog.getByRole('button', { name: 'Scale the app' }).click();
  await dialog.getByText('A deployment of shop/web is in progress, so nothing was changed. Wait until').waitFor();
  assert.equal(await dialog.getByText('d-1').count(), 0);
  await dialog.getByLabel('Replace the deployment that is in progress').check();
  await dialog.getByRole('button', { name: 'Scale the app' }).click();
  await page.getByRole('status').getByText('scaling shop/web to 15').waitFor();
  await page.getByRole('button', { name: 'Versions' }).click();
  await answer(page, 'Roll back to v1…', 'Roll back the app');
  await page.getByRole('status').getByText('rolling back shop/web').waitFor();
  const [current, older] = services.apps.get('/shop/web')?.versions ?? [];
  const app = { kind: 'app', name: 'shop/web' };
  assert.deepEqual(requestsOf(services), [
    { ...app, action: 'pause' },
    { ...app, action: 'scale', instances: 15, force: false },
    { ...app, action: 'scale', instances: 15, force: true },
    { ...app, action: 'rollback', version: older?.version, force: false, if_version: current?.version },
  ]);
}

/** Returns the bodies of the requests since the last call, after validating them with the schemas of their routes. */
function requestsOf({ changes }: FakeServices): readonly unknown[] {
  return changes.splice(0).map((line) => {
    const [, route, body = ''] = /^POST \/mesoctl\/v2\/(actions|runs) (.*)$/.exec(line) ?? assert.fail(line);
    return (route === 'runs' ? runRequestSchema : actionRequestSchema).parse(JSON.parse(body));
  });
}

/** Uses each action of the job `report`, whose only run has failed. The available actions follow the API's state. */
async function changeJob(page: Page, services: FakeServices): Promise<void> {
  const done = (text: string) => page.getByRole('status').getByText(text).waitFor();
  await answer(page, 'Run now…', 'Run the job');
  await done('started a run of report');
  await answer(page, 'Retry…', 'Retry the run');
  await done('retrying a run of report');
  await answer(page, 'Suspend…', 'Suspend the job');
  await done('suspended report');
  const report = services.jobs.get('report');
  assert.ok(report !== undefined);
  services.jobs.set('report', {
    ...report,
    nextDueAt: undefined,
    spec: { ...report.spec, schedules: report.spec.schedules.map((schedule) => ({ ...schedule, enabled: false })) },
    runs: report.runs.map((run) => ({ ...run, state: 'running', endedAt: undefined, exitStatus: undefined })),
  });
  await page.getByText('The job is suspended and').waitFor();
  await answer(page, 'Stop…', 'Stop the run');
  await done('stopping a run of report');
  await answer(page, 'Resume…', 'Resume the job');
  await done('resumed report');
  const run = { kind: 'run', name: 'report.20260102T030000Z' };
  assert.deepEqual(requestsOf(services), [
    { job: 'report' },
    { ...run, action: 'retry' },
    { kind: 'job', name: 'report', action: 'pause' },
    { ...run, action: 'stop' },
    { kind: 'job', name: 'report', action: 'resume' },
  ]);
}

async function viewBatchJobs(page: Page, { jobs, responses }: FakeServices): Promise<void> {
  responses.set('state=failed', { members: ARRAY_MEMBERS.slice(0, 1) });
  responses.set('state=active', { members: ARRAY_MEMBERS.slice(1) });
  responses.set('queue?first=100', { total: 1, rows: [QUEUED_GANG] });
  makeReportAnArray(jobs);
  const log = page.getByRole('row', { name: /index 17/ }).getByRole('link', { name: 'Log' });
  assert.match((await log.getAttribute('href')) ?? '', /Z_17\.1$/);
  await page.getByRole('link', { name: 'clean' }).waitFor();
  await page.goBack();
  await page.getByRole('table', { name: 'Queue' }).getByText('3 are held, node-7').waitFor();
}

async function answer(page: Page, button: string, yes: string): Promise<void> {
  await page.getByRole('button', { name: button }).click();
  await page.getByRole('dialog').getByRole('button', { name: yes }).click();
}
