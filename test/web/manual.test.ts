/** The manual's site, as a master serves it. */
import { expect } from 'vitest';
import { visit } from './browser.js';
import { checkAppearance, createWebTest, urlOf } from './fixture.js';

const test = createWebTest();

test('a page of the web UI leads to its guide, and the contents lead to the others', async ({ web }) => {
  const cluster = await web.startStatic();
  const ui = await visit(web.browser, urlOf(cluster, '/agents'));
  const hrefOf = (name: string) => ui.page.getByRole('link', { name, exact: true }).getAttribute('href');
  expect(await hrefOf('Guide')).toBe('/ui/manual/operate/agents.html');
  expect(await hrefOf('Manual')).toBe('/ui/manual/index.html');

  const { errors, page } = await visit(web.browser, urlOf(cluster, '/manual'));
  await page.getByRole('heading', { level: 1, name: 'The mesoctl manual' }).waitFor();
  await checkAppearance(page, 'manual-contents');
  const contents = page.getByRole('navigation', { name: 'Contents' });
  await contents.getByText('Start', { exact: true }).click();
  await contents.getByRole('link', { name: 'How mesoctl works' }).click();
  await page.getByRole('heading', { level: 1, name: 'How mesoctl works' }).waitFor();
  await page.waitForLoadState();
  const widths = await page.locator('main img').evaluateAll((images) => images.map((image) => image.naturalWidth > 0));
  expect(new Set(widths)).toEqual(new Set([true]));
  await checkAppearance(page, 'manual-diagrams');
  expect(errors).toEqual([]);
});

test('the search box leads to the guide for a word, and shows other queries as text', async ({ web }) => {
  const { errors, page } = await visit(web.browser, urlOf(await web.startStatic(), '/manual/apps/debug.html'));
  await checkAppearance(page, 'manual-guide');
  await page.getByRole('searchbox').fill('rollback');
  await page.keyboard.press('Enter');
  const guide = page.locator('#results a[href^="apps/update.html"]').first();
  await guide.waitFor();
  await checkAppearance(page, 'manual-search');
  await page.getByRole('searchbox').fill('<img src=x> xyzzy');
  await page.getByText('Nothing matches “<img src=x> xyzzy”.').waitFor();
  await page.getByRole('searchbox').fill('rollback');
  await guide.click();
  await page.waitForURL(/apps\/update\.html/);
  expect(errors).toEqual([]);
});
