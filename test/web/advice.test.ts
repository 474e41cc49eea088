/** What the web UI offers as the next step: the buttons of problems, and the entry points of an empty cluster. */
import type { Page } from 'playwright-core';
import { expect, onTestFinished } from 'vitest';
import { sh } from '../../src/base/text/shell-word.js';
import { toUngroupedProblem } from '../../src/services/api/messages/symptom.js';
import type { ServiceProblem } from '../../src/services/records/problems.js';
import { FakeServices, fillServices } from '../harness/fake-services.js';
import { visit } from './browser.js';
import { checkAppearance, createWebTest, PHONE, urlOf } from './fixture.js';
import { createSecuredWeb } from './secured-web.js';

const test = createWebTest();
const secured = createSecuredWeb({ services: true, agents: 1 });
const TOTAL = { cpus: 4, mem_mb: 4096 };
const HOSTILE = '<img src=x onerror=alert(1)> --force';

async function startServices(): Promise<FakeServices> {
  const services = await FakeServices.start();
  onTestFinished(() => services.close());
  return services;
}

function problemOf(kind: ServiceProblem['kind'], id: string, code: ServiceProblem['code'], ...commands: string[]) {
  const advice = { text: 'Follow the advice.', commands };
  return toUngroupedProblem({ kind, id, code, severity: 'bad', summary: 'has a problem', since: Date.now(), advice });
}

/** The master sends a published event only to those who have subscribed by then. */
const waitUntilLive = (page: Page) => page.getByRole('banner').getByText(/^Live/).waitFor();
const linkOf = (page: Page, name: string | RegExp) => page.getByRole('main').getByRole('link', { name });

test("a problem's button opens the dialog of the object's page, which changes nothing until confirmed", async ({
  web,
}) => {
  const cluster = await web.startStatic({ agents: 0, tasks: 0, frameworks: 0 });
  const services = await startServices();
  fillServices(services);
  const problems = [
    problemOf(
      'app',
      '/mail',
      'failing',
      'mesoctl app rollback mail',
      'mesoctl app promote mail',
      'mesoctl agent reactivate node-a',
      'mesoctl agent drain twin',
      'mesoctl agent drain other',
      'mesoctl volume delete mail',
      sh`mesoctl app restart ${HOSTILE}`,
    ),
    problemOf('job', 'report', 'run-failed', 'mesoctl job retry report'),
  ];
  cluster.master.servicesAt = services.address;
  const { errors, page } = await visit(web.browser, urlOf(cluster));
  await waitUntilLive(page);
  const agents = ['node-a', 'node-ab', 'twin', 'twin', 'other@10.0.0.1'].map((hostname, index) => ({
    agent_id: { value: `a${index}` },
    hostname,
    total: TOTAL,
    state: 'DEACTIVATED' as const,
  }));
  const time = Date.now() / 1000;
  cluster.master.publish({ type: 'AGENTS_UPDATED', time, agents_updated: { reason: 'REGISTERED', agents } });
  cluster.master.publish({ type: 'PROBLEMS', time, problems: { total: problems.length, problems } });

  await linkOf(page, 'Reactivate node-a…').waitFor();
  expect(await page.getByRole('list', { name: 'Problems' }).locator('a.btn').allTextContents()).toEqual([
    'Roll back mail…',
    'Promote mail…',
    'Reactivate node-a…',
    'Edit the definition',
    'Retry report…',
  ]);
  await page.getByText(HOSTILE).waitFor();
  await checkAppearance(page, 'problem-buttons');

  const dialog = page.getByRole('dialog');
  // On a phone, the page's own button is hidden in a sheet.
  await page.setViewportSize(PHONE.viewport);
  await linkOf(page, 'Roll back mail…').click();
  await dialog.getByText('mesoctl app rollback mail 1').waitFor();
  await checkAppearance(page, 'problem-dialog');
  expect(services.changes).toEqual([]);
  await dialog.getByRole('button', { name: 'Roll back the app' }).click();
  await page.getByRole('status').getByText('rolling back mail').waitFor();
  expect(services.changes).toEqual([expect.stringMatching(/"action":"rollback"/)]);
  expect(new URL(page.url()).search).toBe('');

  await page.goBack();
  await linkOf(page, 'Promote mail…').click();
  await page.getByRole('status').getByText('That action is not available').waitFor();
  expect([await dialog.count(), new URL(page.url()).search]).toEqual([0, '']);

  await page.goBack();
  await linkOf(page, 'Retry report…').click();
  await dialog.getByRole('button', { name: 'Retry the run' }).waitFor();

  await page.goBack();
  await linkOf(page, 'Reactivate node-a…').click();
  await dialog.getByRole('heading', { name: /^Reactivate node-a on/ }).waitFor();
  expect(new URL(page.url()).pathname).toBe('/ui/agents/a0');
  expect(services.changes).toHaveLength(1);
  expect(errors).toEqual([]);
});

test("an app's page starts with its URL and instances, and links to its volumes", async ({ web }) => {
  const cluster = await web.startStatic({ agents: 3, tasks: 0, frameworks: 0 });
  const services = await startServices();
  fillServices(services);
  const app = services.apps.get('/auth/login');
  if (app === undefined) throw new Error('the sample app is missing');
  const routes = ['https://login.example.com/', 'https://*.example.com/', 'javascript:alert(1)'].map((url) => ({
    key: url,
    urls: [url],
    ready: 3,
    servedBy: ['edge'],
    problems: [],
  }));
  services.apps.set(app.id, {
    ...app,
    routes,
    spec: { ...app.spec, sharedVolumes: [{ containerPath: '/data', mode: 'RW', volume: 'auth:data' }] },
    instances: app.instances?.map((instance) => ({ ...instance, task: { state: 'TASK_RUNNING', addresses: [] } })),
  });
  cluster.master.servicesAt = services.address;
  const { page } = await visit(web.browser, urlOf(cluster, '/apps/auth%2Flogin'));
  await page.getByRole('heading', { name: 'Usage' }).waitFor();
  const headings = await page.getByRole('heading', { level: 2 }).allTextContents();
  expect([headings[0], headings[1], headings.at(-1)]).toEqual(['Instances', 'Recent output', 'Usage']);
  const urls = await page.locator('.head .lead a').all();
  expect(await Promise.all(urls.map((url) => url.getAttribute('href')))).toEqual(['https://login.example.com/']);
  expect(await urls[0]?.getAttribute('target')).toBe('_blank');
  expect(await linkOf(page, 'auth:data').getAttribute('href')).toBe('/ui/volumes/auth%3Adata');
  await checkAppearance(page, 'app-first');

  await page.getByRole('button', { name: 'Scale…' }).click();
  await page.getByRole('dialog').getByLabel('Instances').fill('5');
  await page.getByRole('dialog').getByText('mesoctl app scale auth/login 5').waitFor();

  await page.setViewportSize(PHONE.viewport);
  await page.goto(urlOf(cluster, '/jobs'));
  const age = page.getByRole('row', { name: /report/ }).locator('.card-left');
  const label = await age.evaluate((cell) => getComputedStyle(cell, '::before').content);
  expect(`${label}${await age.textContent()}`).toMatch(/^"last run "\w+ ago$/);
});

test('an empty cluster shows the next step instead of charts', async ({ web }) => {
  const cluster = await web.startStatic({ agents: 0, tasks: 0, frameworks: 0 });
  cluster.master.servicesAt = (await startServices()).address;
  const { errors, page } = await visit(web.browser, urlOf(cluster));
  await waitUntilLive(page);
  const charts = page.getByRole('region', { name: /^Last \d+ minutes/ });
  await page.getByRole('button', { name: 'Add a machine' }).waitFor();
  await checkAppearance(page, 'no-agents');
  expect(await charts.count()).toBe(0);

  const agents = [{ agent_id: { value: 'a1' }, hostname: 'node-a', total: TOTAL, state: 'ACTIVE' as const }];
  const time = Date.now() / 1000;
  cluster.master.publish({ type: 'AGENTS_UPDATED', time, agents_updated: { reason: 'REGISTERED', agents } });
  const expectEntryPoints = async () => {
    const names = [/^Deploy an image/, /^Deploy a Compose file/, /^Submit a job/];
    expect(await Promise.all(names.map((name) => linkOf(page, name).getAttribute('href')))).toEqual([
      '/ui/new-app',
      '/ui/new-project',
      '/ui/new-job',
    ]);
  };
  await expectEntryPoints();
  await checkAppearance(page, 'no-workloads');
  expect(await charts.count()).toBe(0);
  await page.goto(urlOf(cluster, '/apps'));
  await expectEntryPoints();
  await checkAppearance(page, 'no-apps');
  expect(errors).toEqual([]);
});

test('only an operator is offered the first steps, and the master refuses the changes of others', async ({ web }) => {
  await linkOf((await secured.open(web.browser, 'sam')).page, /^Deploy a Compose file/).waitFor();
  const { page } = await secured.open(web.browser, 'vic');
  await page.getByText('Your account may only view').waitFor();
  expect(await linkOf(page, /^Deploy/).count()).toBe(0);

  const app = { id: '/shop/web', role: 'shop', cmd: 'sleep 1000', instances: 0 };
  expect((await secured.askScheduler('sam', '/v2/apps', app)).status).toBe(201);
  const restart = { ask: 'changeApp', app: app.id, change: { action: 'restart', force: true } } as const;
  expect((await secured.request('vic', restart)).error?.code).toBe('NOT_ALLOWED');
  expect((await secured.request('bob', restart)).error?.code).toMatch(/^NOT_(ALLOWED|FOUND)$/);
  expect((await secured.request('sam', restart)).error).toBeUndefined();
});
