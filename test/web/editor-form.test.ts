/** The short forms and the code editor, used by a team. The cluster has no agent, so no image is looked up or pulled. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect } from 'vitest';
import { parse } from 'yaml';
import { shellCommand } from '../../src/base/text/shell-word.js';
import type { DefinitionKind } from '../../src/views/web/definitions-protocol.js';
import { CommandHost } from '../e2e/cli-process.js';
import type { Browser } from './browser.js';
import { findEditor, readEditor } from './code-editor.js';
import { checkAppearance, createWebTest } from './fixture.js';
import { createSecuredWeb } from './secured-web.js';

const POLL = { timeout: 30_000, interval: 100 };
const HOSTILE = `<img src=x onerror="alert('x')">: no`;

const test = createWebTest();
const secured = createSecuredWeb({ services: true, team: () => ({ policy: { networks: ['bridge'] } }) });
const commands = new CommandHost();
const directory = mkdtempSync(join(tmpdir(), 'mesoctl-editor-form-'));

afterAll(async () => {
  await commands.stop();
  rmSync(directory, { recursive: true });
});

/** Runs a command as `sam`, and returns its output. */
async function run(...args: string[]): Promise<string> {
  const { master } = secured.cluster;
  const tokenFile = join(directory, 'token');
  writeFileSync(tokenFile, secured.accessOf('sam').authorization?.()?.replace('Bearer ', '') ?? '', { mode: 0o600 });
  const { status, stderr, stdout } = await commands.run(args, {
    MESOCTL_MASTER: `https://${master.address}`,
    MESOCTL_CA_FILE: join(master.workDir, 'security/ca.pem'),
    MESOCTL_TOKEN_FILE: tokenFile,
  });
  expect(status, stderr).toBe(0);
  return stdout;
}

async function readStored(kind: DefinitionKind, id: string) {
  return parse((await secured.value('sam', { ask: 'definition', kind, id })).text);
}

async function countRuns(job: string): Promise<number> {
  return JSON.parse(await run('job', 'show', job, '--json')).runs.length;
}

async function open(browser: Browser, path: string) {
  const { errors, page } = await secured.open(browser, 'sam', path);
  page.setDefaultTimeout(POLL.timeout);
  page.on('dialog', (dialog) => void dialog.accept());
  await page
    .getByText(/^Live\b/)
    .first()
    .waitFor();
  const field = (name: string) => page.getByLabel(name, { exact: true });
  const press = (name: string) => page.getByRole('button', { name, exact: true }).click();
  return {
    errors,
    page,
    field,
    press,
    see: (text: RegExp | string) => page.getByText(text).first().waitFor(),
    async fill(values: Readonly<Record<string, string>>) {
      for (const [name, value] of Object.entries(values)) await field(name).fill(value);
    },
    async deploy() {
      await press('Review changes');
      await page.getByRole('button', { name: /^Deploy to/ }).click();
      await page.waitForURL(/\/apps\/[^/]+$/);
    },
  };
}

test('a team deploys the defaults of both forms', async ({ web }) => {
  const { deploy, errors, page, press } = await open(web.browser, '/new-app');
  await findEditor(page).waitFor();
  await checkAppearance(page, 'form-new-app');
  await deploy();
  expect(await readStored('app', '/shop/hello')).toMatchObject({ role: 'shop', rollout: expect.any(Object) });
  await page.goto(page.url().replace(/apps\/.*/, 'jobs'));
  await page.getByRole('link', { name: 'New job' }).first().click();
  await press('Run the job');
  await page.waitForURL(/jobs\/shop.report$/);
  expect(await countRuns('shop/report')).toBe(1);
  expect(errors).toEqual([]);
});

test('the app form stores what app run stores, and an edit changes only its own keys', async ({ web }) => {
  const { deploy, errors, field, fill, page, press, see } = await open(web.browser, '/new-app');
  await fill({ Name: 'shop/form', Image: 'shop:1', Port: '8080', Instances: '2', URL: 'https://form.shop.test' });
  await fill({ 'Volume path': '/data', 'Volume size': '2G', CPUs: '0.5', Memory: '1G' });
  const variables = Object.entries({ NO: 'no', MODE: '010', PAGE: HOSTILE });
  for (const [index, [name, value]] of variables.entries()) {
    await press('Add a variable');
    await page.keyboard.type(name);
    await field(`Value of variable ${index + 1}`).fill(value);
  }
  await press('Add a secret');
  await page.keyboard.type('PASSWORD');
  await see(/Choose a secret for PASSWORD$/);
  await press('Review changes');
  await see('Choose a secret for PASSWORD, or remove its row.');
  await press('New secret 1');
  await page.getByRole('dialog').getByLabel(/^Name/).fill('shop/password');
  await page
    .getByRole('dialog')
    .getByLabel(/^Value/)
    .fill('confidential');
  await press('Save the secret');
  await expect.poll(() => readEditor(page), POLL).toContain('PASSWORD: { secret: shop/password }');
  expect(await page.evaluate(() => JSON.stringify(sessionStorage))).not.toContain('confidential');
  await checkAppearance(page, 'form-app');
  await deploy();
  await run(
    ...'app run shop/cli -d --image shop:1 --publish 8080 -n 2 --route https://cli.shop.test'.split(' '),
    ...'--cpus 0.5 --mem 1G --min-healthy 10s -v data:/data --volume-size 2G --secret PASSWORD=shop/password'.split(
      ' ',
    ),
    ...variables.flatMap((pair) => ['--env', pair.join('=')]),
  );
  const ofCommand = await readStored('app', '/shop/cli');
  expect(await readStored('app', '/shop/form')).toEqual({
    ...ofCommand,
    name: 'shop/form',
    routes: ['https://form.shop.test'],
  });

  await run('secret', 'set', 'shop/next', '--generate');
  const before = await readStored('app', '/shop/form');
  await press('Configuration');
  await checkAppearance(page, 'form-configuration');
  await page.getByRole('link', { name: 'Edit the configuration' }).click();
  await see(/The definition also sets .*rollout/);
  expect(await field('Value of variable 3').inputValue()).toBe(HOSTILE);
  expect(await field('Volume path').isEditable()).toBe(false);
  await fill({ Image: 'shop:2', 'Value of variable 2': '1.10' });
  await press('Remove variable 1');
  await field('Source of secret 1').selectOption('shop/next');
  await press('Review changes');
  await see(/^mesoctl app deploy FILE( --force)?$/);
  // The first deployment locks the app only until the scheduler regards it as failing for lack of agents.
  for (const consent of await field('Replace the deployment that is in progress').all()) await consent.check();
  await checkAppearance(page, 'form-edit');
  await page.getByRole('button', { name: /^Deploy to/ }).click();
  await page.waitForURL(/apps\/shop%2Fform$/);
  const env = { MODE: '1.10', PAGE: HOSTILE, PASSWORD: { secret: 'shop/next' } };
  expect(await readStored('app', '/shop/form')).toEqual({ ...before, image: 'shop:2', env });
  expect(await page.locator('main img').count()).toBe(0);
  expect(errors).toEqual([]);
});

test('the job form passes variables', async ({ web }) => {
  const { fill, page, press, see } = await open(web.browser, '/new-job');
  await press('Add a variable');
  await fill({ Name: 'shop/migrate', 'Name of variable 1': 'MODE', 'Value of variable 1': HOSTILE });
  await see('mesoctl app deploy FILE && mesoctl job run shop/migrate --detach');
  await press('Run the job');
  await page.waitForURL(/jobs\/shop.migrate$/);
  expect(await readStored('job', 'shop/migrate')).toMatchObject({ env: { MODE: HOSTILE } });
});

test('the form follows the text, and says what it cannot show', async ({ web }) => {
  const { field, page, press, see } = await open(web.browser, '/new-app');
  const text = 'kind: app\nname: a\nimage: { name: b, pull: always }\nports: [ 1, 2 ]\n';
  await findEditor(page).fill(text);
  await see('The form cannot show this value. Edit ports in the definition.');
  expect(await field('Port').isDisabled()).toBe(true);
  await field('Image').fill('');
  await field('Image').pressSequentially('c:1');
  expect(await readEditor(page)).toBe(text.replace('name: b', 'name: c:1'));
  for (const project of ['services:\n  web: { image: a }', 'kind: project\nname: a']) {
    await findEditor(page).fill(project);
    await page.getByRole('status').getByRole('link', { name: 'New project' }).waitFor();
  }
  await findEditor(page).fill('services:\n  web: { image: a }');
  await press('Review changes');
  await see('Deploy a project or Compose file under Projects > New project');
  await checkAppearance(page, 'form-compose');
});

test.for([
  { verb: 'run', button: 'Run the job', schedule: '', flags: ['--detach'], runs: 1 },
  { verb: 'schedule', button: 'Schedule the job', schedule: '0 0 29 2 *', flags: ['--cron', '0 0 29 2 *'], runs: 0 },
])('the job form does what its job $verb command does', async ({ button, flags, runs, schedule, verb }, { web }) => {
  const { errors, fill, page, press, see } = await open(web.browser, '/new-job');
  const Command = `echo ${HOSTILE}`;
  await fill({ Name: `shop/${verb}`, Image: 'tool:1', Command, CPUs: '2', Memory: '1G', GPUs: '1' });
  await fill({ 'Array size': '10', Schedule: schedule });
  const settings = [...flags, ...'--image tool:1 --cpus 2 --mem 1G --gpus 1 --array 0-9 --'.split(' '), Command];
  await see(shellCommand(['mesoctl', 'job', verb, `shop/${verb}`, ...settings]));
  await checkAppearance(page, `form-job-${verb}`);
  await press(button);
  await page.waitForURL(new RegExp(`jobs/shop.${verb}$`));
  await run('job', verb, `shop/${verb}-cli`, ...settings);
  const ofCommand = await readStored('job', `shop.${verb}-cli`);
  expect(await readStored('job', `shop.${verb}`)).toEqual({ ...ofCommand, name: `shop/${verb}` });
  expect(await countRuns(`shop/${verb}`)).toBe(runs);
  await press('Run now…');
  await see(`mesoctl job run shop/${verb} --detach`);
  expect(await page.locator('main img').count()).toBe(0);
  expect(errors).toEqual([]);
});

test('the master refuses a job from a viewer or another team, and never runs an existing job', async () => {
  const submit = (account: 'bob' | 'sam' | 'vic', keys: string) =>
    secured.request(account, {
      ask: 'deploy',
      kind: 'job',
      text: `{ kind: job, image: tool, ${keys} }`,
      isDryRun: false,
      force: false,
      startsRun: true,
    });
  expect((await submit('sam', 'name: shop/own')).value).toMatchObject({ outcome: 'applied' });
  expect((await submit('sam', 'name: shop/own, cmd: x')).error?.code).toBe('REFUSED');
  for (const account of ['vic', 'bob'] as const)
    for (const keys of ['name: shop/own, cmd: x', 'name: shop/new', 'name: intruder, role: shop'])
      expect((await submit(account, keys)).error?.code, `${account}: ${keys}`).toMatch(/NOT_ALLOWED|REFUSED/);
  expect(await countRuns('shop/own')).toBe(1);
  expect(await run('job', 'list')).not.toMatch(/shop.new|intruder/);
});

test('the master refuses an app, and the buttons of a job, to a viewer and another team', async () => {
  const deploy = (kind: DefinitionKind, keys: string) =>
    ({ ask: 'deploy', kind, text: `{ kind: ${kind}, image: tool, ${keys} }`, isDryRun: false, force: true }) as const;
  await secured.value('sam', deploy('app', 'name: shop/kept, instances: 0'));
  await secured.value('sam', deploy('job', 'name: shop/idle'));
  const readBoth = () => Promise.all([readStored('app', '/shop/kept'), readStored('job', 'shop.idle')]);
  const before = await readBoth();
  const requests = [
    ...['name: shop/kept', 'name: shop/added', 'name: intruder, role: shop'].map((keys) => deploy('app', keys)),
    ...(['run', 'delete'] as const).map(
      (action) => ({ ask: 'changeJob', job: 'shop.idle', change: { action } }) as const,
    ),
  ];
  for (const account of ['vic', 'bob'] as const)
    for (const request of requests) {
      const { error } = await secured.request(account, request);
      expect.soft(error?.code, `${account}: ${JSON.stringify(request)}`).toMatch(/^(NOT_ALLOWED|NOT_FOUND|REFUSED)$/);
    }
  expect([await readBoth(), await countRuns('shop/idle')]).toEqual([before, 0]);
  expect(await run('app', 'list')).not.toMatch(/shop.added|intruder/);
});

test('the editor completes and checks keys with the keyboard alone, within the security policy', async ({ web }) => {
  const { errors, page, see } = await open(web.browser, '/new-app');
  const { keyboard } = page;
  const suggestions = () => page.getByRole('listbox').getByRole('option').allInnerTexts();
  const accept = (expected: string) =>
    expect
      .poll(async () => {
        // CodeMirror ignores a choice just after its list has opened.
        await page.getByRole('listbox').getByRole('option', { selected: true }).click();
        return readEditor(page);
      }, POLL)
      .toContain(expected);
  await findEditor(page).fill('kind: app\nname: a\n');
  await keyboard.type('rollo');
  await expect.poll(suggestions, POLL).toEqual(['rollout']);
  await see('Controls how an update replaces the instances');
  await checkAppearance(page, 'editor-completion');
  await accept('rollout: ');
  await keyboard.type('{ on_failure: ');
  await keyboard.press('Control+Space');
  await expect.poll(suggestions, POLL).toEqual(['none', 'pause', 'rollback']);
  await keyboard.press('Escape');
  // These letters are also shortcuts of the page.
  await keyboard.type('"g t / ?" }');
  await see('Line 3: rollout.on_failure: expected "none" or "pause" or "rollback"');
  await findEditor(page).fill('kind: app\nname: a\nroutes:\n  - url: a\n    ');
  await keyboard.press('Control+Space');
  await expect.poll(suggestions, POLL).toEqual(['listen', 'middlewares', 'port', 'strip_path']);
  await findEditor(page).fill('kind: app\nname: a\nhealth:\n  htp: /\nmem: 64');
  await see('Line 4: health.htp: unknown key. Did you mean "http"? (and 1 more');
  await keyboard.press('F8');
  await page.locator('.cm-diagnostic').first().waitFor();
  await checkAppearance(page, 'editor-checks');
  await findEditor(page).fill(`kind: app\nname: a\n${JSON.stringify(HOSTILE)}: 1`);
  await see(`Line 3: ${HOSTILE}: unknown key`);
  await keyboard.press('Tab');
  expect(await page.locator(':focus').textContent()).toBe('Review changes');
  expect(await page.locator('style, main img[src=x]').count()).toBe(0);
  expect(errors).toEqual([]);
});

test('a text area replaces the editor if its code cannot be loaded', async ({ web }) => {
  const { deploy, field, page, see } = await open(web.browser, '/apps');
  await page.route(/code-editor/, (route) => route.abort());
  await page.getByRole('link', { name: 'New app' }).first().click();
  await see('The code editor did not load');
  await findEditor(page).fill('kind: app\nname: shop/plain\nimage: a\nenv:\n  A: b');
  await findEditor(page).pressSequentially('\nC: d');
  await field('Image').fill('b');
  await checkAppearance(page, 'editor-plain');
  await deploy();
  expect(await readStored('app', '/shop/plain')).toMatchObject({ image: 'b', env: { A: 'b', C: 'd' } });
});
