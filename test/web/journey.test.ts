/**
 * A team's everyday work on a secured cluster, done in a browser alone. After the setup, the test runs no command and
 * calls no API: it only uses the web UI and the site that it has deployed. Each step builds on the previous ones.
 */
import type { Browser as Chromium, Locator, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, vi } from 'vitest';
import { createSteps } from '../harness/steps.js';
import { Load } from '../services/load.js';
import { startBrowser, until, type Visit, visit } from './browser.js';
import { checkAppearance, saveScreenshot } from './fixture.js';
import {
  ADMIN,
  AGENTS,
  COMPOSE_FILE,
  DB_PASSWORD,
  ENV_FILE,
  type JourneyCluster,
  SITE_URL,
  startJourneyCluster,
  UI_URL,
} from './journey-cluster.js';
import { EXPECTED } from './real-apps.js';

const STEP_TIMEOUT_MS = 600_000;
const ACTION_TIMEOUT_MS = 180_000;
const REQUESTS_PER_SECOND = 10;
const COLLEAGUE = { name: 'cleo', password: 'password-of-the-colleague' };

vi.setConfig({ testTimeout: STEP_TIMEOUT_MS, hookTimeout: STEP_TIMEOUT_MS });

let cluster: JourneyCluster;
let chromium: Chromium;
let ui: Visit;
/** The administrator's tab, and the tab of the deployed site. */
let page: Page;
let site: Page;
let databaseHost: string;

beforeAll(async () => {
  cluster = await startJourneyCluster();
  chromium = await startBrowser();
});

afterAll(async () => {
  await chromium?.close();
  await cluster?.stop();
});

const declareStep = createSteps();

/** A failure is reported with the text of the page and the daemons' logs. */
function step(title: string, body: () => Promise<void>): void {
  declareStep(title, () =>
    body().catch(async (cause: unknown) => {
      const shown = await saveScreenshot(page, 'journey-failure').then(() => textOf(page.locator('body')), String);
      throw new Error(`${cause}\n\nThe page shows:\n${shown}\n${cluster.logs()}`, { cause });
    }),
  );
}

const press = (name: string, within: Page | Locator = page) =>
  within.getByRole('button', { name, exact: true }).click();
const follow = (name: string, within: Page | Locator = page.getByRole('main')) =>
  within.getByRole('link', { name, exact: true }).first().click();
const openSection = (name: string) =>
  page
    .getByRole('navigation')
    .getByRole('link', { name: new RegExp(`^${name}`) })
    .first()
    .click();
const region = (name: string) => page.getByRole('region', { name, exact: true });
const textOf = async (element: Locator) => (await element.textContent()) ?? '';
const dialog = () => page.getByRole('dialog');
const untilReleased = (number: number) => page.getByText(`Release ${number} succeeded`).waitFor();

async function signIn({ name, password }: { readonly name: string; readonly password: string }): Promise<Visit> {
  const opened = await visit(chromium, `${UI_URL}/`, { ignoreHTTPSErrors: true });
  opened.page.context().setDefaultTimeout(ACTION_TIMEOUT_MS);
  await opened.page.locator('input[name=name]:focus').fill(name);
  await opened.page.getByLabel('Password').fill(password);
  await press('Sign in', opened.page);
  await opened.page
    .getByRole('button', { name: `Sign out ${name}` })
    .first()
    .waitFor();
  return opened;
}

async function openProject(): Promise<void> {
  await openSection('Projects');
  await follow('shop');
}

async function deploy(release: number): Promise<void> {
  await press('Review changes');
  await page.getByRole('button', { name: /^Deploy to / }).click();
  await untilReleased(release);
}

async function setVariable(name: string, value: string, release: number): Promise<void> {
  await follow('Edit');
  await page.getByRole('group', { name: 'web' }).getByLabel(name, { exact: true }).fill(value);
  await deploy(release);
}

/** Reloads the site until it shows this heading and exactly these rows of the database. */
async function expectSite(heading: string, entries: readonly string[]): Promise<void> {
  const read = async () => {
    await site.goto(SITE_URL);
    return site.locator('h1, li').allInnerTexts();
  };
  await expect.poll(read, { timeout: ACTION_TIMEOUT_MS, interval: 500 }).toEqual([heading, ...entries]);
}

async function addEntry(text: string): Promise<void> {
  await site.getByLabel('Entry').fill(text);
  await press('Add', site);
  await site.getByRole('listitem').getByText(text).waitFor();
}

step('signs in', async () => {
  ui = await signIn(ADMIN);
  page = ui.page;
});

step('deploys a Compose file with PostgreSQL and its .env', async () => {
  await openSection('Projects');
  await follow('New project');
  await page.getByRole('textbox', { name: 'Definition as YAML' }).fill(COMPOSE_FILE);
  await page.getByLabel('.env', { exact: true }).fill(ENV_FILE);
  await deploy(1);
});

step("opens the project's URL, and writes a row", async () => {
  const link = region('URLs').getByRole('link', { name: new URL(SITE_URL).host });
  [site] = await Promise.all([page.context().waitForEvent('page'), link.click()]);
  await site.waitForURL(SITE_URL);
  await expectSite('Welcome', []);
  await addEntry('first entry');
});

step('changes a variable', async () => {
  await setVariable('GREETING', 'Good morning', 2);
  await expectSite('Good morning', ['first entry']);
});

step('reads the logs of both services', async () => {
  await addEntry('second entry');
  await press('Logs');
  await page.getByRole('log').getByText('new entry: second entry').waitFor();
  await page.getByRole('log').getByText('ready to accept connections').first().waitFor();
});

step('rolls back a release that uses the wrong database', async () => {
  await setVariable('DATABASE_URL', `postgres://postgres:${DB_PASSWORD}@db/template1`, 3);
  await expectSite('Good morning', []);
  await press('Roll back…');
  await press('Roll back', dialog());
  await untilReleased(4);
  await expectSite('Good morning', ['first entry', 'second entry']);
});

step("sets up backups as the volume's page advises", async () => {
  await openSection('Volumes');
  await follow('shop:data');
  await follow('Secrets', region('Backups'));
  await press('New secret…');
  await dialog().getByLabel(/^Name/).fill('shop/backup');
  await dialog()
    .getByLabel(/^Value/)
    .fill(cluster.backupSettings);
  await press('Save the secret');
  await dialog().waitFor({ state: 'detached' });

  await page.goBack();
  const key = await textOf(region('Backups').getByText(/^backup: /));
  await follow('Edit shop', region('Backups'));
  await page.getByRole('textbox', { name: 'Definition as YAML' }).press('Control+End');
  // The advised schedule could add a second backup while the test runs.
  await page.keyboard.insertText(`\n${key.replace(/cron: "[^"]*", /, '')}\n`);
  await deploy(5);
});

step('backs up the database', async () => {
  await openSection('Volumes');
  await follow('shop:data');
  await press('Back up now…');
  await dialog().getByText('mesoctl volume backup shop:data --init').waitFor();
  await press('Back up', dialog());
  await page.getByRole('heading', { name: /^The backup has succeeded/ }).waitFor();
  await page.getByRole('button', { name: 'Restore…' }).waitFor();
  databaseHost = await textOf(region('Details').getByRole('link', { name: /^a\d$/ }));
});

step('restores the backup, which lacks a later row', async () => {
  await addEntry('entry after the backup');
  await press('Restore…');
  await dialog()
    .getByLabel('to confirm')
    .fill(await textOf(dialog().locator('label code')));
  await checkAppearance(page, 'journey-restore');
  await press('Stop and restore', dialog());
  await page.getByRole('heading', { name: /^The restore has succeeded/ }).waitFor();
  await page.getByText('shop was started again.').waitFor();
  await checkAppearance(page, 'journey-restored');
  await openProject();
  await untilReleased(7);
  await expectSite('Good morning', ['first entry', 'second entry']);
});

step('adds a colleague, who signs in and sees the project', async () => {
  await openSection('Accounts');
  await press('Add a colleague…');
  await dialog().getByLabel('Name', { exact: true }).fill(COLLEAGUE.name);
  await dialog().getByLabel('Level', { exact: true }).selectOption('operate');
  for (const label of ['Password', 'Repeat it'])
    await dialog().getByLabel(label, { exact: true }).fill(COLLEAGUE.password);
  await press('Create the account', dialog());
  await press('Done', dialog());

  const colleague = await signIn(COLLEAGUE);
  await colleague.page.goto(`${UI_URL}/projects/shop`);
  await colleague.page.getByRole('link', { name: 'Edit', exact: true }).waitFor();
  await colleague.close();
});

step('drains the agent of a web instance without a failed request', async () => {
  const drained = AGENTS.find((name) => name !== databaseHost) ?? expect.unreachable();
  const backend = { host: new URL(SITE_URL).host, port: 80, taskId: 'the ingress' };
  const load = new Load({ next: () => backend }, REQUESTS_PER_SECOND);
  const untilMoreRequests = () => {
    const wanted = load.sent + 2 * REQUESTS_PER_SECOND;
    return until('more requests are sent', () => load.sent >= wanted);
  };
  load.start();
  try {
    await untilMoreRequests();
    await openSection('Agents');
    await page.getByRole('row').getByRole('link', { name: drained, exact: true }).click();
    await press('Drain…');
    await dialog().getByText('for 1 instance to move').waitFor();
    await dialog()
      .getByRole('button', { name: /^Drain / })
      .click();
    await page.getByRole('heading', { level: 1, name: `${drained} is drained` }).waitFor();
    await untilMoreRequests();
  } finally {
    await load.stop();
  }
  expect([...load.failures]).toEqual([]);
  expect([...load.answers.keys()]).toEqual([expect.stringContaining('second')]);
  await openProject();
  await page.getByText('3 of 3 instances ready').waitFor();
});

step('has caused no error in the browser', async () => {
  expect(ui.errors.filter((error) => !EXPECTED.test(error))).toEqual([]);
});
