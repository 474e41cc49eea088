/**
 * The pages of volumes on a secured cluster. Volumes, apps and projects are real. The test answers the requests for
 * backups itself, so that it decides when and how a restore ends. journey.test.ts restores a real backup.
 */
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { beforeAll, expect } from 'vitest';
import type { VolumesReport } from '../../src/services/api/reports.js';
import { shortInstanceId } from '../../src/views/fields/services/app-volumes.js';
import type { VolumeUser } from '../../src/views/fields/services/backup-commands.js';
import type { BackupList, BackupRequest, RestorePlan, VolumeOperation } from '../../src/views/web/backups-protocol.js';
import type { RequestErrorInfo } from '../../src/views/web/protocol.js';
import { serve } from '../harness/project-cluster.js';
import { type Browser, CASE_MS, until } from './browser.js';
import { checkAppearance, createWebTest } from './fixture.js';
import { createSecuredWeb } from './secured-web.js';

const HOSTILE = '<img src=x onerror=alert(1)>';
const BACKUP = {
  id: '0cc46918',
  at: Date.UTC(2026, 0, 2),
  app: 'shop:data',
  instance: 'a',
  volume: 'data',
  bytes: 5e6,
};
const RESTORE = `mesoctl volume restore shop ${BACKUP.id} --replace`;
const SHOP: VolumeUser = { kind: 'project', name: 'shop' };
const NOTES: VolumeUser = { kind: 'app', name: 'notes', instances: 1 };

const test = createWebTest();
const secured = createSecuredWeb({ services: true, agents: 1, agentArgs: ['--disk-watch-interval', '1s'] });

async function findVolume(appId: string) {
  const { text } = await secured.askScheduler('sam', '/mesoctl/v1/volumes');
  return (JSON.parse(text) as VolumesReport).volumes.find((one) => one.appId === appId);
}

const untilState = (appId: string, state: string | undefined) =>
  until(`the volume of ${appId} is ${state}`, async () => (await findVolume(appId))?.state === state);
const press = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).click();
const activityOf = (page: Page) => page.getByRole('region', { name: 'Latest backup or restore' });

beforeAll(async () => {
  await secured.value('sam', { ask: 'setSecret', name: 'shop/backup', base64: 'eA==', roles: ['shop'] });
  await until('the scheduler responds', async () => (await secured.askScheduler('sam', '/v2/apps')).status === 200);
  const quick = { role: 'shop', grace: '1s' };
  const project = {
    kind: 'project',
    name: 'shop',
    role: 'shop',
    release: { stable_for: '1s' },
    backup: { secret: 'shop/backup' },
    volumes: { data: '64M', wal: '8M' },
    services: {
      db: serve('db', { volumes: { data: 'data', wal: 'wal' } }),
      reports: serve('reports', { volumes: { input: 'data' } }),
    },
  };
  const app = { kind: 'app', name: 'notes', ...serve('notes', quick), volumes: { data: '16M' } };
  for (const document of [project, app]) {
    const { status, text } = await secured.askScheduler('sam', '/mesoctl/v2/apply', { documents: [document] });
    expect(status, text).toBeLessThan(300);
  }
  await untilState('/shop:data', 'in-use');
  await untilState('/notes', 'in-use');
  const { id } = (await findVolume('/shop:data')) ?? expect.unreachable();
  const { workDir } = secured.cluster.daemons.agents[0] ?? expect.unreachable();
  writeFileSync(join(workDir, 'volumes/roles/shop', id, 'file'), randomBytes(3 * 1024 ** 2));
}, CASE_MS);

/** Opens a volume's page as its team's operator, and answers the page's requests for backups, or fails them after `fail`. */
async function openWithFakeBackups(
  browser: Browser,
  reference: string,
  list: Omit<BackupList, 'command'>,
  user: VolumeUser,
  planned: Partial<RestorePlan> = {},
) {
  const { errors, page } = await secured.open(browser, 'sam', '/volumes', { timezoneId: 'Asia/Kolkata' });
  const requests: BackupRequest[] = [];
  const failures = new Map<string, RequestErrorInfo>();
  let operation: VolumeOperation | undefined;
  const begin = (kind: VolumeOperation['kind']) => {
    const id = String(requests.length);
    operation = { id, kind, state: 'running', startedAt: Date.now(), lines: [], progress: '1M of 5M', command: '' };
    return operation;
  };
  const plan: RestorePlan = {
    text: `Replace the data of ${reference}?`,
    items: [HOSTILE],
    name: 'the-name',
    warnings: [`A warning ${HOSTILE}`],
    targets: [],
    mustStop: [user],
    leftStopped: [],
    needsAgent: false,
    command: RESTORE,
    ...planned,
  };
  const responses: Readonly<Record<string, () => unknown>> = {
    listBackups: () => list,
    planRestore: () => plan,
    backUpVolume: () => begin('backup'),
    restoreBackup: () => begin('restore'),
    startVolumeUsers: () => ({ started: [user] }),
    volumeOperation: () => ({ operation }),
  };
  await page.routeWebSocket(/socket/, (socket) => {
    const server = socket.connectToServer();
    socket.onMessage((message) => {
      const { id, question } = JSON.parse(String(message));
      const respond = responses[question?.ask];
      if (respond === undefined) return server.send(message);
      requests.push(question);
      const error = failures.get(question.ask);
      socket.send(JSON.stringify(error ? { type: 'refusal', id, error } : { type: 'answer', id, value: respond() }));
    });
  });
  await page.reload();
  await page.getByRole('link', { name: reference }).first().click();
  return {
    errors,
    page,
    requestsFor: (name: BackupRequest['ask']) => requests.filter(({ ask }) => ask === name),
    fail(name: BackupRequest['ask'], message: string) {
      failures.set(name, { code: 'INTERNAL', message, suggestions: [] });
    },
    finish(outcome: Partial<VolumeOperation>) {
      operation = operation && { ...operation, ...outcome };
    },
  };
}

test('shows the services that mount a shared volume, and its used space', async ({ web }) => {
  const { errors, page } = await secured.open(web.browser, 'vic', '/volumes?filter=reports');
  const row = page.locator('main tbody tr');
  await row.filter({ hasText: /3\sM.*64\sM.*never/ }).waitFor();
  expect(await row.getByRole('cell').nth(2).getByRole('link').allInnerTexts()).toEqual(['shop/db', 'shop/reports']);
  await checkAppearance(page, 'volume-list');
  await row.getByRole('link', { name: 'shop:data' }).click();
  await page.getByText('3M of 64M').waitFor();
  await page.getByText('shop/reports at input').waitFor();
  await page.getByText('requires the level operate').waitFor();
  expect(await page.getByRole('button', { name: /Back up|Delete|Restore/ }).count()).toBe(0);
  expect(errors).toEqual([]);
});

test('hides a volume and its use from another team, and shows a hostile name as text', async ({ web }) => {
  const { agentId, id, role } = (await findVolume('/shop:data')) ?? expect.unreachable();
  const key = `${agentId} ${role} ${id}`;
  const usage = { ask: 'volumeUsage', agents: [agentId], all: true } as const;
  await until('the volume is measured', async () => key in (await secured.value('sam', usage)));
  expect(await secured.value('bob', usage)).toEqual({});
  expect((await secured.request('bob', { ask: 'measureVolume', key })).error?.code).toBe('NOT_FOUND');
  const { page } = await secured.open(web.browser, 'bob', '/volumes/shop%3Adata');
  await page.getByText('No such volume').waitFor();
  await page.goto(new URL(encodeURIComponent(HOSTILE), page.url()).href);
  await page.getByRole('heading', { level: 1, name: HOSTILE }).waitFor();
});

test('names the backup before a loss, and offers to accept the loss with the next backup', async ({ web }) => {
  const backups = [{ ...BACKUP, id: '5e1f00aa', loss: `was emptied after backup ${BACKUP.id}` }, BACKUP];
  const { errors, page, requestsFor } = await openWithFakeBackups(web.browser, 'shop:data', { backups }, SHOP);
  await page.getByText(`The volume was emptied after backup ${BACKUP.id}`).waitFor();
  await press(page, 'Back up now…');
  await page.getByLabel(/Accept that the volume has lost data/).check();
  await press(page, 'Back up');
  await activityOf(page).getByText('1M of 5M').waitFor();
  expect(requestsFor('backUpVolume')).toMatchObject([{ volume: 'shop:data', acceptShrink: true }]);
  expect(errors).toEqual([]);
});

test('creates the repository with the first backup, and lists the backups without polling', async ({ web }) => {
  const list = { backups: [], missingRepository: HOSTILE };
  const { errors, finish, page, requestsFor } = await openWithFakeBackups(web.browser, 'shop:data', list, SHOP);
  await page.getByText("restic's message").click();
  await page.getByText(HOSTILE).waitFor();
  await press(page, 'Back up now…');
  await page.getByRole('dialog').getByText('mesoctl volume backup shop:data --init').waitFor();
  await checkAppearance(page, 'volume-backup');
  await press(page, 'Back up');
  await activityOf(page).getByText('1M of 5M').waitFor();
  finish({ state: 'succeeded', lines: [`Saved ${HOSTILE}`] });
  await activityOf(page).getByText(`Saved ${HOSTILE}`).waitFor();
  expect(requestsFor('backUpVolume')).toMatchObject([{ volume: 'shop:data', init: true, acceptShrink: false }]);
  expect(requestsFor('listBackups')).toHaveLength(1);
  expect(errors).toEqual([]);
});

test('asks the master to stop a project, restore its volumes and start it again', async ({ web }) => {
  const list = { backups: [BACKUP] };
  const { errors, finish, page, requestsFor } = await openWithFakeBackups(web.browser, 'shop:data', list, SHOP);
  await page.getByText('3M of 64M').waitFor();
  await page.getByText('2026-01-02 05:30:00 +05:30').waitFor();
  expect(await page.getByRole('columnheader', { name: 'Source' }).count()).toBe(0);
  await checkAppearance(page, 'volume');
  await press(page, 'Restore…');
  const dialog = page.getByRole('dialog');
  await dialog.getByText(`A warning ${HOSTILE}`).waitFor();
  await dialog.getByText(`mesoctl project stop shop && ${RESTORE} && mesoctl project start shop`).waitFor();
  await dialog.getByLabel('saved with it: shop:wal').click();
  expect(await dialog.getByRole('button', { name: 'Stop and restore' }).isDisabled()).toBe(true);
  await dialog.getByLabel('to confirm').fill('the-name');
  await checkAppearance(page, 'volume-restore');
  await press(page, 'Stop and restore');
  await activityOf(page).getByText('1M of 5M').waitFor();
  await activityOf(page).getByText('Stay signed in until it has finished.').waitFor();
  await checkAppearance(page, 'volume-restoring');
  expect(requestsFor('restoreBackup')).toMatchObject([
    { volume: 'shop', backup: BACKUP.id, items: [HOSTILE], stop: ['shop'], start: ['shop'] },
  ]);
  finish({ state: 'succeeded', started: [SHOP], lines: ['Warning: writes were overwritten.'] });
  await activityOf(page).getByText('shop was started again.').waitFor();
  await activityOf(page).getByText('Warning: writes were overwritten.').waitFor();
  expect(errors).toEqual([]);
});

test('offers to start an app that a failed restore has left stopped, even after a reload', async ({ web }) => {
  const { errors, finish, page, requestsFor } = await openWithFakeBackups(
    web.browser,
    'notes/',
    { backups: [BACKUP] },
    NOTES,
  );
  await press(page, 'Restore…');
  await page.getByLabel('to confirm').fill('the-name');
  await page.getByLabel('Start notes again afterwards').uncheck();
  await press(page, 'Stop and restore');
  await activityOf(page).getByText('1M of 5M').waitFor();
  expect(requestsFor('restoreBackup')).toMatchObject([{ stop: ['notes'], start: [] }]);
  finish({ state: 'failed', error: HOSTILE, stopped: [NOTES] });
  await page.reload();
  await activityOf(page).getByRole('alert').getByText(HOSTILE).waitFor();
  await activityOf(page).getByText('notes is still stopped.').waitFor();
  await checkAppearance(page, 'volume-restore-failed');
  await press(page, 'Start notes');
  await activityOf(page).getByText('notes was started again.').waitFor();
  expect(errors).toEqual([]);
});

test("shows markup in restic's errors as text", async ({ web }) => {
  const { errors, fail, page } = await openWithFakeBackups(web.browser, 'shop:data', { backups: [BACKUP] }, SHOP);
  const message = `restic snapshots failed: ${HOSTILE}`;
  fail('planRestore', message);
  await press(page, 'Restore…');
  await page.getByRole('dialog').getByText(message).waitFor();
  await press(page, 'Cancel');
  fail('listBackups', message);
  await press(page, 'Refresh');
  await page.getByText('Cannot list the backups').waitFor();
  await page.getByRole('region', { name: 'Backups' }).getByText(message).waitFor();
  expect([await page.locator('img').count(), errors]).toEqual([0, []]);
});

test('names the instance and the volume of backups that could be mistaken', async ({ web }) => {
  const instance = shortInstanceId((await findVolume('/notes')) ?? expect.unreachable());
  const own = { ...BACKUP, app: 'notes', instance };
  const backups = [{ ...own, id: '5e1f00d2', instance: 'bbbbbbbb' }, own, { ...own, volume: 'logs' }];
  const { page } = await openWithFakeBackups(web.browser, 'notes/', { backups }, NOTES);
  const rows = page.getByRole('region', { name: 'Backups' }).locator('tbody tr');
  await rows.first().getByText('data of another instance, bbbbbbbb').waitFor();
  await rows.last().getByText('logs of this instance').waitFor();
  await checkAppearance(page, 'volume-instances');
});

test('names the copy that a restore replaces, if it is not that of the page', async ({ web }) => {
  const targets = [{ reference: 'shop:data/1a2b3c4d', host: 'a2' }];
  const { page } = await openWithFakeBackups(web.browser, 'shop:data', { backups: [BACKUP] }, SHOP, { targets });
  await press(page, 'Restore…');
  await page.getByRole('dialog').getByText('replaces the current copy, shop:data/1a2b3c4d on a2').waitFor();
});

test('explains how to get backups, and deletes a volume only for its team and when no task uses it', async ({
  web,
}) => {
  const { errors, page } = await secured.open(web.browser, 'sam', '/volumes');
  await page.getByRole('link', { name: 'notes/' }).click();
  const backups = page.getByRole('region', { name: 'Backups' });
  await backups.getByText('This volume is not backed up.').waitFor();
  const links = await backups.getByRole('link').evaluateAll((all) => all.map((link) => link.getAttribute('href')));
  expect(links).toEqual(['/ui/secrets', '/ui/apps/notes/edit', '/ui/manual/operate/backups.html']);
  await checkAppearance(page, 'volume-setup');
  await press(page, 'Delete…');
  expect(await page.getByRole('button', { name: 'Delete the data' }).isDisabled()).toBe(true);
  await press(page, 'Cancel');

  await secured.value('sam', {
    ask: 'changeApp',
    app: '/notes',
    change: { action: 'scale', instances: 0, force: true },
  });
  await page.getByText('No task uses it now.').waitFor();
  await press(page, 'Delete…');
  await page.getByRole('dialog').getByText('mesoctl volume delete notes/').waitFor();
  const { agentId, id, role } = (await findVolume('/notes')) ?? expect.unreachable();
  const items = await page.getByRole('dialog').getByRole('listitem').allInnerTexts();
  const deletion = { ask: 'deleteVolume', key: `${agentId} ${role} ${id}`, items } as const;
  expect((await secured.request('bob', deletion)).error?.code).toBe('NOT_FOUND');
  expect((await secured.request('vic', deletion)).error?.code).toBe('NOT_ALLOWED');
  await page.getByLabel('to confirm').fill('notes');
  await press(page, 'Delete the data');
  await page.waitForURL(/\/ui\/volumes$/);
  await untilState('/notes', undefined);
  expect(errors).toEqual([]);
});
