/** The search box and the sidebar, for the accounts of a secured cluster with two teams. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, expect } from 'vitest';
import { memberRows } from '../../src/views/fields/cluster/member-rows.js';
import { SEARCH_SOURCES } from '../../src/views/web/search-protocol.js';
import { FakeServices } from '../harness/fake-services.js';
import { CASE_MS, visit } from './browser.js';
import { checkAppearance, createWebTest, PHONE, saveScreenshot, urlOf } from './fixture.js';
import { createSampleObjects } from './sample-objects.js';
import { type AccountName, createSecuredWeb } from './secured-web.js';

const POLL = { timeout: 30_000, interval: 100 };
const HOSTILE = '<img src=x onerror=alert(1)>';

const test = createWebTest();
const secured = createSecuredWeb({ services: true, agents: 1, agentArgs: ['--hostname', 'node-1'] });
const webhook = createServer((_, response) => response.end());
let tokenId = '';

beforeAll(async () => {
  await Promise.all([createSampleObjects(secured, 'sam', 'shop'), createSampleObjects(secured, 'bob', 'blog')]);
  await once(webhook.listen(0, '127.0.0.1'), 'listening');
  const destination = `127.0.0.1:${(webhook.address() as AddressInfo).port}`;
  await secured.cluster.administer({ type: 'SET_DESTINATION', set_destination: { destination, allowed: true } });
  const sam = secured.cluster.operator(secured.accessOf('sam'));
  await sam.setSecret({ name: 'shop/hook', value: Buffer.from(`http://${destination}/`) });
  const add_receiver = { name: 'shop-chat', role: 'shop', format: 'slack', url_secret: 'shop/hook' };
  await sam.callExtension({ type: 'ADD_RECEIVER', add_receiver });
  tokenId = (await sam.callExtension({ type: 'LIST_TOKENS', list_tokens: {} })).tokens?.[0]?.id ?? '';
}, CASE_MS);

afterAll(() => void webhook.close());

/** Queries every source, including those that the account's pages would skip. */
async function search(account: AccountName, text: string): Promise<readonly string[]> {
  const responses = await Promise.all(
    SEARCH_SOURCES.map((source) => secured.value(account, { ask: 'search', source, text })),
  );
  return responses.flatMap(({ results }) => results.map(({ kind, name }) => `${kind} ${name}`));
}

const box = (page: Page) => page.getByRole('combobox', { name: 'Search', exact: true });
const status = async (page: Page) => (await page.locator('.search-results [role=status]').allTextContents())[0];

async function options(page: Page): Promise<readonly string[]> {
  return (await page.getByRole('listbox').getByRole('option').allTextContents()).map((text) => text.trim());
}

async function find(page: Page, text: string): Promise<readonly string[]> {
  await box(page).fill(text);
  await expect.poll(() => status(page), POLL).toMatch(/^(?!.*Searching)/);
  return options(page);
}

test('an administrator finds every kind of object, and each result opens its page', async ({ web }) => {
  const { errors, page } = await secured.open(web.browser, 'ada');
  const seen = await secured.cluster.operator(secured.accessOf('ada')).members();
  const master = memberRows(seen)[0]?.member.name ?? '';
  const cases = [
    ['shop', /^project shop/, '/projects/shop'],
    ['SHOP/web', /^app .*shop\/web/, '/apps/shop%2Fweb'],
    ['blog rep', /^job blog\/report/, '/jobs/blog.report'],
    ['www.shop.test', /^route www.shop.test to shop\/web/, '/routes?filter=https%3A%2F%2Fwww.shop.test'],
    ['shop/pass', /^secret shop\/password/, '/secrets/shop%2Fpassword'],
    ['shop:data', /^volume shop:data in-use on node-1/, '/volumes/shop%3Adata'],
    ['node-1', /^agent node-1/, '/agents/'],
    ['shop_db.instance', /^task shop.db.* running on node-1/, '/tasks/'],
    [master, /^master /, '/masters'],
    ['vic', /^account vic/, '/accounts?filter=vic'],
    [tokenId, /^token sam/, `/tokens?filter=${tokenId}`],
    ['chat', /^receiver shop-chat/, '/notifications?filter=shop-chat'],
    ['mainten', /^page Maintenance/, '/maintenance'],
  ] as const;
  for (const [text, first, path] of cases) {
    expect((await find(page, text))[0], text).toMatch(first);
    await page.keyboard.press('Enter');
    expect(page.url()).toContain(`/ui${path}`);
    await page.getByRole('heading', { level: 1 }).waitFor();
    expect(await page.getByRole('main').textContent()).not.toMatch(/not found|does not exist|Cannot display/i);
  }
  expect(await find(page, 'marathon')).toContainEqual(expect.stringMatching(/^framework /));
  expect(errors).toEqual([]);
});

test('exact matches come first, then prefixes, and projects, apps and jobs lead each group', async ({ web }) => {
  const { page } = await secured.open(web.browser, 'ada');
  const kinds = (await find(page, 'shop')).map((option) => option.split(' ')[0]);
  expect([...new Set(kinds)].join(' ')).toBe('project role team app job route secret volume receiver task');
  await checkAppearance(page, 'search');
  await page.keyboard.press('ArrowDown');
  await page.keyboard.press('ArrowDown');
  await page.keyboard.press('Enter');
  expect(page.url()).toContain('/ui/teams?filter=shop');
});

test("a route's host also finds its app and its project", async () => {
  expect(await search('sam', 'www.shop.test')).toEqual(['project shop', 'app shop/web', 'route www.shop.test']);
});

test("a team finds its own objects and none of another team's", async () => {
  expect(await search('sam', 'shop')).toEqual(
    expect.arrayContaining([
      ...['project shop', 'app shop/web', 'job shop/report', 'route www.shop.test', 'volume shop:data'],
      ...[
        'secret shop/password',
        'team shop',
        'receiver shop-chat',
        'role shop',
        expect.stringMatching(/^task shop\/web \w{8}$/),
      ],
    ]),
  );
  expect(await search('sam', tokenId)).toEqual(['token sam']);
  for (const text of ['shop', 'www.shop.test', 'sam', tokenId]) expect(await search('bob', text), text).toEqual([]);
  const raw = await secured.askScheduler('bob', '/mesoctl/v1/search?text=data');
  expect(JSON.stringify(raw)).toContain('blog:data');
  expect(JSON.stringify(raw)).not.toContain('shop');
});

test('a viewer finds apps, but neither accounts nor the tokens of others', async () => {
  expect(await search('vic', 'shop/web')).toContain('app shop/web');
  for (const text of ['sam', tokenId]) expect(await search('vic', text), text).toEqual([]);
});

test('a text above the limit is refused', async () => {
  const text = 'a'.repeat(501);
  expect((await secured.request('sam', { ask: 'search', source: 'workloads', text })).error?.code).toBe('BAD_INPUT');
  expect((await secured.askScheduler('sam', `/mesoctl/v1/search?text=${text}`)).status).toBe(422);
});

test('a result can be tapped on a phone', async ({ web }) => {
  const { page } = await secured.open(web.browser, 'sam', '/', { hasTouch: true });
  await page.setViewportSize(PHONE.viewport);
  await box(page).tap();
  await find(page, 'web');
  const option = page.getByRole('option').first();
  const { height = 0, width = 0, x = -1 } = (await option.boundingBox()) ?? {};
  expect([x >= 0, x + width <= PHONE.viewport.width, height >= 44]).toEqual([true, true, true]);
  await option.tap();
  await expect.poll(() => page.url(), POLL).toMatch(/\/apps\/shop%2Fweb$/);
  await page.getByRole('button', { name: 'More' }).tap();
  await page.getByRole('link', { name: 'Guide for this page' }).waitFor();
  await saveScreenshot(page, 'sidebar-sheet');
});

test('a slow source hides no other results, and "No matches" waits for it', async ({ web }) => {
  const cluster = await web.startStatic();
  const { page } = await visit(web.browser, urlOf(cluster));
  const held: (() => void)[] = [];
  // The generated cluster has only the sources of its model, so the test responds for the others.
  await page.routeWebSocket(/socket/, (socket) => {
    const server = socket.connectToServer();
    socket.onMessage((data) => {
      const { id, question } = JSON.parse(String(data));
      const respond = () => socket.send(JSON.stringify({ type: 'answer', id, value: { results: [], hasMore: false } }));
      if (question?.ask !== 'search' || ['cluster', 'tasks'].includes(question.source)) server.send(data);
      else if (question.source === 'workloads') held.push(respond);
      else respond();
    });
  });
  await page.reload();
  await page.getByRole('heading', { level: 1, name: /prod/ }).waitFor();
  await box(page).fill('node-0');
  await expect.poll(() => options(page), POLL).toContainEqual(expect.stringMatching(/^agent node-0/));
  expect(await status(page)).toBe('Searching…');
  await box(page).fill(HOSTILE);
  await expect.poll(() => held.length, POLL).toBe(2);
  expect([await options(page), await status(page)]).toEqual([[], 'Searching…']);
  held[1]?.();
  await expect.poll(() => status(page), POLL).toBe(`No matches for “${HOSTILE}”.`);
  expect(await page.locator('search img').count()).toBe(0);
});

test("markup in an object's name and detail stays text", async ({ web }) => {
  const cluster = await web.startStatic({ agents: 0, tasks: 0, frameworks: 0 });
  const { errors, page } = await visit(web.browser, urlOf(cluster));
  // The master sends a published event only to those who have subscribed by then.
  await page.getByRole('banner').getByText(/^Live/).waitFor();
  const [time, agent_id, framework_id] = [Date.now() / 1000, { value: 'a1' }, { value: 'f1' }];
  const agents = [{ agent_id, hostname: HOSTILE, state: 'ACTIVE' as const }];
  const tasks = [{ agent_id, framework_id, task_id: { value: 't1' }, name: HOSTILE, state: 'TASK_RUNNING' as const }];
  cluster.master.publish({ type: 'AGENTS_UPDATED', time, agents_updated: { reason: 'REGISTERED', agents } });
  cluster.master.publish({ type: 'TASKS_UPDATED', time, tasks_updated: tasks });
  const findAgain = () =>
    box(page)
      .clear()
      .then(() => find(page, 'onerror'));
  await expect.poll(findAgain, POLL).toEqual([`agent ${HOSTILE} active`, `task ${HOSTILE} running on ${HOSTILE}, t1`]);
  expect([await page.locator('img').count(), errors]).toEqual([0, []]);
});

test('a failing source is named, hides no other results, and prevents "No matches"', async ({ web }) => {
  const [cluster, earlierScheduler] = await Promise.all([web.startStatic(), FakeServices.start()]);
  try {
    cluster.master.servicesAt = earlierScheduler.address;
    const { page } = await visit(web.browser, urlOf(cluster));
    expect(await find(page, 'node-0')).toContainEqual(expect.stringMatching(/^agent node-0/));
    expect(await find(page, 'xyzzy')).toEqual([]);
    expect(await status(page)).toMatch(/Cannot search projects, apps.*earlier version.*upgrade/);
    expect(await status(page)).not.toContain('No matches');
  } finally {
    await earlierScheduler.close();
  }
});

const SIDEBAR =
  'mesoctl Overview Events Workloads Projects Apps Jobs Tasks Routes Secrets Volumes Cluster Agents Masters ' +
  'Maintenance Roles & quota Usage Frameworks Frameworks Offers Administration';

async function sidebarOf(page: Page): Promise<string> {
  return (await page.locator('.sidebar').locator('.logo, p, a > span').allInnerTexts()).join(' ');
}

test('the sidebar has one order, omits what an account cannot use, and fits 900 pixels', async ({ web }) => {
  const { page } = await secured.open(web.browser, 'ada');
  expect(await sidebarOf(page)).toBe(`${SIDEBAR} Accounts Teams Tokens Notifications Manual`);
  expect(await page.locator('.sidebar').evaluate((bar) => bar.scrollHeight)).toBeLessThanOrEqual(900);
  await checkAppearance(page, 'sidebar');
  const member = await secured.open(web.browser, 'sam');
  expect(await sidebarOf(member.page)).toBe(`${SIDEBAR} Teams Tokens Notifications Manual`);
  expect(await find(member.page, 'accounts')).toEqual([]);
  // The generated cluster has no accounts, and has other frameworks than the built-in scheduler.
  const open = await visit(web.browser, urlOf(await web.startStatic()));
  await open.page.getByRole('heading', { level: 1, name: /prod/ }).waitFor();
  expect(await sidebarOf(open.page)).toBe(`${SIDEBAR} Notifications Manual`);
});
