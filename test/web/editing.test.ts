/**
 * The editor and the pages of secrets, volumes and routes. The browser reaches only a follower, through nginx and below
 * a path prefix.
 */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { WebSocketRoute } from 'playwright-core';
import { afterAll, beforeAll, expect } from 'vitest';
import { CommandHost } from '../e2e/cli-process.js';
import { SecuredCluster } from '../harness/secured-cluster.js';
import { type Browser, CASE_MS, visit } from './browser.js';
import { findEditor, readEditor } from './code-editor.js';
import { checkAppearance, createWebTest } from './fixture.js';
import { setUpProxiedCluster } from './proxied-cluster.js';
import { EXPECTED, signIn } from './real-apps.js';

const POLL = { timeout: 30_000, interval: 200 };
const SHOP = `id: shop/web
cmd: echo started; sleep 1000
cpus: 0.1
mem: 64
ports: { http: 0 }
routes: [https://shop.example.com]
env: { MODE: blue, PASSWORD: { secret: shop/db } }
files: { site.conf: { content: "one\\r\\ntwo\\n" }, key: { secret: shop/db } }
`;

const test = createWebTest();
const commands = new CommandHost();
const logDir = mkdtempSync(join(tmpdir(), 'mesoctl-editing-'));
const auditLog = () => readFileSync(join(logDir, 'audit.log'), 'utf8');
const auditOf = (user: string) =>
  auditLog()
    .split('\n')
    .filter((line) => line.includes(`"${user}"`))
    .join('\n');
const signal = () => AbortSignal.timeout(POLL.timeout);
let secured: SecuredCluster;
let cluster: Awaited<ReturnType<typeof setUpProxiedCluster>>;

beforeAll(async () => {
  const masterArgs = [
    '--services',
    '--services-port',
    '0',
    '--cluster',
    'prod',
    '--audit-log',
    join(logDir, 'audit.log'),
  ];
  secured = await SecuredCluster.start({ masters: 3, masterArgs, agentArgs: ['--hostname', 'node-1'] });
  cluster = await setUpProxiedCluster(secured, commands);
  await cluster.run('secret', 'set', 'shop/db', '--generate');
  await cluster.deploy(SHOP);
}, CASE_MS);

afterAll(async () => {
  await commands.stop();
  await secured?.stop();
  rmSync(logDir, { recursive: true });
});

async function open(browser: Browser, path: string, user = 'ann') {
  const { errors, messages, page } = await visit(browser, cluster.url + path, { ignoreHTTPSErrors: true });
  page.setDefaultTimeout(POLL.timeout);
  page.on('dialog', (dialog) => void dialog.accept());
  await signIn(page, user);
  const editor = findEditor(page);
  const press = (name: string) => page.getByRole('button', { name, exact: true }).click();
  const see = (text: RegExp | string) =>
    expect
      .poll(async () => (await page.locator('body').allInnerTexts()).join().replaceAll(/\s+/g, ' '), POLL)
      .toMatch(text);
  // A page shows its forms before it has connected, and rejects their requests until then.
  const untilConnected = () => see(/\bLive\b/);
  await untilConnected();
  return {
    page,
    messages,
    editor,
    press,
    see,
    follow: (name: string) => page.getByRole('link', { name, exact: true }).first().click(),
    unexpectedErrors: () => errors.filter((error) => !EXPECTED.test(error)),
    async review(text: string, expected: RegExp | string) {
      await untilConnected();
      await editor.fill(text);
      await press('Review changes');
      await see(expected);
    },
  };
}

test('links, reloads, downloads, the terminal and the fallback transport work below the prefix', async ({ web }) => {
  const { follow, messages, page, press, see, unexpectedErrors } = await open(web.browser, '');
  expect(page.url()).toBe(`${cluster.url}/ui/`);
  await page.goto(`${cluster.url}/ui/apps/shop%2Fweb`);
  await follow('Log');
  await page.reload();
  const [download] = await Promise.all([page.waitForEvent('download'), follow('Save stdout')]);
  expect(readFileSync(await download.path(), 'utf8')).toContain('started');
  await press('Terminal');
  const terminal = page.frameLocator('iframe[title=Terminal]');
  await terminal.locator('.xterm-rows', { hasText: /\S/ }).waitFor();
  await terminal.getByRole('textbox').pressSequentially('echo answer-$((6 * 7))\n');
  await terminal.locator('.xterm-rows', { hasText: 'answer-42' }).waitFor();
  expect(messages.join()).toContain('answer-42');

  await page.routeWebSocket(/socket/, (socket) => socket.close());
  await Promise.all([page.waitForResponse(`${cluster.url}/ui/stream`), page.goto(`${cluster.url}/ui/routes`)]);
  await see(/shop.example.com shop\/web 1 .*ingress/);
  await checkAppearance(page, 'routes');
  const [session] = (await page.context().cookies()).map(({ name, value }) => `${name}=${value}`);
  const { key } = JSON.parse(await page.evaluate(() => String(localStorage.getItem('mesoctl-session/mesos'))));
  const headers = { Cookie: String(session), 'Mesoctl-Key': key };
  const sessionStatus = async () =>
    (await page.request.post(`${cluster.url}/api/mesoctl/v1/pass`, { headers })).status();
  expect(await sessionStatus()).toBe(200);
  await press('Sign out ann');
  await expect.poll(sessionStatus, POLL).toBe(401);
  await see('Sign in to');
  expect(await page.context().cookies()).toEqual([]);
  expect(unexpectedErrors()).toEqual([]);
});

test('a new app is validated, planned as by app deploy, and never replaces an existing one', async ({ web }) => {
  const { editor, follow, messages, page, press, review, unexpectedErrors } = await open(web.browser, '/ui/apps');
  await follow('New app');
  const template = 'kind: app\nname: hello\ncmd: sleep 1000\nhealth: { cmd: "true" }\n';
  await review('id: a\ncmd: x\ncpus: many\nmem: [1]', /Line 3 ?: .*Line 4 ?: /);
  await press('Line 3');
  await editor.pressSequentially('cpus: 1');
  expect(await readEditor(page)).toBe('id: a\ncmd: x\ncpus: 1\nmem: [1]');
  await review('kind: app\nname: a\ncmd: x\nmem: 64\nreplicas: 2', /Line 4 ?: .*needs a unit.*Line 5 ?: .*instances/);
  await checkAppearance(page, 'editor-errors');
  await review(
    `id: a\ncmd: x\nfiles: { a: { from: ${cluster.write('local', 'text of a local file')} } }`,
    /Line 3 ?: only "mesoctl app deploy" reads local files/,
  );
  expect(messages.join()).not.toContain('text of a local file');
  await review('kind: app\nname: a\nbuild: .', /Line 3 ?: build: only the command line builds images/);
  await review(
    `${template}env:\n  DB_PASSWORD: { secret: db-password }`,
    /Line 6 ?: env.DB_PASSWORD: no secret db-password/,
  );
  await review(`${template}---\n${SHOP}`, 'takes one definition');
  await review('id: shop/web\ncmd: x', 'app shop/web already exists');
  await review(template, (await cluster.deploy(template, '--dry-run')).trim());
  expect(await cluster.services.app('/hello', signal())).toBeUndefined();
  await press('Deploy to prod');
  await page.waitForURL(`${cluster.url}/ui/apps/hello`);
  await expect.poll(() => auditOf('ann'), POLL).toMatch(/POST.*\/hello/);
  expect(unexpectedErrors()).toEqual([]);
});

test('an edit survives navigation and a lost connection, and does not overwrite a concurrent change', async ({
  web,
}) => {
  const { editor, follow, page, press, review, see } = await open(web.browser, '/ui/apps/shop%2Fweb');
  const stored = async () => (await cluster.services.app('/shop/web', signal()))?.spec;
  const before = await stored();
  await follow('Edit');
  const original = await readEditor(page);
  await review(`${original}# A comment.`, 'web: no changes');
  expect(await page.getByRole('button', { name: 'Deploy to' }).count()).toBe(0);
  await review(original.replace('name: shop/web', 'name: other'), 'the name must remain shop/web');
  const edited = original.replace('mem: 64', 'mem: 96');
  await editor.fill(edited);
  await follow('Secrets');
  await page.goBack();
  const sockets: WebSocketRoute[] = [];
  await page.routeWebSocket(/socket/, (socket) => void sockets.push(socket.connectToServer()));
  await page.reload();
  await see('Live');
  await page.context().setOffline(true);
  for (const socket of sockets) await socket.close();
  await see('Showing stale data');
  await press('Review changes');
  await page.getByRole('region', { name: 'Plan', exact: true }).getByText('The master is not responding').waitFor();
  await page.context().setOffline(false);
  await page.getByText('Showing stale data').waitFor({ state: 'detached' });
  expect(await readEditor(page)).toBe(edited);

  // The page shows the plan and the warning that the command prints.
  const [summary = '', warning = ''] = (await cluster.deploy(edited, '--dry-run')).trim().split('\n');
  await review(edited, summary);
  expect(warning).toContain('neither a health check');
  await see(warning.replace('shop/web: warning: ', ''));
  await checkAppearance(page, 'editor-plan');
  await cluster.run('app', 'scale', 'shop/web', '2');
  await press('Deploy to prod');
  await see(/was changed while you were editing.*-instances: 1 \+instances: 2/);
  expect(await stored()).toEqual({ ...before, instances: 2 });
  await checkAppearance(page, 'editor-conflict');
  await editor.fill(edited.replace('instances: 1', 'instances: 2'));
  await press('Compare with the current version');
  await press('Deploy to prod');
  await follow('Edit');
  await see('YAML or JSON');
  expect(await stored()).toEqual({ ...before, instances: 2, mem: 96 });
});

test('an edit replaces a paused deployment only with consent, and removes the keys that it omits', async ({ web }) => {
  const app = 'kind: app, name: stuck, cmd: sleep 1000';
  await cluster.deploy(`{ ${app} }`);
  await cluster.deploy(`{ ${app}, env: { A: b }, rollout: { canary: 1, min_healthy: 0s } }`);
  const { page, press, review, see } = await open(web.browser, '/ui/apps/stuck/edit');
  await review(`{ ${app} }`, '-rollout:');
  expect(await page.getByRole('button', { name: 'Deploy to' }).isDisabled()).toBe(true);
  await page.getByLabel('Replace the deployment').check();
  await see('mesoctl app deploy FILE --force');
  await press('Deploy to prod');
  await expect.poll(() => cluster.services.app('/stuck', signal()), POLL).toMatchObject({ ready: 1, deployments: [] });
});

test('a job is created and edited, and the scheduler rejects a write that is based on an old version', async ({
  web,
}) => {
  const { editor, follow, page, press, review, see } = await open(web.browser, '/ui/jobs');
  await follow('New job');
  await editor.fill('kind: job\nname: report\nschedule: "0 3 * * *"\ncmd: date');
  await editor.press('Control+Enter');
  await see('report: new job, next at');
  await press('Save to prod');
  await follow('Edit');
  const first = await cluster.services.job('report', signal());
  const original = await readEditor(page);
  await editor.fill('  a:');
  await editor.pressSequentially('\nb');
  expect(await readEditor(page)).toBe('  a:\n  b');
  await press('Discard…');
  await press('Discard the draft');
  await press('Review changes');
  await see('report: no changes');
  await review(original.replace('cmd: date', 'cmd: uptime'), 'report: changed job');
  await checkAppearance(page, 'editor-job');
  await press('Save to prod');
  await page.waitForURL(/jobs\/report$/);
  const put = (if_version?: string | null) =>
    cluster.services.native.apply({ documents: [{ kind: 'job', name: 'report', cmd: 'true' }], if_version }, signal());
  await expect(put(first?.version)).rejects.toThrow('modified concurrently');
  await expect(put(null)).rejects.toThrow('already exists');
  expect((await cluster.services.job('report', signal()))?.spec.run.cmd).toBe('uptime');
});

test('a job is submitted with one button, and its page shows the log as text', async ({ web }) => {
  const { page, press, see, unexpectedErrors } = await open(web.browser, '/ui/new-job');
  const fields = { Name: 'once', Image: '', Command: 'echo "<b>answer: $((6 * 7))</b>"' };
  for (const [name, value] of Object.entries(fields)) await page.getByLabel(name, { exact: true }).fill(value);
  await press('Run the job');
  await page.getByRole('region', { name: 'Log of the last run' }).getByText('<b>answer: 42</b>').waitFor();
  await see('Succeeded');
  await checkAppearance(page, 'job-log');
  expect(unexpectedErrors()).toEqual([]);
});

test("the editor warns that a project's next deployment overwrites a change to its service", async ({ web }) => {
  const file = cluster.write('docs.yaml', '{ kind: project, name: docs, services: { web: { cmd: sleep 1000 } } }');
  await cluster.run('project', 'deploy', '-f', file, '--detach');
  await expect.poll(() => cluster.services.app('/docs/web', signal()), POLL).toBeDefined();
  const { page, review } = await open(web.browser, '/ui/apps/docs%2Fweb/edit');
  const edited = (await readEditor(page)).replace('1000', '2000');
  await review(edited, 'The next deployment of the project docs overwrites this change');
});

test('a secret is created, changed, rolled back and deleted, and its value is never shown or logged', async ({
  web,
}) => {
  const { follow, messages, page, press, see, unexpectedErrors } = await open(web.browser, '/ui/secrets');
  const field = (name: RegExp) => page.getByRole('dialog').getByLabel(name);
  const stored = async () => Buffer.from((await cluster.client.readSecret({ name: 'api/key' })).value);
  const value = Buffer.from('confidential\nzwölf');
  await press('New secret…');
  await field(/^Name/).fill('shop/db');
  await press('Save the secret');
  await see('The value is empty');
  await field(/^Value/).fill(`${value}\n`);
  await press('Save the secret');
  await see('secret shop/db already exists');
  expect(await page.content()).not.toContain('confidential');
  await checkAppearance(page, 'secret-new');
  await field(/^Name/).fill('api/key');
  await press('Save the secret');
  await see('Created the secret api/key. Apps, jobs and projects in the default roles may use it.');
  await cluster.deploy('{ id: billing, cmd: sleep 1000, cpus: 0.1, env: { KEY: { secret: api/key } } }');
  await see('api/key 1 billing');
  await checkAppearance(page, 'secrets');

  await follow('api/key');
  await press('Change…');
  await see('Restarts 1 app: billing');
  const buffer = Buffer.from([0, 255, 10]);
  await field(/file/).setInputFiles({ name: 'key', mimeType: 'application/octet-stream', buffer });
  await press('Save the secret');
  await expect.poll(stored, POLL).toEqual(buffer);
  await press('Roll back…');
  await press('Restore version 1');
  await see('rollback to 1');
  await press('Change…');
  await field(/^Roles/).fill('*, marathon, web');
  await press('Save the secret');
  await see(/The value of api\/key is unchanged\. Only .* in the roles \*, marathon, web may/);
  expect(await stored()).toEqual(value);
  await checkAppearance(page, 'secret');

  await press('Delete…');
  await field(/to confirm/).fill('api/key');
  await press('Delete the secret');
  await see('it is used by billing');
  await field(/although/).check();
  await press('Delete the secret');
  await see('api/key is deleted');
  await expect(stored()).rejects.toMatchObject({ code: 'NOT_FOUND' });
  await expect.poll(() => auditOf('ann'), POLL).toMatch(/SET_SECRET.*DELETE_SECRET/s);
  const outputs = messages.join() + auditLog() + secured.daemons.logs();
  for (const text of ['confidential', value.toString('base64')]) expect(outputs).not.toContain(text);
  expect(unexpectedErrors()).toEqual([]);
});

test('an orphaned volume can be deleted, but not a volume that came into use during the confirmation', async ({
  web,
}) => {
  for (const volumes of ['data: 16', 'data: 16, wal: 8'])
    await cluster.deploy(`{ id: db, cmd: sleep 1000, cpus: 0.1, volumes: { ${volumes} } }`);
  await cluster.run('app', 'rollback', 'db');
  const { page, press, see, unexpectedErrors } = await open(web.browser, '/ui/volumes?all=true');
  await see(/1 of 2 volumes needs attention.*wal.*Orphaned db node-1 .*data In use/);
  await checkAppearance(page, 'volumes');
  await press('Delete…');
  await checkAppearance(page, 'volume-delete');
  await page.getByLabel('to confirm').fill('db');
  await cluster.run('app', 'scale', 'db', '0');
  await press('Delete the data');
  await expect
    .poll(() => page.locator('main tbody tr').allInnerTexts(), POLL)
    .toEqual([expect.stringContaining('data')]);

  await press('Delete…');
  await page.getByLabel('to confirm').fill('db');
  await cluster.run('app', 'scale', 'db', '1');
  await press('Delete the data');
  await see('is in use by a task');
  await press('Cancel');
  await page.getByRole('searchbox', { name: 'Filter' }).fill('orphaned');
  await see('No volumes match orphaned');
  expect(unexpectedErrors()).toEqual([]);
});

test('a view-only account has no editing buttons, and a role-bound account is limited to its role', async ({ web }) => {
  const viewer = await open(web.browser, '/ui/new-app', 'vic');
  await viewer.see('requires level deploy or operate');
  for (const path of ['apps', 'apps/shop%2Fweb', 'secrets', 'secrets/shop%2Fdb']) {
    await viewer.page.goto(`${cluster.url}/ui/${path}`);
    await viewer.see('shop/web');
    expect(await viewer.page.locator('.btn', { hasText: /^(New|Edit|Change)/ }).count()).toBe(0);
  }
  const { follow, page, review, see } = await open(web.browser, '/ui/apps/shop%2Fweb/edit', 'eve');
  await see('no app shop/web');
  await follow('Secrets');
  await see('No secrets yet');
  await page.goto(`${cluster.url}/ui/new-app`);
  await review('{ id: lab/a, cmd: x, role: "*" }', 'mesoctl whoami');
  await review('{ id: lab/a, cmd: x }', '+role: lab');
});
