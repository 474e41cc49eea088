/**
 * How the web UI presents tasks: their order, their totals, their agents and apps, and the log of a failed task.
 */
import { expect } from 'vitest';
import type { Task } from '../../src/wire/gen/mesoctl-api.js';
import { findAxeViolations, findHorizontalOverflow, visit } from './browser.js';
import { checkAppearance, createWebTest, HISTORY_MS, PHONE, saveScreenshot, urlOf } from './fixture.js';

const POLL = { timeout: 30_000 };
const test = createWebTest();

test("an agent's page lists live tasks first, sums only those, and leads to their app", async ({ web }) => {
  const cluster = await web.startStatic({ agents: 0, tasks: 0, frameworks: 0 });
  const { page, errors } = await visit(web.browser, urlOf(cluster, '/agents/a1'));
  const time = Date.now() / 1000;
  const [agent_id, framework_id] = [{ value: 'a1' }, { value: 'services-0123456789ab' }];
  const states = ['TASK_FAILED', 'TASK_FAILED', 'TASK_RUNNING', 'TASK_UNREACHABLE', 'TASK_UNREACHABLE'] as const;
  const tasks = states.map(
    (state, i): Task => ({
      agent_id,
      framework_id,
      task_id: { value: `shop_web.instance-7f3a11d${i}-0000-4000-8000-00000000000a._app.1` },
      name: 'web.shop',
      state,
      resources: { cpus: 3 },
    }),
  );
  const agents = [{ agent_id, hostname: '10.0.0.7', machine_name: 'node-a', state: 'ACTIVE' as const }];
  const frameworks = [{ framework_id, name: 'marathon', state: 'ACTIVE' as const }];
  cluster.master.publish({ type: 'AGENTS_UPDATED', time, agents_updated: { reason: 'REGISTERED', agents } });
  cluster.master.publish({
    type: 'FRAMEWORKS_UPDATED',
    time,
    frameworks_updated: { reason: 'SUBSCRIBED', frameworks },
  });
  cluster.master.publish({ type: 'TASKS_UPDATED', time, tasks_updated: tasks });

  const column = (number: number) => page.locator(`tr[data-key] td:nth-child(${number})`).allTextContents();
  await page.getByText('node-a@10.0.0.7 is unreachable').waitFor();
  expect(await column(2)).toEqual(['?Unreachable', 'Running', '!Failed']);
  expect(await column(5)).toEqual(['6.0', '3.0', '']);
  expect(await column(4)).toEqual(['shop/web', 'shop/web', 'shop/web']);
  expect(await page.getByRole('link', { name: 'shop/web' }).first().getAttribute('href')).toBe('/ui/apps/shop%2Fweb');
  await page.getByRole('heading', { level: 1, name: 'node-a@10.0.0.7' }).waitFor();
  await page.getByText('10.0.0.7', { exact: true }).waitFor();
  errors.push(...(await findAxeViolations(page, undefined)));

  await page.getByRole('button', { name: '2 tasks of shop/web' }).first().waitFor();
  await page.getByRole('link', { name: 'shop/web 7f3a11d2', exact: true }).click();
  await page.getByRole('heading', { level: 1, name: 'shop/web 7f3a11d2', exact: true }).waitFor();
  const details = page.getByRole('region', { name: 'Details' });
  await details.getByText(tasks[2]?.task_id.value ?? '', { exact: true }).waitFor();
  await details.getByRole('button', { name: 'Copy the task ID' }).waitFor();
  expect(await details.textContent()).not.toContain('web.shop');
  const link = (name: string) => details.getByRole('link', { name, exact: true });
  expect(await link('shop/web').getAttribute('href')).toBe('/ui/apps/shop%2Fweb');
  expect(await link('node-a@10.0.0.7').getAttribute('href')).toBe('/ui/agents/a1');
  expect([...errors, ...(await findAxeViolations(page, undefined))]).toEqual([]);
});

test('a task opens on both streams, and one stream and its statuses are one click away', async ({ web }) => {
  const cluster = await web.startStatic({ freezeAfterMs: HISTORY_MS });
  const failed = cluster.master.stream.allCompleted().find(({ state }) => state === 'TASK_FAILED');
  const path = `/tasks/${failed?.framework_id.value}/${failed?.task_id.value}`;
  const { page, errors } = await visit(web.browser, urlOf(cluster, path));
  await expect
    .poll(() => page.getByRole('log').allTextContents(), POLL)
    .toEqual([expect.stringMatching(/stdout \| [^\n]*priced.*stderr \| [^\n]*WARN/s)]);
  await checkAppearance(page, 'task-log');
  await page.getByRole('button', { name: 'stdout', exact: true }).click();
  await page.getByRole('log', { name: 'stdout' }).getByText('priced').first().waitFor();
  await page.getByRole('button', { name: 'Statuses' }).click();
  await page.getByRole('table', { name: 'Statuses' }).getByRole('cell', { name: 'Failed', exact: true }).waitFor();
  await saveScreenshot(page, 'task-statuses');
  await page.setViewportSize(PHONE.viewport);
  errors.push(...(await findAxeViolations(page, undefined)), ...(await findHorizontalOverflow(page)));
  expect(errors).toEqual([]);
});
