/**
 * Working with live tables: rows do not move under the user, the URL keeps filter and order, and a lost leader is no error.
 */
import { strict as assert } from 'node:assert';
import type { BrowserContextOptions, Page } from 'playwright-core';
import { formatCount } from '../../src/base/text/format.js';
import type { StreamMaster } from '../harness/stream-master.js';
import { until, type Visit, visit } from './browser.js';
import { createWebTest, PHONE, urlOf, type WebFixture } from './fixture.js';

const test = createWebTest();

const ROWS = 'tr[data-key]';
const RUNNING = '?filter=state%3Drunning';
/** A small viewport, which is faster because the page redraws on every change. */
const SMALL = { viewport: { width: 1000, height: 600 } };

/** An open task list of a cluster that changes only when the test publishes an event. */
interface Tasks extends Visit {
  readonly master: StreamMaster;
}

async function openTasks(web: WebFixture, query = '', device: BrowserContextOptions = SMALL): Promise<Tasks> {
  const cluster = await web.startStatic();
  const visited = await visit(web.browser, urlOf(cluster, `/tasks${query}`), device);
  await visited.page.waitForSelector(ROWS);
  return { ...visited, master: cluster.master };
}

function keysOf(page: Page): Promise<readonly (string | null)[]> {
  return page.locator(ROWS).evaluateAll((rows) => rows.map((row) => row.getAttribute('data-key')));
}

/** Returns the number of changes that the table is deferring. */
async function countWaiting(page: Page): Promise<number> {
  return Number(/(\d+) updates pending/.exec((await page.locator('.row-count').textContent()) ?? '')?.[1] ?? 0);
}

/**
 * Starts tasks, which sort first. Resolves when the page shows the new total, and so has rendered all earlier events.
 */
async function startTasks({ page, master }: Tasks, count: number): Promise<void> {
  for (let started = 0; started < count; started++) master.publish(master.stream.startTask());
  const total = master.stream.liveTasks + master.stream.allCompleted().length;
  await page.locator('.row-count', { hasText: `${formatCount(total)} tasks` }).waitFor();
}

/** Waits until the master has frozen the rows. That is observable only once a change is deferred. */
async function untilHeld(tasks: Tasks): Promise<void> {
  await until('a change waits', async () => {
    await startTasks(tasks, 1);
    return (await countWaiting(tasks.page)) > 0;
  });
}

/** Selects a word in the third row, and returns that row's key. */
async function selectWord(page: Page): Promise<string> {
  const row = page.locator(ROWS).nth(2);
  await row.getByText('Running').dblclick();
  return (await row.getAttribute('data-key')) ?? '';
}

function selectedText(page: Page): Promise<string> {
  return page.evaluate(() => String(getSelection()));
}

function focusedRow(page: Page): Promise<string | null | undefined> {
  return page.evaluate(() => document.activeElement?.getAttribute('data-key'));
}

/** Scrolls to the first or last row and waits until it is rendered. */
async function scrollToEnd(page: Page, end: 'first' | 'last'): Promise<void> {
  const count = Number(await page.getByRole('table').getAttribute('aria-rowcount'));
  await page.evaluate(`scrollTo(0, ${end === 'first' ? 0 : 'document.documentElement.scrollHeight'})`);
  await page.locator(`${ROWS}:not([data-retained])[aria-rowindex="${end === 'first' ? 2 : count}"]`).waitFor();
}

test('rows do not move while the pointer is over them', async ({ web }) => {
  const tasks = await openTasks(web);
  const { page } = tasks;
  await page.locator(ROWS).nth(3).hover();
  await untilHeld(tasks);
  const waiting = await countWaiting(page);
  const before = await keysOf(page);
  await startTasks(tasks, 4);
  assert.deepEqual([await keysOf(page), await countWaiting(page)], [before, waiting + 4]);
  await page.mouse.move(5, 5);
  await until('the newest comes first', async () => (await keysOf(page))[0] !== before[0]);
});

test('rows do not move during a touch', async ({ web }) => {
  const { page, master, messages } = await openTasks(web, '', PHONE);
  const [first] = await keysOf(page);
  const link = page.locator(`${ROWS} a`).first();
  // `tap` would leave no time between pointerdown and pointerup.
  await link.dispatchEvent('pointerdown', { pointerType: 'touch' });
  const event = master.stream.startTask();
  const id = event.tasks_updated?.[0]?.task_id.value ?? '';
  master.publish(event);
  await until('the page has received the task and later updates', () => messages.slice(0, -1).join().includes(id));
  assert.equal((await keysOf(page))[0], first);
  await link.dispatchEvent('pointerup', { pointerType: 'touch' });
  await page.locator(ROWS).first().getByText(id).waitFor();
});

test('the URL stores the filter and the sort order, and a reload restores them', async ({ web }) => {
  // After 30 simulated seconds, some tasks are no longer running.
  const { page } = await visit(web.browser, urlOf(await web.startStatic({ freezeAfterMs: 30_000 }), '/tasks'), SMALL);
  await page.waitForSelector(ROWS);
  await page.getByLabel('Filter', { exact: true }).fill('state=running');
  await page.getByRole('button', { name: 'Memory' }).click();
  await page.locator('[aria-sort="descending"]', { hasText: 'Memory' }).waitFor();
  const url = new URL(page.url());
  assert.deepEqual([url.searchParams.get('filter'), url.searchParams.get('sort')], ['state=running', '-mem']);
  await page.reload();
  await page.waitForSelector(ROWS);
  const states = await page.locator(`${ROWS} td:nth-child(3)`).allInnerTexts();
  assert.deepEqual([...new Set(states)], ['Running']);
});

test('an invalid filter shows its error, and a filter without matches offers to show all tasks', async ({ web }) => {
  const { page } = await openTasks(web, '?filter=stat%3Dx');
  await page.getByText(/unknown field "stat"/).waitFor();
  await page.getByLabel('Filter', { exact: true }).fill('no-such-task');
  await page.getByRole('button', { name: 'Show all tasks' }).click();
  await page.waitForSelector(ROWS);
});

test('rows, dialogs, search and navigation work by keyboard', async ({ web }) => {
  const { page } = await openTasks(web, RUNNING);
  await page.keyboard.press('j');
  await page.keyboard.press('j');
  await page.keyboard.press('x');
  const kill = page.getByRole('button', { name: 'Kill 1 task…' });
  await kill.press('Enter');
  await page.getByRole('dialog').waitFor();
  await page.keyboard.press('Escape');
  await until('the focus is back', () => kill.evaluate((button) => button === document.activeElement));
  await page.keyboard.press('/');
  await page.keyboard.type('node-0');
  await page.keyboard.press('Escape');
  // Send both keys together. The g prefix expires quickly, and a busy page may acknowledge it too late.
  await Promise.all([page.keyboard.press('g'), page.keyboard.press('o')]);
  await page.getByRole('heading', { level: 1, name: /prod/ }).waitFor();
  await page.keyboard.press('?');
  await page.getByRole('dialog').waitFor();
});

test('a kill states how many tasks it affects and is sent only after confirmation', async ({ web }) => {
  const { page, master } = await openTasks(web, RUNNING);
  const kills = () => master.calls.filter(({ type }) => type === 'KILL_TASK').length;
  await page.getByRole('checkbox').first().check();
  await page.getByRole('button', { name: 'Kill 1 task…' }).click();
  await page.getByRole('dialog').getByRole('button', { name: 'Cancel' }).click();
  await page.locator('dialog').waitFor({ state: 'detached' });
  assert.equal(kills(), 0);
  await page.getByRole('button', { name: 'Kill 1 task…' }).click();
  await page.getByRole('dialog').getByRole('button', { name: 'Kill 1 task' }).click();
  await page.getByRole('status').getByText('killing 1 task').waitFor();
  assert.equal(kills(), 1);
});

test('selected text stays selected while its task finishes and other rows change', async ({ web }) => {
  const tasks = await openTasks(web, RUNNING);
  const { page, master } = tasks;
  const key = await selectWord(page);
  await page.mouse.move(5, 5);
  await untilHeld(tasks);
  master.publish(master.stream.finishTask(key));
  await startTasks(tasks, 20);
  assert.ok((await countWaiting(page)) > 20);
  assert.equal(await selectedText(page), 'Running');
});

test('the focused row stays in the document when it is scrolled out of view', async ({ web }) => {
  const tasks = await openTasks(web);
  const { page } = tasks;
  const [first, second] = await keysOf(page);
  await page.keyboard.press('j');
  assert.equal(await focusedRow(page), first);
  await startTasks(tasks, 1);
  await scrollToEnd(page, 'last');
  const keys = await keysOf(page);
  assert.deepEqual([await focusedRow(page), keys.includes(second ?? null)], [first, false]);
  // The document contains only the rows near the viewport, out of hundreds.
  assert.ok(keys.length < 150);
});

test('the focused row stays when its task no longer matches the filter', async ({ web }) => {
  const tasks = await openTasks(web, RUNNING);
  const { page, master } = tasks;
  await page.keyboard.press('j');
  const key = (await focusedRow(page)) ?? '';
  await untilHeld(tasks);
  master.publish(master.stream.finishTask(key));
  await startTasks(tasks, 1);
  for (const end of ['last', 'first'] as const) {
    await scrollToEnd(page, end);
    assert.equal(await focusedRow(page), key, `at the ${end} row`);
  }
});

test('a long table can be shown as a paginated plain list', async ({ web }) => {
  const tasks = await openTasks(web);
  const { page } = tasks;
  await page.getByRole('button', { name: 'Paginate' }).click();
  await until('a page of rows is shown', async () => (await page.locator(ROWS).count()) === 200);
  await page.getByRole('link', { name: 'Next page' }).first().click();
  await page.getByText('Page 2 of').first().waitFor();
  assert.equal(new URL(page.url()).searchParams.get('page'), '2');
  const before = await keysOf(page);
  await startTasks(tasks, 1);
  assert.deepEqual([await keysOf(page), await countWaiting(page)], [before, 1]);
  await page.getByRole('button', { name: 'Show updates' }).click();
  await until('the rows have moved', async () => (await keysOf(page))[0] !== before[0]);
});

test('an eleventh tab loads while ten are open', async ({ web }) => {
  const cluster = await web.startStatic({ agents: 12, tasks: 80 });
  const { page } = await visit(web.browser, urlOf(cluster));
  for (let open = 1; open < 11; open++) {
    const another = await page.context().newPage();
    await another.goto(urlOf(cluster, '/agents'));
    await another.locator(ROWS).first().waitFor();
  }
});

test('the first paint needs no script, and the HTML names every resource that the page loads', async ({ web }) => {
  const url = urlOf(await web.startStatic(), '/tasks');
  const context = await web.browser.newContext({ javaScriptEnabled: false });
  const page = await context.newPage();
  const html = await (await page.goto(url))?.text();
  await page.getByRole('link', { name: 'Agents' }).first().waitFor();
  await context.close();
  const asked: string[] = [];
  const other = await web.browser.newContext();
  other.on('request', (request) => asked.push(new URL(request.url()).pathname));
  const whole = await other.newPage();
  await whole.goto(url);
  await whole.locator(ROWS).first().waitFor();
  const unnamed = asked.filter((path) => path !== '/ui/tasks' && html?.includes(`"${path}"`) !== true);
  assert.deepEqual(unnamed, []);
});

test('a page keeps its URL and text selection while the leader is lost and returns', async ({ web }) => {
  const tasks = await openTasks(web, RUNNING);
  const { page, master, errors } = tasks;
  const url = page.url();
  await selectWord(page);
  await untilHeld(tasks);
  const port = await master.die();
  await page.getByText('Showing stale data').waitFor();
  // The page receives these tasks when the leader returns.
  await Promise.all([startTasks(tasks, 3), master.listen(port)]);
  await page.getByText('Showing stale data').waitFor({ state: 'detached' });
  assert.deepEqual([await selectedText(page), page.url(), errors], ['Running', url, []]);
});
