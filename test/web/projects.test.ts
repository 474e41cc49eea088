/**
 * The project page against a real scheduler.
 */
import type { Locator, Page } from 'playwright-core';
import { afterAll, beforeAll, expect } from 'vitest';
import { type Cluster, startCluster } from '../harness/cluster.mjs';
import { connectToProjects, MIGRATED, serve } from '../harness/project-cluster.js';
import { CASE_MS, visit } from './browser.js';
import { checkAppearance, createWebTest, PHONE, saveScreenshot } from './fixture.js';

const test = createWebTest();
let cluster: Cluster;
let projects: Awaited<ReturnType<typeof connectToProjects>>;

beforeAll(async () => {
  cluster = await startCluster({
    master: { args: ['--services', '--cluster', 'prod'] },
    agent: { args: ['--hostname', 'localhost'] },
  });
  projects = await connectToProjects(cluster);
}, CASE_MS);

afterAll(() => cluster?.stop());

const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });
const region = (page: Page, name: string) => page.getByRole('region', { name, exact: true });

async function confirm(page: Page, name: string): Promise<void> {
  await button(page, `${name}…`).click();
  await button(page, name).click();
}

/** Whether the element is inside the unscrolled viewport, and no fixed bar covers it. */
function isOnFirstScreen(locator: Locator): Promise<boolean> {
  return locator.evaluate((element) => {
    const { bottom, left, right, top } = element.getBoundingClientRect();
    const corners = [document.elementFromPoint(left + 3, top + 3), document.elementFromPoint(right - 3, bottom - 3)];
    return scrollY === 0 && corners.every((corner) => element.contains(corner));
  });
}

async function checkFirstScreen(page: Page, cause: RegExp): Promise<void> {
  for (const viewport of [PHONE.viewport, { width: 1440, height: 900 }]) {
    await page.setViewportSize(viewport);
    for (const element of [region(page, 'Cause and remedy').getByText(cause), button(page, 'Roll back…')])
      expect(await isOnFirstScreen(element), `${String(element)} at ${viewport.width} px`).toBe(true);
  }
}

test('a failing release shows its cause and the rollback button without scrolling, and is rolled back', async ({
  web,
}) => {
  const shop = (version: number, worker: object) => ({
    volumes: { data: '64M' },
    services: {
      db: serve('db', { volumes: { data: 'data' } }),
      web: serve(`web-${version}`, { instances: 3, ports: { http: 0 }, routes: ['https://shop.example.com'] }),
      worker,
    },
  });
  await projects.deploy('shop', shop(1, serve('worker')), '1 succeeded');
  const { errors, page } = await visit(web.browser, `${cluster.master.url}/ui/`);
  // Unlike crashes, a check that never passes leaves ten minutes before the scheduler rolls back automatically.
  const broken = serve('QUEUE_URL is not set', { health: { cmd: 'exit 3', interval: '2s', grace: 'unlimited' } });
  await projects.deploy('shop', shop(2, broken), '2 applying');
  await region(page, 'Projects')
    .getByText(/status 3/)
    .waitFor();
  expect(await page.locator('main h2').first().textContent()).toBe('Projects');
  await saveScreenshot(page, 'project-overview');
  await page.getByRole('link', { name: 'shop', exact: true }).click();

  await checkFirstScreen(page, /worker.*status 3/);
  await region(page, 'Volumes').getByText('shop:data').waitFor();
  const url = region(page, 'URLs').getByRole('link');
  expect([await url.getAttribute('href'), await isOnFirstScreen(url)]).toEqual(['https://shop.example.com', true]);
  expect(await page.locator('main').textContent()).not.toContain('marathon');
  await checkAppearance(page, 'project-failing');
  await button(page, 'Logs').click();
  await page
    .getByRole('log')
    .getByText(/worker .*QUEUE_URL is not set/)
    .first()
    .waitFor();
  await saveScreenshot(page, 'project-logs');

  expect(await projects.commandOf('/shop/web')).toContain('web-2');
  await confirm(page, 'Roll back');
  await projects.untilRelease('shop', '3 succeeded');
  expect(await projects.commandOf('/shop/web')).toContain('web-1');
  await page.getByText('Release 3 succeeded. 5 of 5 instances ready.').waitFor();
  await button(page, 'History').click();
  await page.getByText('3: rollback to 1').waitFor();
  await saveScreenshot(page, 'project-history');
  expect(errors).toEqual([]);
});

test('a rollback that risks data is a problem, and is refused until the user accepts the risk', async ({ web }) => {
  await projects.deploy('wiki', { services: { web: serve('web-1') } }, '1 succeeded');
  await projects.deploy('wiki', { services: MIGRATED, release: { stable_for: '5m' } }, '2 stabilizing');
  const { errors, page } = await visit(web.browser, `${cluster.master.url}/ui/jobs/wiki.migrate`);
  await page.getByRole('link', { name: 'wiki', exact: true }).click();
  await confirm(page, 'Abort');
  await projects.untilRelease('wiki', '2 failed');
  await page.getByRole('link', { name: 'Overview' }).first().click();
  await page
    .getByRole('list', { name: 'Problems' })
    .getByRole('link', { name: /project wiki/ })
    .click();
  await checkFirstScreen(page, /web was not rolled back/);

  await confirm(page, 'Roll back');
  await page
    .getByRole('alert')
    .getByText(/cannot roll back web: it needs the irreversible job migrate/)
    .waitFor();
  await saveScreenshot(page, 'project-data-risk');
  await page.getByLabel('Accept the data risk').check();
  expect(await button(page, 'Roll back').isDisabled()).toBe(true);
  await page.getByLabel('Type wiki to confirm').fill('wiki');
  await button(page, 'Roll back').click();
  await projects.untilRelease('wiki', '3 succeeded');
  expect(await projects.commandOf('/wiki/web')).toContain('web-1');
  expect(errors).toEqual([]);
});

test('the page promotes, stops and starts a project, but never acts on a release that the user has not seen', async ({
  web,
}) => {
  await projects.deploy('blog', { services: { web: serve('web-1') } }, '1 succeeded');
  const { page } = await visit(web.browser, `${cluster.master.url}/ui/apps/blog%2Fweb`);
  await page.getByRole('link', { name: 'blog', exact: true }).click();
  await button(page, 'Stop…').click();
  await projects.deploy('blog', { services: { web: serve('web-2', { rollout: { canary: 1 } }) } }, '2 applying');
  await page.getByText('Release 2 applying.').waitFor();
  await button(page, 'Stop').click();
  await page.getByRole('alert').getByText('review the latest release').waitFor();
  await button(page, 'Cancel').click();
  for (const [action, result] of [
    ['Promote', '2 succeeded. 1 of 1'],
    ['Stop', '3 succeeded. 0 of 0'],
    ['Start', '4 succeeded. 1 of 1'],
  ] as const) {
    await confirm(page, action);
    await page.getByText(`Release ${result}`).waitFor();
  }
});

test('after an automatic rollback, the page shows the running release, the failed log and what Roll back replaces', async ({
  web,
}) => {
  const news = (web: object) => ({ services: { db: serve('db'), web } });
  await projects.deploy('news', news(serve('web-1')), '1 succeeded');
  await projects.deploy('news', news(serve('web-2')), '2 succeeded');
  const crashing = serve('', { cmd: 'echo "<b>unknown option</b> $((6 * 7))" >&2; exit 2' });
  await projects.deploy('news', news(crashing), '3 rolled-back');
  const { errors, page } = await visit(web.browser, `${cluster.master.url}/ui/projects/news`);
  await page.getByText('Release 3 rolled back. Release 2 is running again.').waitFor();
  expect(await page.locator('main').textContent()).not.toContain('Rollback to');

  const banner = region(page, 'Cause and remedy');
  await banner.getByText('<b>unknown option</b> 42').waitFor();
  await checkAppearance(page, 'project-rolled-back');
  await banner.getByRole('link', { name: 'Open the logs' }).click();
  await page.getByRole('log').getByText('<b>unknown option</b> 42').first().waitFor();
  expect(new URL(page.url()).searchParams.get('service')).toBe('web');

  await button(page, 'Roll back…').click();
  const dialog = page.getByRole('dialog');
  await dialog.getByText('This would replace release 2 with release 1.').waitFor();
  await dialog.getByText('mesoctl project rollback news 1').waitFor();
  await checkAppearance(page, 'project-rollback-again');
  await dialog.getByLabel('Restore release').selectOption({ label: '2 (running)' });
  await dialog.getByText('mesoctl project rollback news 2').waitFor();
  expect(await dialog.textContent()).not.toContain('This would replace');
  expect(errors).toEqual([]);
});
