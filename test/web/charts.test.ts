/**
 * The agent map at three cluster sizes, and the scales of charts.
 */
import { expect } from 'vitest';
import { until, visit } from './browser.js';
import { checkAppearance, createWebTest, HISTORY_MS, saveScreenshot, urlOf } from './fixture.js';

const test = createWebTest();

for (const agents of [4, 200, 4000])
  test(`the map of ${agents} agents leads to an agent by its name`, async ({ web }) => {
    const cluster = await web.startStatic({ agents, tasks: 5 * agents, freezeAfterMs: HISTORY_MS });
    const { errors, page } = await visit(web.browser, urlOf(cluster, '/agents?view=map'));
    await page.locator('.map-cards').waitFor();
    await checkAppearance(page, `map-${agents}`);
    if (agents > 4) {
      const groups = page.getByRole('list', { name: 'Allocation by group' });
      const counted = async () =>
        (await groups.getByText(/^\d+ agents?$/).allInnerTexts()).reduce(
          (sum, text) => sum + Number.parseInt(text, 10),
          0,
        );
      await until('the groups cover all agents', async () => (await counted()) === agents);
      await groups.getByRole('link').last().click();
    }
    const link = page
      .getByRole('list', { name: 'Allocation by agent' })
      .getByRole('link', { name: /^node-/ })
      .last();
    const name = String(await link.textContent());
    await link.click();
    await page.getByRole('heading', { level: 1, name }).waitFor();
    expect(errors).toEqual([]);
  });

test('the bars of the overview have the lengths that their numbers and axes state', async ({ web }) => {
  const { page } = await visit(web.browser, urlOf(await web.startLive()));
  const chart = page.locator('figure', { hasText: 'offers sent' });
  await until('the chart has bars', async () => (await chart.locator('.chart-bar').count()) > 1);
  await page.getByRole('button', { name: 'Pause live view', exact: true }).click();
  const top = Number(await chart.locator('.y-axis span').first().textContent());
  const peak = Number(/peak ([\d.]+)/.exec(String(await chart.locator('figcaption').textContent()))?.[1]);
  const heights = await chart
    .locator('.chart-bar')
    .evaluateAll((bars) => bars.map((bar) => Number.parseFloat(bar.getAttribute('height') ?? '')));
  expect(Math.max(...heights) / 100).toBeCloseTo(peak / top, 1);

  const share = page.getByRole('img', { name: /^share \d/ }).first();
  const percent = Number(/[\d.]+/.exec((await share.getAttribute('aria-label')) ?? '')?.[0]);
  const width = Number.parseFloat((await share.locator('.fill-allocated').getAttribute('width')) ?? '');
  expect(Math.abs(width - percent)).toBeLessThan(1);
  await share.scrollIntoViewIfNeeded();
  await checkAppearance(page, 'overview-charts');
});

test('the offers page charts shares beside fair shares, and filters recent offers by outcome', async ({ web }) => {
  const { errors, page } = await visit(web.browser, urlOf(await web.startLive(), '/offers?filter=outcome%3Ddeclined'));
  const chart = page.getByRole('img', { name: /now \d+%, fair \d+%$/ }).first();
  await chart.locator('path.chart-allocated[d*=" "]').first().waitFor({ state: 'attached' });
  await page.getByRole('cell', { name: 'declined', exact: true }).first().waitFor();
  expect(await page.getByRole('cell', { name: 'held', exact: true }).count()).toBe(0);
  await page.getByRole('button', { name: 'Pause live view', exact: true }).click();
  await checkAppearance(page, 'offer-shares');
  expect(errors).toEqual([]);
});

test('the usage page charts teams and projects, and exports names as text', async ({ web }) => {
  const { errors, page } = await visit(web.browser, urlOf(await web.startStatic(), '/usage'));
  const shop = page.getByRole('region', { name: 'By team' }).locator('.usage-rank', { hasText: 'shop' });
  await shop.getByText('240 of 600').waitFor();
  expect(await shop.locator('rect').evaluateAll((bars) => bars.map((bar) => bar.getAttribute('width')))).toEqual([
    '50.00%',
    '20.00%',
  ]);
  await page.getByRole('button', { name: 'GPU', exact: true }).click();
  await page.getByRole('region', { name: 'By project' }).getByText('- of 120', { exact: true }).waitFor();
  await page.getByRole('button', { name: 'Project or group' }).click();
  await page.getByRole('columnheader', { name: 'Project or group' }).waitFor();
  // The cluster has no projects, so this name is only a prefix.
  await page.getByRole('cell', { name: 'genomics/*' }).waitFor();
  const [download] = await Promise.all([page.waitForEvent('download'), page.getByText('Export CSV').click()]);
  const csv = Buffer.concat(await (await download.createReadStream()).toArray()).toString();
  expect(csv).toMatch(/^\uFEFFproject,allocated_cpu_hours,.*\r\n"'007",400,160,1600,1200,40,\r\n/s);
  await page.setViewportSize({ width: 360, height: 1500 });
  await saveScreenshot(page, 'usage-totals-phone');
  expect(errors).toEqual([]);
});
