/**
 * Every page of the web UI is checked for accessibility, console errors and horizontal overflow in four display modes.
 * `MESOCTL_SCREENSHOTS=DIR npm run test:system -- web` also saves a screenshot of each.
 */
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import { ROUTES } from '../../src/views/web/routes.js';
import { FakeServices, fillServices } from '../harness/fake-services.js';
import { isLong } from '../harness/long.js';
import type { WebCluster } from '../harness/web-cluster.js';
import {
  type Browser,
  CASE_MS,
  findAxeViolations,
  findHorizontalOverflow,
  until,
  type Visit,
  visit,
} from './browser.js';
import { createWebTest, HISTORY_MS, saveScreenshot, urlOf } from './fixture.js';
import { createSampleObjects } from './sample-objects.js';
import { createSecuredWeb } from './secured-web.js';

const test = createWebTest();

const SCREEN = { width: 1440, height: 900 };
/** The modes are applied sequentially to one loaded page. `rules` limits the axe scan to what the mode can change. */
const MODES = [
  { mode: 'light', colorScheme: 'light', size: SCREEN, rules: undefined },
  { mode: 'dark', colorScheme: 'dark', size: SCREEN, rules: ['color-contrast'] },
  { mode: 'phone', colorScheme: 'light', size: { width: 360, height: 780 }, rules: undefined },
  // This is the viewport of a 1280 x 1024 window at 400% zoom.
  { mode: 'enlarged', colorScheme: 'light', size: { width: 320, height: 256 }, rules: ['scrollable-region-focusable'] },
] as const;

/** The highlight animation of a row that is removed may never report that it has finished. */
const MAX_HIGHLIGHT_MS = 3_000;

/** A page of a live cluster redraws during the whole scan. The short form scans only these pages that way, and the long form all. */
const LIVE_PATHS: readonly string[] = ['/tasks', '/events?view=live'];

let services: FakeServices;

beforeAll(async () => {
  services = await FakeServices.start();
  fillServices(services);
});

afterAll(() => services?.close());

/** The address of a detail page is taken from a link in the corresponding list. */
async function open(browser: Browser, cluster: WebCluster, path: string): Promise<Visit> {
  if (!path.includes(':')) return visit(browser, urlOf(cluster, path));
  const visited = await visit(browser, urlOf(cluster, path.slice(0, path.indexOf('/:'))));
  const { page } = visited;
  const pattern = new RegExp(`^/ui${path.replaceAll(/:\w+/g, '[^/]+')}$`);
  const links = page.locator('main a').filter({ visible: true });
  // The rows arrive later than the content above them, which can have links too.
  const href = await until(`a link to ${path}`, async () => {
    const hrefs = await links.evaluateAll((all) => all.map((each) => each.getAttribute('href') ?? ''));
    return hrefs.find((each) => pattern.test(each));
  });
  await page.goto(new URL(href, page.url()).href);
  await page.waitForSelector('h1');
  return visited;
}

/** A row that is highlighted when the mode changes keeps the highlight color of the previous mode until it fades. */
async function waitUntilRendered(page: Page): Promise<void> {
  await until('nothing is loading', async () => (await page.locator('main .skeleton').count()) === 0);
  await page.evaluate(async (maxMs) => {
    const animations = Promise.allSettled(document.getAnimations().map(({ finished }) => finished));
    await Promise.race([animations, new Promise((resolve) => setTimeout(resolve, maxMs))]);
  }, MAX_HIGHLIGHT_MS);
}

async function checkInEveryMode({ errors, page }: Visit, path: string): Promise<void> {
  const name = path.replaceAll(/\W+/g, '-').slice(1) || 'overview';
  for (const { mode, colorScheme, size, rules } of MODES) {
    await page.emulateMedia({ colorScheme });
    await page.setViewportSize(size);
    await waitUntilRendered(page);
    const problems = [...(await findAxeViolations(page, rules)), ...(await findHorizontalOverflow(page))];
    errors.push(...problems.map((problem) => `${mode}: ${problem}`));
    await saveScreenshot(page, `${name}-${mode}`);
  }
  expect([...new Set(errors)]).toEqual([]);
  expect(await page.getByRole('main').textContent()).not.toMatch(/Cannot (display this page|load this part)/);
  const guide = await page.locator('header.top a', { hasText: 'Guide' }).getAttribute('href');
  expect(guide).toBe(`/ui/manual/${ROUTES.find((route) => route.path === path.split('?')[0])?.guide}.html`);
}

/** These pages need a real cluster. */
const REAL_CLUSTER_PATHS =
  /^\/(projects|new-project|secrets|volumes|routes|accounts|teams|tokens|notifications)|\/edit$/;

/** The objects of `createSampleObjects` that the real cluster's detail pages show, by path parameter. */
const SAMPLES: Readonly<Record<string, string>> = {
  project: 'shop',
  app: 'shop/solo',
  job: 'shop.report',
  secret: 'shop/password',
  volume: 'shop:data',
};

const PATHS = ROUTES.map(({ path }) => (path === '/events' ? '/events?view=live' : path));
const titleOf = (path: string) => `the page ${path} is accessible and fits the screen in every display mode`;

for (const path of PATHS.filter((each) => !REAL_CLUSTER_PATHS.test(each)))
  test(titleOf(path), async ({ web }) => {
    const isLive = isLong || LIVE_PATHS.includes(path);
    const cluster = await (isLive ? web.startLive() : web.startStatic({ freezeAfterMs: HISTORY_MS }));
    cluster.master.servicesAt = services.address;
    await checkInEveryMode(await open(web.browser, cluster, path), path);
  });

describe('on a secured cluster', () => {
  const secured = createSecuredWeb({ services: true, agents: 1 });
  beforeAll(() => createSampleObjects(secured, 'sam', 'shop'), CASE_MS);

  for (const path of PATHS.filter((each) => REAL_CLUSTER_PATHS.test(each)))
    test(titleOf(path), async ({ web }) => {
      const address = path.replace(/:(\w+)/, (_, name: string) => encodeURIComponent(SAMPLES[name] ?? ''));
      const visited = await secured.open(web.browser, 'ada', address);
      await visited.page.locator('.freshness:not(.stale)').waitFor();
      await visited.page.waitForSelector('h1');
      await checkInEveryMode(visited, path);
      // Each session is a row of the tokens page, which must not depend on the tests before it.
      await visited.page.setViewportSize(SCREEN);
      await visited.page.getByRole('button', { name: 'Sign out ada' }).click();
      await visited.page.getByRole('heading', { name: 'Sign in to' }).waitFor();
    });
});
