/** Serving the static files of the web UI. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { brotliCompressSync } from 'node:zlib';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { WebFiles } from '../../../src/daemon/master/views/web-files.js';
import { createHostGuard } from '../../../src/http/auth/host-guard.js';
import { Router } from '../../../src/http/router.js';
import { HttpServer } from '../../../src/http/server.js';
import { silentLogger } from './fixture.js';

const directory = mkdtempSync(join(tmpdir(), 'mesoctl-web-'));
const onPage = vi.fn();
let server: HttpServer;
let url: string;

beforeAll(async () => {
  mkdirSync(join(directory, 'assets'));
  writeFileSync(join(directory, 'index.html'), '<!doctype html><title>page</title><link href="/ui/icon.svg">');
  writeFileSync(join(directory, 'terminal.html'), '<!doctype html><title>terminal</title>');
  writeFileSync(join(directory, 'assets/main-1a2b.js'), 'let all;');
  writeFileSync(join(directory, 'assets/main-1a2b.js.br'), brotliCompressSync('let all;'));
  const manualDirectory = join(directory, 'pages');
  mkdirSync(join(manualDirectory, 'apps'), { recursive: true });
  for (const name of ['index', 'apps/image'])
    writeFileSync(join(manualDirectory, `${name}.html`), `<title>${name}</title>`);
  const router = new Router(['master']);
  new WebFiles({ directory, manualDirectory, onPage }).addRoutes(router);
  server = new HttpServer({ router, hostGuard: createHostGuard([]), logger: silentLogger });
  const { port } = await server.listen({ ip: '127.0.0.1', port: 0 });
  url = `http://127.0.0.1:${port}`;
});

afterAll(async () => {
  await server.close(100);
  rmSync(directory, { recursive: true });
});

test('serves the same page at / and every UI path, with a strict CSP', async () => {
  for (const path of ['/', '/ui', '/ui/', '/ui/tasks', '/ui/tasks/a.b-1/web.11d0', '/ui/agents/x%2Fy.js'])
    expect(await (await fetch(url + path)).text()).toContain('<title>page</title>');
  const page = await fetch(`${url}/ui/tasks/f/web.11d0`);
  expect(page.headers.get('content-type')).toBe('text/html; charset=utf-8');
  expect(page.headers.get('cache-control')).toBe('no-cache');
  const policy = page.headers.get('content-security-policy');
  expect(policy).toContain("default-src 'none'; script-src 'self'");
  expect(policy).toContain("frame-ancestors 'none'; require-trusted-types-for 'script'");
  expect(policy).not.toContain('unsafe');
});

test('serves the pages of the manual, and nothing outside its directory', async () => {
  const get = (path: string, headers = {}) => fetch(`${url}/ui/manual${path}`, { redirect: 'manual', headers });
  expect((await get('', { 'x-forwarded-prefix': '/mesos' })).headers.get('location')).toBe('/mesos/ui/manual/');
  expect(await (await get('/')).text()).toBe('<title>index</title>');
  const page = await get('/apps/image.html');
  expect(await page.text()).toBe('<title>apps/image</title>');
  expect(page.headers.get('content-security-policy')).toContain("default-src 'none'");
  for (const path of ['/apps/other.html', '/apps', '/..%2Fterminal.html'])
    expect((await get(path)).status, path).toBe(404);
});

test("the terminal's CSP allows inline styles and same-origin framing", async () => {
  const terminal = await fetch(`${url}/ui/terminal?task=f/t`);
  expect(await terminal.text()).toContain('<title>terminal</title>');
  expect(terminal.headers.get('content-security-policy')).toContain(
    "style-src 'self' 'unsafe-inline'; frame-ancestors 'self'",
  );
});

test('serves hashed assets as immutable and precompressed, and unknown ones as 404', async () => {
  const script = await fetch(`${url}/ui/assets/main-1a2b.js`, { headers: { 'Accept-Encoding': 'gzip, br' } });
  expect(await script.text()).toBe('let all;');
  expect(script.headers.get('content-encoding')).toBe('br');
  expect(script.headers.get('cache-control')).toContain('immutable');
  const plain = await fetch(`${url}/ui/assets/main-1a2b.js`, { headers: { 'Accept-Encoding': 'identity' } });
  expect(plain.headers.get('content-encoding')).toBeNull();
  expect((await fetch(`${url}/ui/assets/main-old.js`)).status).toBe(404);
});

test('adds X-Forwarded-Prefix to the redirect and to the URLs of a page, and rejects an invalid one', async () => {
  const get = (path: string, prefix: string) =>
    fetch(url + path, { headers: { 'X-Forwarded-Prefix': prefix }, redirect: 'manual' });
  expect((await get('/', '/ops/mesos/')).headers.get('location')).toBe('/ops/mesos/ui/');
  const page = await get('/ui/tasks', '/ops/mesos');
  expect(await page.text()).toContain('href="/ops/mesos/ui/icon.svg"');
  expect(page.headers.get('etag')).not.toBe((await get('/ui/tasks', '/')).headers.get('etag'));
  for (const prefix of ['mesos', '//mesos', '/a"b', '/..']) {
    expect((await get('/ui/', prefix)).status).toBe(400);
    expect((await get('/', prefix)).headers.get('location')).toBe('/ui/');
  }
});

test('returns 304 for a matching ETag', async () => {
  const tag = (await fetch(`${url}/ui/`)).headers.get('etag') ?? '';
  const again = await fetch(`${url}/ui/`, { headers: { 'If-None-Match': tag } });
  expect([again.status, await again.text()]).toEqual([304, '']);
});

test('calls onPage only for requests that accept HTML', async () => {
  onPage.mockClear();
  await fetch(`${url}/ui/`);
  expect(onPage).not.toHaveBeenCalled();
  await fetch(`${url}/ui/`, { headers: { Accept: 'text/html,*/*' } });
  expect(onPage).toHaveBeenCalledOnce();
});

test('returns 404 with a build hint if the web UI was not built', async () => {
  const router = new Router([]);
  new WebFiles({ directory: join(directory, 'none'), onPage }).addRoutes(router);
  const other = new HttpServer({ router, hostGuard: createHostGuard([]), logger: silentLogger });
  const { port } = await other.listen({ ip: '127.0.0.1', port: 0 });
  const answer = await fetch(`http://127.0.0.1:${port}/ui/`);
  expect([answer.status, await answer.text()]).toEqual([
    404,
    'This mesoctl was built without its web UI: npm run build',
  ]);
  await other.close(100);
});
