/**
 * The overview and the pages of apps and jobs on one real cluster, first healthy and then with ten incidents. The tests
 * build on each other.
 */
import { afterAll, beforeAll, expect, onTestFinished } from 'vitest';
import { mesoctlPath } from '../harness/process.mjs';
import { endAllPrograms, PtyProgram } from '../harness/pty.js';
import { type Browser, CASE_MS, visit } from './browser.js';
import { checkAppearance, createWebTest } from './fixture.js';
import { INCIDENTS, IncidentCluster, SECRET_VALUE, SHOP } from './incident-cluster.js';
import { EXPECTED, signIn } from './real-apps.js';

const POLL = { timeout: 90_000, interval: 500 };
const test = createWebTest();
let cluster: IncidentCluster;

beforeAll(async () => {
  cluster = await IncidentCluster.start();
  await cluster.populate();
}, CASE_MS);
afterAll(() => cluster?.stop());

async function openOverview(browser: Browser, user: string) {
  const opened = await visit(browser, `https://127.0.0.1:${cluster.secured.master.port}/ui/`, {
    ignoreHTTPSErrors: true,
  });
  const { page } = opened;
  await signIn(page, user);
  const region = (name: string) => page.getByRole('region', { name, exact: true });
  const textOf = async (name: string) => (await region(name).allInnerTexts()).join().replaceAll(/\s+/g, ' ');
  return {
    ...opened,
    region,
    textOf,
    expectText: (name: string, pattern: RegExp) => expect.poll(() => textOf(name), POLL).toMatch(pattern),
    open: (id: string) =>
      region(id.startsWith('/') ? 'Apps' : 'Jobs')
        .getByRole('link', { name: id.replace(/^\//, ''), exact: true })
        .click(),
    press: (name: string) => page.getByRole('button', { name, exact: true }).first().click(),
  };
}

test("an app's page has its usage, logs, configuration and versions, and previews a rollback", async ({ web }) => {
  const { errors, expectText, messages, open, page, press } = await openOverview(web.browser, 'ann');
  await open('/shop/web');
  await expectText('Usage', /highest of 3 tasks.*CPU peak.*allocated 0.5 cores/);
  await expectText('Routes', /https:\/\/shop.example.com 3 none .*mesoctl ingress start/);
  await expectText('Events', /created/);
  await checkAppearance(page, 'app-status');

  await press('Configuration');
  await expectText('Environment', /DB_PASSWORD secret db-password/);
  await expectText('Checks', /COMMAND true every 5s/);
  await expectText('Definition', /kind: app name: shop\/web .*MODE: blue/);
  await checkAppearance(page, 'app-configuration');

  await press('Logs');
  const countLines = async (text: string) =>
    (await page.getByRole('log').allInnerTexts()).join().split(text).length - 1;
  await expect.poll(() => countLines('stdout | listening in blue'), POLL).toBe(3);
  await cluster.deploy([{ ...SHOP, instances: 2, mem: 512, env: { ...SHOP.env, MODE: 'green' } }]);
  await expect.poll(() => countLines('stdout | listening in green'), POLL).toBe(2);
  await checkAppearance(page, 'app-logs');
  expect(await countLines('stdout | listening in blue')).toBe(3);
  await press('stderr');
  const countStreams = async () => {
    // The page may have opened the log before it learned that the last old task had ended.
    if ((await countLines('cache is cold')) > 2) for (const stream of ['stdout', 'stderr']) await press(stream);
    return [await countLines('stdout'), await countLines('cache is cold')];
  };
  await expect.poll(countStreams, POLL).toEqual([0, 2]);

  await press('Versions');
  await expectText('Changes in v2', /-mem: 256M \+mem: 512M/);
  await checkAppearance(page, 'app-versions');
  await press('Roll back to v1…');
  expect(await page.getByRole('dialog').locator('ins').allTextContents()).toEqual(['+mem: 256M', '+  MODE: blue']);
  await checkAppearance(page, 'app-rollback');
  await press('Roll back the app');
  await expectText('Changes in v3', /-mem: 512M \+mem: 256M/);
  await cluster.run('app', 'rollback', 'shop/web', '2', '--force');
  expect(await cluster.run('app', 'history', 'shop/web')).toMatch(/ v4 .*mem 256 -> 512/);
  expect(messages.join()).toContain('db-password');
  expect(messages.join()).not.toContain(SECRET_VALUE);
  expect(errors.filter((error) => !EXPECTED.test(error))).toEqual([]);
});

test('the overview starts with apps, deployments, jobs and routes, and names the app that crashes', async ({ web }) => {
  const { expectText, open, page } = await openOverview(web.browser, 'ann');
  await cluster.startChanges();
  await expectText('Apps', /mailer .*status 3.* auth Running/);
  await expectText('Deployments', /\bshop\/api .*awaiting promotion/);
  await expectText('Jobs', /backup Succeeded/);
  await expectText('Routes', /login.example.com auth 1/);
  await page.getByRole('list', { name: 'Problems' }).getByRole('link', { name: 'app mailer' }).waitFor();
  await page.getByRole('list', { name: 'Problems' }).getByText('no SMTP host').waitFor();
  await checkAppearance(page, 'services-overview');
  expect((await page.getByRole('main').allInnerTexts()).join()).not.toContain('marathon');
  expect(await cluster.run('top', '--once')).toMatch(
    /! app \/mailer .*^apps: 6.*^deployments:.*next run in.*^routes: 3.*^OFFERS/ms,
  );
  await open('/mailer');
  await page.getByRole('link', { name: 'Open the logs' }).click();
  await page.getByRole('log').getByText('stderr (failed) | no SMTP host').waitFor();
});

test('the cause and the remedy of ten incidents are one click from the overview, as `why` gives them', async ({
  web,
}) => {
  await cluster.plantIncidents();
  const { expectText, open, page, textOf } = await openOverview(web.browser, 'ann');
  await expectText('Apps', /\bdb .*volumes/);
  for (const { cause, id, remedy } of INCIDENTS) {
    await open(id);
    await expectText('Cause and remedy', cause);
    const text = await textOf('Cause and remedy');
    const why = JSON.parse(await cluster.run('why', id.startsWith('/') ? 'app' : 'job', id, '--json'));
    expect
      .soft(await page.locator('.sidebar [aria-current]').textContent())
      .toContain(id.startsWith('/') ? 'Apps' : 'Jobs');
    expect.soft(text).toMatch(remedy);
    expect.soft(text).toContain(why.first_step);
    if (id === '/db' || id === 'export') await checkAppearance(page, `incident-${id.replace('/', '')}`);
    await page.goBack();
  }
  // A first deployment has a grace period before its failing check is listed as a problem.
  await expectText('Apps', /\bsearch ! Down/);
  await checkAppearance(page, 'incidents');
  await page.goto(new URL('/ui/apps?filter=mailer+down', page.url()).href);
  await page.getByRole('heading', { name: 'mailer is down' }).waitFor();
  await page.getByRole('row', { name: /mailer.*Down/ }).waitFor();
  await checkAppearance(page, 'incident-apps');
});

test('top shows the cause and the remedy of each incident two keys from the overview', async () => {
  onTestFinished(endAllPrograms);
  const top = new PtyProgram({
    command: process.execPath,
    args: [mesoctlPath, 'top'],
    env: cluster.env,
    columns: 80,
    rows: 30,
  });
  await top.waitForText('APPS');
  for (const { cause, id, remedy } of INCIDENTS) {
    top.type('\r');
    const row = new RegExp(`^.. +([A-Z]) +\\S+ +(?:app|job) ${id.replace(/^\//, '')} `, 'm');
    const list = await top.waitFor(`the problem of ${id}`, (screen) => row.test(screen));
    top.type(row.exec(list)?.[1] ?? '');
    await top.waitFor(`the cause and the remedy for ${id}`, (screen) =>
      [cause, remedy].every((pattern) => pattern.test(screen.replaceAll(/\s+/g, ' '))),
    );
    top.type('1');
    await top.waitForText('DEPLOYMENTS');
  }
});

test('an account that may only view one role receives nothing about other apps, reads no logs and cannot roll back', async ({
  web,
}) => {
  const { expectText, messages, open, page, press } = await openOverview(web.browser, 'vic');
  await expectText('Apps', /of 3 apps/);
  expect(await page.getByRole('link', { name: /Edit the definition|…$/ }).count()).toBe(0);
  await open('/shop/index');
  await expectText('Cause and remedy', /mem 64G.*too small/);
  await page.goBack();
  await open('/shop/web');
  await press('Logs');
  await page.getByRole('log').getByText('stdout is unavailable: permission denied').waitFor();
  await press('Versions');
  expect(
    await page
      .getByRole('button', { name: /^Roll back to/ })
      .first()
      .isDisabled(),
  ).toBe(true);
  expect(messages.join()).not.toMatch(/mailer|backup|listening in green|login\.example/);
  await page.goto(new URL('/ui/apps/shop%2Fweb?dialog=restart', page.url()).href);
  expect(await page.getByRole('dialog').getByRole('button', { name: 'Restart the app' }).isDisabled()).toBe(true);
  await page.goto(new URL('/ui/apps/mailer?dialog=restart', page.url()).href);
  await page.getByRole('heading', { name: 'App not found' }).waitFor();
  expect(await page.getByRole('dialog').count()).toBe(0);
});
