/**
 * What operators rely on: numbers agree with the CLI, every state is explained, and a phone is enough to act.
 */
import { strict as assert } from 'node:assert';
import type { Page } from 'playwright-core';
import { parseSize } from '../../src/base/text/size.js';
import { mesoctl } from '../e2e/cli-process.js';
import type { WebCluster } from '../harness/web-cluster.js';
import { findAxeViolations, findHorizontalOverflow, visit } from './browser.js';
import { createWebTest, PHONE, saveScreenshot, urlOf } from './fixture.js';
import { checkSignIn } from './sign-in.js';

const test = createWebTest();

/** A cluster frozen after one simulated minute, with failed tasks and an unreachable agent. */
const TROUBLED = { agents: 12, tasks: 80, eventsPerSecond: 50, freezeAfterMs: 60_000, clusterName: 'dev' };

async function inspect(page: Page): Promise<readonly string[]> {
  return [...(await findAxeViolations(page, undefined)), ...(await findHorizontalOverflow(page))];
}

/** Parses a displayed amount, such as `1,204`, `0.5`, `18.1 T` or `512 M`. */
function amountOf(text: string): number {
  const plain = text.replaceAll(/[\s,\u00a0]/g, '');
  const size = /[KMGTP]$/.test(plain) ? parseSize(plain) : Number(plain);
  assert.equal(typeof size, 'number', `${text} is an amount`);
  return Number(size);
}

async function textsOf(page: Page, row: string): Promise<readonly string[]> {
  return await page
    .getByRole('row')
    .filter({ has: page.getByText(row, { exact: true }) })
    .first()
    .getByRole('cell')
    .allInnerTexts();
}

test('resource totals add up, and they and the task count match the CLI', async ({ web }) => {
  const own = await web.startStatic(TROUBLED);
  const { page, errors } = await visit(web.browser, urlOf(own));
  await page.getByRole('heading', { name: 'Resources' }).waitFor();
  const top = await mesoctl(['top', '--once', '--master', own.master.address]);
  assert.equal(top.status, 0, top.stderr);
  for (const name of ['CPU', 'Memory', 'Disk']) {
    const [, , allocated = '', share = '', offered = '', free = '', total = ''] = await textsOf(page, name);
    const parts = [allocated, offered, free].map(amountOf);
    const sum = parts.reduce((all, part) => all + part, 0);
    // Allow for rounding: 1.25 T is displayed as 1.3 T.
    assert.ok(Math.abs(sum - amountOf(total)) <= 0.05 * amountOf(total), `${name}: ${parts.join(' + ')} = ${total}`);
    const line = top.stdout.split('\n').find((each) => each.startsWith(name.slice(0, 3).toUpperCase())) ?? '';
    for (const text of [allocated, share, offered, free, total])
      assert.ok(line.includes(text.replace('\u00a0', '')), `${name} ${text} is in "${line}" of top`);
  }
  await checkTasks(page, own);
  assert.deepEqual(errors, []);
});

/** Checks that the table has as many tasks as the CLI lists, including every task of a grouped row. */
async function checkTasks(page: Page, own: WebCluster): Promise<void> {
  await page.goto(urlOf(own, '/tasks?filter=severity%3Dbad'));
  await page.locator('tr[data-key]').first().waitFor();
  const names = await page.locator('tr[data-key] .card-title').allInnerTexts();
  const shown = names.reduce((sum, name) => sum + Number(/^(\d+) tasks /.exec(name)?.[1] ?? 1), 0);
  const master = ['--master', own.master.address];
  const listed = await mesoctl(['task', 'list', '--json', '--limit', '0', '--filter', 'severity=bad', ...master]);
  const tasks = JSON.parse(listed.stdout) as readonly unknown[];
  assert.ok(tasks.length > 1, 'some tasks have failed');
  assert.equal(shown, tasks.length);
  const times = await page
    .locator('main time')
    .evaluateAll((all) => all.filter((time) => !time.hasAttribute('title')).length);
  assert.equal(times, 0, 'each age has its time');
}

test('the overview links to a failed task, its cause and the command that launches it again', async ({ web }) => {
  const own = await web.startStatic(TROUBLED);
  const { page, errors } = await visit(web.browser, urlOf(own));
  await page.getByRole('table', { name: 'Failed tasks' }).getByRole('link').first().click();
  await page.getByRole('heading', { level: 1, name: /failed: |could not be launched: / }).waitFor();
  await page.getByRole('img', { name: /^Memory from .* peak/ }).waitFor();
  await saveScreenshot(page, 'task-failed');
  await page.getByText('View as table').click();
  await page.getByRole('table', { name: 'Usage history' }).getByRole('row').nth(5).waitFor();
  await page.getByRole('button', { name: 'Launch again…' }).click();
  await page
    .getByRole('dialog')
    .getByText(/^mesoctl task launch --detach/)
    .waitFor();
  assert.deepEqual(errors, []);
});

interface State {
  readonly path: string;
  readonly expected: RegExp;
}

const EMPTY: readonly State[] = [
  { path: '/', expected: /No agents have joined/ },
  { path: '/tasks', expected: /No tasks/ },
  { path: '/agents', expected: /No agents have joined/ },
  { path: '/frameworks', expected: /No frameworks/ },
  { path: '/offers', expected: /[Nn]o offers/ },
  { path: '/events?kind=role', expected: /No matching events/ },
  { path: '/tasks/f/none', expected: /Task not found/ },
  { path: '/agents/none', expected: /Agent not found/ },
  { path: '/frameworks/none', expected: /Framework not found/ },
  { path: '/tasks?filter=stat%3Dx', expected: /unknown field "stat"/ },
  { path: '/nowhere', expected: /Page not found/ },
];

test('empty, unknown and stale pages explain their state', async ({ web }) => {
  const own = await web.startStatic({ agents: 0, tasks: 0, frameworks: 0 });
  const { page, errors } = await visit(web.browser, urlOf(own));
  const look = async (name: string) => {
    errors.push(...(await inspect(page)).map((found) => `${name}: ${found}`));
    await saveScreenshot(page, `state-${name}`);
  };
  for (const { path, expected } of EMPTY) {
    await page.goto(urlOf(own, path));
    await page.getByText(expected).first().waitFor();
    await look(path.replaceAll(/[^a-z]+/g, '-').slice(1) || 'overview');
  }
  await page.goto(urlOf(own));
  await page.getByText(/has no agents yet/).waitFor();
  await own.master.die();
  await page.getByText('Showing stale data').waitFor();
  await look('stale');
  assert.deepEqual(errors, []);
});

const HOSTILE = `<img src=x onerror=alert(1)>${'w'.repeat(200)}\u202egpj.exe`;

test('long names with markup and control characters are rendered as text', async ({ web }) => {
  const own = await web.startStatic(TROUBLED);
  const { page, errors } = await visit(web.browser, urlOf(own, '/tasks?filter=severity%3Dbad'));
  await page.locator('tr[data-key] a').first().waitFor();
  const time = Date.now() / 1000;
  const ids = { framework_id: { value: 'f?#%2F' }, task_id: { value: HOSTILE }, agent_id: { value: HOSTILE } };
  const task = { ...ids, name: HOSTILE, role: HOSTILE, message: HOSTILE, since: time, state: 'TASK_FAILED' as const };
  const agent = { agent_id: ids.agent_id, hostname: HOSTILE, state: 'UNREACHABLE' as const, since: time };
  own.master.publish({ type: 'AGENTS_UPDATED', time, agents_updated: { reason: 'UNREACHABLE', agents: [agent] } });
  own.master.publish({ type: 'TASKS_UPDATED', time, tasks_updated: [{ ...task, place: 'COMPLETED' }] });
  const look = async () => {
    for (const viewport of [PHONE.viewport, { width: 1440, height: 900 }]) {
      await page.setViewportSize(viewport);
      errors.push(...(await inspect(page)));
    }
  };
  const link = page.getByRole('link', { name: /<img src=x/ }).first();
  await link.waitFor();
  await look();
  await link.click();
  await page.getByRole('heading', { level: 1, name: /<img src=x.* failed/ }).waitFor();
  await look();
  await page.getByRole('navigation', { name: 'Pages' }).getByRole('link', { name: 'Overview' }).click();
  await page.getByRole('heading', { name: 'Failed tasks' }).waitFor();
  await look();
  assert.equal(await page.locator('main img').count(), 0);
  assert.deepEqual(errors, []);
});

test("an agent's actions work by touch, in a bottom sheet if there are several", async ({ web }) => {
  const { page, errors } = await visit(web.browser, urlOf(await web.startStatic(TROUBLED), '/agents'), PHONE);
  const open = (state: string) => page.locator('tr[data-key]', { hasText: state }).getByRole('link').first().tap();
  const actions = page.getByRole('button', { name: 'Actions', exact: true });
  const askAndCancel = async (name: string) => {
    errors.push(...(await inspect(page)));
    await page.getByRole('button', { name }).tap();
    await page.getByRole('dialog').getByRole('button', { name: 'Cancel' }).tap();
  };
  await open('Active');
  await actions.tap();
  await askAndCancel('Drain…');
  await actions.waitFor();
  await page.goBack();
  await open('Unreachable');
  await page.getByRole('button', { name: 'Mark gone…' }).waitFor();
  assert.equal(await actions.count(), 0);
  await askAndCancel('Mark gone…');
  assert.deepEqual(errors, []);
});

test('keyboard shortcuts reach the tabs and the actions of a task', async ({ web }) => {
  const { page, errors } = await visit(web.browser, urlOf(await web.startStatic(), '/tasks?filter=state%3Drunning'));
  await page.locator('tr[data-key] a').first().waitFor();
  await page.keyboard.press('j');
  await page.keyboard.press('.');
  await page.locator('button:focus', { hasText: 'Kill 1 task…' }).waitFor();
  await page.keyboard.press('j');
  await page.locator('tr[data-key]:focus').waitFor();
  await page.keyboard.press('Enter');
  await page.getByRole('region', { name: 'Log' }).waitFor();
  await page.keyboard.press(']');
  await page.getByRole('region', { name: 'Files' }).waitFor();
  await page.keyboard.press('.');
  await page.locator('button:focus', { hasText: /^(Kill|Launch again)…/ }).waitFor();
  assert.deepEqual(errors, []);
});

test('a master that requires credentials lets users sign in and out', ({ web }) => checkSignIn(web.browser));
