/** The size of the overview's download, and the pages that are loaded on demand to keep it small. */
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { expect, onTestFinished } from 'vitest';
import { visit } from './browser.js';
import { checkAppearance, createWebTest, urlOf } from './fixture.js';

const test = createWebTest();

/** The Brotli-compressed page, scripts, stylesheet and icon of commit 05f044ba9, which loaded no page on demand. */
const BASELINE_BYTES = 124_355;
const BUDGET_BYTES = BASELINE_BYTES * 1.1;
const PREFIX = '/ops/mesos';

async function compressedSize(url: string): Promise<number> {
  const [response] = await once(request(url, { headers: { 'accept-encoding': 'br' } }).end(), 'response');
  return Buffer.concat(await response.toArray()).length;
}

/** Starts a reverse proxy that serves the local `port` only below PREFIX, and returns its URL with the prefix. */
async function startPrefixProxy(port: number): Promise<string> {
  const proxy = createServer(({ headers, method, url = '' }, response) => {
    if (!url.startsWith(`${PREFIX}/`)) return void response.writeHead(404).end();
    const forwarded = { ...headers, 'x-forwarded-prefix': PREFIX };
    request({ host: '127.0.0.1', port, method, path: url.slice(PREFIX.length), headers: forwarded }, (upstream) =>
      upstream.pipe(response.writeHead(upstream.statusCode ?? 502, upstream.headers)),
    )
      .on('error', () => response.destroy())
      .end();
  });
  proxy.on('upgrade', ({ headers, url = '' }, socket) => {
    const lines = Object.entries(headers).map(([name, value]) => `${name}: ${value}\r\n`);
    const upstream = connect(port, '127.0.0.1').on('error', () => socket.destroy());
    upstream.write(`GET ${url.slice(PREFIX.length)} HTTP/1.1\r\n${lines.join('')}\r\n`);
    socket.on('error', () => upstream.destroy());
    socket.pipe(upstream).pipe(socket);
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void proxy.close());
  return `http://127.0.0.1:${(proxy.address() as AddressInfo).port}${PREFIX}`;
}

test("the overview's download stays within its budget", async ({ web }) => {
  const cluster = await web.startStatic();
  const { page } = await visit(web.browser, urlOf(cluster));
  await page.getByRole('heading', { level: 1, name: /prod/ }).waitFor();
  await page.waitForLoadState('networkidle');
  const loaded = await page.evaluate(() => performance.getEntriesByType('resource').map(({ name }) => name));
  // A headless browser does not fetch the icon.
  const urls = new Set([urlOf(cluster), urlOf(cluster, '/icon.svg'), ...loaded]);
  expect([...urls].join()).toMatch(/assets\/index-.*\.js/);
  const sizes = await Promise.all(Array.from(urls, compressedSize));
  expect(sizes.reduce((sum, size) => sum + size)).toBeLessThanOrEqual(BUDGET_BYTES);
});

test('a page loads on demand with its styles, below a path prefix and under the security policy', async ({ web }) => {
  const base = await startPrefixProxy((await web.startStatic()).port);
  const { errors, page } = await visit(web.browser, `${base}/ui/apps`);
  const responses: string[] = [];
  page.on('response', (response) => responses.push(`${response.status()} ${response.url().replace(base, '')}`));
  const countStyleSheets = () => page.evaluate(() => [...document.styleSheets].filter((one) => one.cssRules[0]).length);
  const before = await countStyleSheets();
  await page.evaluate((url) => {
    history.pushState(null, '', url);
    dispatchEvent(new PopStateEvent('popstate'));
  }, `${base}/ui/new-job`);
  await page.getByRole('heading', { level: 1, name: /job/i }).waitFor();
  expect(responses).toContainEqual(expect.stringMatching(/^200 \/ui\/assets\/.*\.js$/));
  expect(responses).toContainEqual(expect.stringMatching(/^200 \/ui\/assets\/.*\.css$/));
  expect(await countStyleSheets()).toBeGreaterThan(before);
  expect(await page.getByRole('link', { name: 'Guide', exact: true }).getAttribute('href')).toMatch(
    `${PREFIX}/ui/manual/`,
  );
  expect(errors).toEqual([]);
});

test('a page whose code the master lacks explains that, and loads after a reload', async ({ web }) => {
  const { page } = await visit(web.browser, urlOf(await web.startStatic()));
  await page.route('**/assets/*', (route) => route.fulfill({ status: 404 }));
  await page.getByRole('link', { name: 'Notifications' }).click();
  await page.getByRole('alert').getByText('its version has changed').waitFor();
  await checkAppearance(page, 'missing-chunk');
  await page.getByRole('link', { name: 'Overview' }).click();
  await page.getByRole('heading', { level: 1, name: /prod/ }).waitFor();
  await page.goBack();
  await page.getByRole('alert').getByText('its version has changed').waitFor();
  await page.unrouteAll();
  await Promise.all([page.waitForEvent('load'), page.getByRole('button', { name: 'Reload' }).click()]);
  await page.getByRole('heading', { level: 1 }).waitFor();
  expect(await page.getByText('its version has changed').count()).toBe(0);
});
