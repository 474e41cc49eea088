/** The pages for accounts, teams, tokens and notifications, and the command that joins a machine, on a real secured cluster. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Locator, Page } from 'playwright-core';
import { expect, onTestFinished } from 'vitest';
import { bearer } from '../../src/client/index.js';
import type { BrowserRequest } from '../../src/views/web/protocol.js';
import { MockReceiver } from '../harness/notifications.js';
import { until, visit } from './browser.js';
import { checkAppearance, checkCommands, createWebTest, urlOf } from './fixture.js';
import { PASSWORD, signIn } from './real-apps.js';
import { createSecuredWeb } from './secured-web.js';

const test = createWebTest();
const secured = createSecuredWeb({ services: true });

const HOSTILE = '<img src=x onerror=alert(1)>$(reboot)';

const click = (within: Page | Locator, name: string) => within.getByRole('button', { name, exact: true }).click();
const dialogOf = (page: Page) => page.getByRole('dialog');
const fill = (page: Page, label: string, text: string) => dialogOf(page).getByLabel(label, { exact: true }).fill(text);
const select = (page: Page, label: string, value: string) =>
  dialogOf(page).getByLabel(label, { exact: true }).selectOption(value);
const commandOf = (page: Page) => dialogOf(page).locator('.equivalent-command code').textContent();
const rowOf = (page: Page, name: string) =>
  page.getByRole('row').filter({ has: page.getByRole('cell', { name, exact: true }) });

/** Submits the open dialog, and waits until it has closed. */
async function submit(page: Page, action: string): Promise<void> {
  await checkCommands(page);
  await click(dialogOf(page), action);
  const error = dialogOf(page).locator('.error');
  await until(
    `"${action}" ends`,
    async () => (await page.locator('dialog').count()) === 0 || (await error.count()) > 0,
  );
  expect(await error.allTextContents()).toEqual([]);
}

/** Submits the open dialog, and returns the error that it shows. */
async function submitRefused(page: Page, action: string): Promise<string> {
  await click(dialogOf(page), action);
  const error = (await dialogOf(page).locator('.error').textContent()) ?? '';
  expect(await page.locator('img').count(), 'elements from hostile text').toBe(0);
  return error;
}

/** Returns the text that a dialog shows once, and closes the dialog. */
async function takeShownOnce(page: Page, screenshot: string): Promise<string> {
  const text = (await dialogOf(page).locator('.copyable code').textContent()) ?? '';
  expect((await retainedBy(page)).split(text).length - 1, 'occurrences while the dialog is open').toBe(1);
  await checkAppearance(page, screenshot);
  await click(dialogOf(page), 'Done');
  // A closed dialog loses its role at once, but leaves the document only with its `close` event.
  await page.locator('dialog').waitFor({ state: 'detached' });
  return text;
}

/** Returns everything that the browser retains for the page, including its document with the status line. */
async function retainedBy(page: Page): Promise<string> {
  const inPage = await page.evaluate(`(async () => [
    { ...localStorage }, { ...sessionStorage }, location.href, history.state, window.name,
    document.documentElement.outerHTML, await indexedDB.databases(), await caches.keys(),
  ])()`);
  return JSON.stringify([inPage, await page.context().cookies()]);
}

async function whoAmI(token: string) {
  const operator = secured.cluster.operator({
    authorities: secured.cluster.authorities,
    authorization: () => bearer(token),
  });
  return (await operator.callExtension({ type: 'WHOAMI' })).whoami;
}

const findUser = async (name: string) =>
  (await secured.cluster.administer({ type: 'LIST_USERS' })).users?.find((one) => one.name === name);
const findTeam = async (name: string) =>
  (await secured.cluster.administer({ type: 'LIST_TEAMS' })).teams?.find((one) => one.name === name);

async function listenAsReceiver(): Promise<MockReceiver> {
  const receiver = await new MockReceiver().listen();
  onTestFinished(() => receiver.close());
  return receiver;
}

test('an administrator adds a colleague to a team, changes the account and deletes it', async ({ web }) => {
  const { errors, page } = await secured.open(web.browser, 'ada', '/accounts');
  await rowOf(page, 'sam').getByText('operates team shop').waitFor();
  await checkAppearance(page, 'accounts');

  await click(page, 'Add a colleague…');
  await fill(page, 'Name', HOSTILE);
  expect(await submitRefused(page, 'Create the account')).toContain('Choose a team');
  await select(page, 'shop', 'operate');
  expect(await commandOf(page)).toContain(`user create '${HOSTILE}' `);
  expect(await submitRefused(page, 'Create the account')).toContain('1 to 128 letters');
  await fill(page, 'Name', 'cleo');
  await fill(page, 'Password', PASSWORD);
  await click(dialogOf(page), 'Create the account');
  await page.getByText('The passwords do not match').waitFor();
  await fill(page, 'Repeat it', PASSWORD);
  expect(await commandOf(page)).toBe(
    'mesoctl user create cleo --level member --password &&\n  mesoctl team set shop --member cleo',
  );
  expect(await retainedBy(page)).not.toContain(PASSWORD);
  await checkAppearance(page, 'account-new');
  await click(dialogOf(page), 'Create the account');
  const token = await takeShownOnce(page, 'account-created');
  expect(await retainedBy(page)).not.toContain(token);
  expect(await whoAmI(token)).toMatchObject({ principal: 'cleo', level: 'OPERATE', roles: ['shop', 'shop/%'] });
  const colleague = await visit(web.browser, page.url(), { ignoreHTTPSErrors: true });
  await signIn(colleague.page, 'cleo');
  await colleague.page.getByText('requires level admin').waitFor();
  await colleague.close();

  await click(rowOf(page, 'cleo'), 'Change…');
  await select(page, 'shop', 'none');
  await select(page, 'blog', 'view');
  await dialogOf(page).getByLabel('Remove the password').check();
  await checkAppearance(page, 'account-change');
  await submit(page, 'Save the account');
  expect(await findUser('cleo')).toMatchObject({ level: 'VIEW', roles: ['blog', 'blog/%'] });
  expect((await findUser('cleo'))?.has_password).toBeFalsy();

  // A level of its own must neither widen the account to the whole cluster nor leave it listed in its team.
  await rowOf(page, 'cleo').getByText('views team blog').waitFor();
  await click(rowOf(page, 'cleo'), 'Change…');
  await select(page, 'Level', 'operate');
  await submit(page, 'Save the account');
  expect(await findUser('cleo')).toMatchObject({ level: 'OPERATE', roles: ['blog', 'blog/%'] });
  expect((await findTeam('blog'))?.members?.view ?? []).toEqual([]);

  await rowOf(page, 'cleo').getByText('roles blog').waitFor();
  await click(rowOf(page, 'cleo'), 'Change…');
  await select(page, 'Level', 'admin');
  expect(await commandOf(page)).toBe("mesoctl user set cleo --level admin --role ''");
  await submit(page, 'Save the account');
  expect(await findUser('cleo')).toMatchObject({ level: 'ADMIN' });

  await click(rowOf(page, 'cleo'), 'Delete…');
  await dialogOf(page).getByLabel('to confirm').fill('cleo');
  await checkAppearance(page, 'account-delete');
  await submit(page, 'Delete the account');
  await expect(whoAmI(token)).rejects.toMatchObject({ code: 'NOT_AUTHENTICATED' });
  expect(errors).toEqual([]);
});

test('a team is created and changed, and can be deleted only without workloads', async ({ web }) => {
  const { errors, page } = await secured.open(web.browser, 'ada', '/teams');
  const amount = (group: string, name: string) => dialogOf(page).getByRole('group', { name: group }).getByLabel(name);
  await click(page, 'New team…');
  await fill(page, 'Name', HOSTILE);
  expect(await submitRefused(page, 'Create the team')).toContain('<img src=x');
  await fill(page, 'Name', 'wiki');
  await fill(page, 'Operators', 'sam, dora');
  await fill(page, 'Viewers', 'group:<img/src=x>');
  await fill(page, 'Domains', 'Wiki.test');
  await amount('Limit', 'cpus').fill('4');
  await amount('Limit', 'mem').fill('8G');
  expect(await commandOf(page)).toBe(
    "mesoctl team create wiki --member sam --member dora --viewer 'group:<img/src=x>' --domain wiki.test --limit cpus=4,mem=8G",
  );
  await checkAppearance(page, 'team-new');
  await submit(page, 'Create the team');
  await rowOf(page, 'wiki').getByText('dora, sam, group:<img/src=x> (view)').waitFor();
  await rowOf(page, 'wiki').getByText('cpus 4, mem 8G').waitFor();
  await checkAppearance(page, 'teams');

  // The dialog sends only its own changes, so a member that is added meanwhile stays.
  await click(rowOf(page, 'wiki'), 'Change…');
  await secured.value('ada', { ask: 'changeTeam', name: 'wiki', force: false, member: ['bob'] });
  await fill(page, 'Operators', 'dora');
  expect(await commandOf(page)).toBe('mesoctl team set wiki --remove sam');
  await amount('Limit', 'cpus').fill('');
  await amount('Guarantee', 'cpus').fill('1000');
  expect(await submitRefused(page, 'Save the team')).toContain('cannot store team wiki');
  await dialogOf(page).getByLabel('Force it').check();
  expect(await commandOf(page)).toContain('mesoctl team apply team.yaml --force');
  await submit(page, 'Save the team');
  const changed = await findTeam('wiki');
  expect(changed).toMatchObject({ members: { operate: ['dora', 'bob'] }, domains: ['wiki.test'] });
  expect(changed?.quota?.limits).toEqual({ mem: { value: 8192 } });

  await click(rowOf(page, 'wiki'), 'Delete…');
  await page.getByText('The team has no workloads').waitFor();
  await dialogOf(page).getByLabel('to confirm').fill('wiki');
  await checkAppearance(page, 'team-delete');
  await submit(page, 'Delete the team');
  expect(await findTeam('wiki')).toBeUndefined();

  const app = { id: '/shop/web', cmd: 'sleep 1000', cpus: 0.1, mem: 32, instances: 0 };
  await until('the app is accepted', async () => (await secured.askScheduler('sam', '/v2/apps', app)).status === 201);
  await click(rowOf(page, 'shop'), 'Delete…');
  await dialogOf(page).getByText('delete its workloads first').waitFor();
  await checkAppearance(page, 'team-in-use');
  expect((await secured.request('ada', { ask: 'deleteTeam', name: 'shop' })).error?.message).toContain('/shop/web');
  expect(await findTeam('shop')).toBeDefined();
  expect(errors).toEqual([]);
});

test('a viewer creates its own token, which is shown once and not stored, and revokes it', async ({ web }) => {
  const { errors, messages, page } = await secured.open(web.browser, 'vic', '/tokens', {
    permissions: ['clipboard-read', 'clipboard-write'],
  });
  await click(page, 'New token…');
  await select(page, 'Valid for', '7days');
  expect(await commandOf(page)).toBe('mesoctl token create --ttl 7days');
  await checkAppearance(page, 'token-new');
  await click(dialogOf(page), 'Create the token');
  await click(dialogOf(page), 'Copy token');
  await dialogOf(page).getByText('Copied').waitFor();
  const token = await takeShownOnce(page, 'token-created');
  expect(await page.evaluate('navigator.clipboard.readText()')).toBe(token);
  const [, id = '', secret = ''] = /^mct_(\w+)\.(.+)$/.exec(token) ?? [];
  expect(((await whoAmI(token))?.expires_at ?? 0) - Date.now() / 1000).toBeLessThanOrEqual(7 * 86_400);
  await rowOf(page, id).waitFor();
  expect(await retainedBy(page)).not.toContain(secret);
  await click(page, 'New token…');
  await dialogOf(page).getByLabel('Valid for').waitFor();
  expect(await retainedBy(page)).not.toContain(secret);
  await page.reload();
  await rowOf(page, id).waitFor();
  expect(messages.filter((message) => message.includes(secret))).toHaveLength(1);
  expect(new Set(await page.locator('td:first-child').allTextContents())).toEqual(new Set(['vic', 'vic (browser)']));
  await checkAppearance(page, 'tokens');

  await click(rowOf(page, id), 'Revoke…');
  await checkAppearance(page, 'token-revoke');
  await submit(page, 'Revoke the token');
  await expect(whoAmI(token)).rejects.toMatchObject({ code: 'NOT_AUTHENTICATED' });
  expect(errors.filter((error) => !/status of 401|WebSocket connection to .* failed/.test(error))).toEqual([]);
});

test("an administrator creates another account's token, and a hostile account name stays text", async ({ web }) => {
  const { errors, page } = await secured.open(web.browser, 'ada', '/tokens');
  await click(page, 'New token…');
  await fill(page, 'Account', HOSTILE);
  expect(await commandOf(page)).toBe(`mesoctl token create --user '${HOSTILE}'`);
  expect(await submitRefused(page, 'Create the token')).toContain(HOSTILE);
  await fill(page, 'Account', 'sam');
  await select(page, 'Valid for', 'never');
  await checkCommands(page);
  await click(dialogOf(page), 'Create the token');
  const token = await takeShownOnce(page, 'token-of-another');
  expect(await retainedBy(page)).not.toContain(token);
  expect(await whoAmI(token)).toMatchObject({ principal: 'sam' });
  expect(errors).toEqual([]);
});

test('an administrator adds, tests and removes a receiver, whose URL is never shown', async ({ web }) => {
  const receiver = await listenAsReceiver();
  const { errors, messages, page } = await secured.open(web.browser, 'ada', '/notifications');
  await click(page, 'Allow a destination…');
  await fill(page, 'Destination', HOSTILE);
  expect(await submitRefused(page, 'Allow the destination')).toContain('invalid destination');
  await checkAppearance(page, 'destination-new');
  await click(dialogOf(page), 'Cancel');

  await click(page, 'Add a receiver…');
  await fill(page, 'Name', HOSTILE);
  await fill(page, 'Webhook URL', `http://${receiver.address}/hooks/very-private`);
  expect(await submitRefused(page, 'Add the receiver')).toContain('<img src=x');
  await fill(page, 'Name', 'ops');
  await click(dialogOf(page), 'Add the receiver');
  await page.getByText('cannot add receiver ops').waitFor();
  await dialogOf(page).getByLabel(`Allow the masters to send to ${receiver.address}`).check();
  expect((await commandOf(page))?.split(' &&\n  ')).toEqual([
    "mesoctl secret set ops-url --role '*'",
    `mesoctl notify allow ${receiver.address}`,
    'mesoctl notify add ops --format slack --url-secret ops-url',
  ]);
  expect(await retainedBy(page)).not.toContain('very-private');
  await checkAppearance(page, 'receiver-new');
  await submit(page, 'Add the receiver');

  await click(rowOf(page, 'ops'), 'Test…');
  await submit(page, 'Send the message');
  expect(receiver.texts('/hooks/very-private')).not.toEqual([]);
  await checkAppearance(page, 'receivers');
  await click(rowOf(page, receiver.address), 'Disallow…');
  await submit(page, 'Disallow the destination');
  await click(rowOf(page, 'ops'), 'Test…');
  expect(await submitRefused(page, 'Send the message')).toContain('cannot notify receiver ops');
  await click(dialogOf(page), 'Cancel');
  await click(rowOf(page, 'ops'), 'Remove…');
  await submit(page, 'Remove the receiver');
  await page.getByText('No receivers yet').waitFor();
  expect(messages.join()).not.toContain('very-private');
  expect(errors).toEqual([]);
});

test('the masters refuse each change to a viewer and to the operator of another team', async () => {
  const { address } = await listenAsReceiver();
  const chat = { name: 'chat', role: 'shop' };
  const settings = { format: 'slack', urlSecret: 'shop/hook' };
  await secured.value('ada', { ask: 'setDestination', destination: address, allowed: true });
  await secured.value('sam', {
    ask: 'setSecret',
    name: 'shop/hook',
    base64: btoa(`http://${address}/`),
    roles: ['shop'],
  });
  await secured.value('sam', { ask: 'addReceiver', ...chat, ...settings });
  const { secret } = await secured.value('sam', { ask: 'createToken' });
  const readState = async () => {
    const types = ['LIST_USERS', 'LIST_TEAMS', 'LIST_RECEIVERS'] as const;
    const { tokens } = await secured.cluster.administer({ type: 'LIST_TOKENS', list_tokens: {} });
    const [users, teams, { notifications } = {}] = await Promise.all(
      types.map((type) => secured.cluster.administer({ type })),
    );
    return [
      users,
      teams,
      notifications?.destinations,
      notifications?.receivers?.map(({ name }) => name),
      tokens?.map(({ id }) => id),
    ];
  };
  const before = await readState();
  for (const account of ['vic', 'bob'] as const) {
    const requests: readonly BrowserRequest[] = [
      { ask: 'listAccounts', text: '' },
      { ask: 'createAccount', name: 'eve', level: 'admin', teams: [] },
      { ask: 'changeAccount', name: account, level: 'admin', teams: [] },
      { ask: 'changeAccount', name: 'sam', password: 'a password of another', teams: [] },
      { ask: 'changeAccount', name: account, teams: [{ team: 'shop', level: 'operate' }] },
      { ask: 'deleteAccount', name: 'sam' },
      { ask: 'createTeam', name: 'mine', force: true },
      { ask: 'changeTeam', name: account === 'bob' ? 'blog' : 'shop', force: true, member: ['eve'] },
      { ask: 'checkTeamDeletion', name: 'shop' },
      { ask: 'deleteTeam', name: 'blog' },
      { ask: 'createToken', user: 'sam' },
      { ask: 'revokeToken', id: secret },
      { ask: 'createJoinToken' },
      { ask: 'setSecret', name: 'shop/other-url', isNew: true, base64: 'eA==', roles: ['shop'] },
      { ask: 'addReceiver', name: 'other', role: 'shop', ...settings },
      { ask: 'testReceiver', ...chat },
      { ask: 'removeReceiver', ...chat },
      { ask: 'setDestination', destination: address, allowed: false },
    ];
    for (const request of requests)
      expect
        .soft((await secured.request(account, request)).error?.code, `${account}: ${JSON.stringify(request)}`)
        .toBe('NOT_ALLOWED');
    const tokens = await secured.value(account, { ask: 'listTokens', text: '' });
    expect(new Set(tokens?.rows.map(({ purpose }) => purpose.split(' ')[0]))).toEqual(new Set([account]));
  }
  // The masters do not reveal another team.
  const change = { ask: 'changeTeam', name: 'shop', force: true, member: ['bob'] } as const;
  expect((await secured.request('bob', change)).error?.code).toBe('NOT_FOUND');
  expect((await secured.value('bob', { ask: 'listTeams', text: '' }))?.rows.map(({ key }) => key)).toEqual(['blog']);
  expect((await secured.value('bob', { ask: 'listReceivers', text: '' })).rows).toEqual([]);
  expect(await readState()).toEqual(before);
  await secured.value('sam', { ask: 'removeReceiver', ...chat });
});

test('an administrator that makes itself a member is in its team afterwards', async () => {
  await secured.value('ada', { ask: 'changeAccount', name: 'vic', level: 'admin', teams: [] });
  const teams = [{ team: 'blog', level: 'view' }] as const;
  // The master closes the connection of an account whose rights have changed, possibly before it responds.
  await secured.request('vic', { ask: 'changeAccount', name: 'vic', level: 'member', teams }).catch(() => undefined);
  await until('vic is a member', async () => (await findUser('vic'))?.member);
  expect(await findUser('vic')).toMatchObject({ roles: ['blog', 'blog/%'] });
  await secured.value('ada', {
    ask: 'changeAccount',
    name: 'vic',
    level: 'view',
    role: '',
    teams: [{ team: 'blog', level: 'none' }],
  });
});

test('the command from an empty cluster’s overview joins a machine, and is shown once', async ({ web }) => {
  const { errors, page } = await secured.open(web.browser, 'ada', '/');
  await page.getByRole('button', { name: 'Add a machine…' }).first().click();
  await select(page, 'Machines', '1');
  expect(await commandOf(page)).toBe('mesoctl token create --join agent --uses 1');
  await checkAppearance(page, 'join');
  await click(dialogOf(page), 'Create the join command');
  const command = await takeShownOnce(page, 'join-command');
  const [, master, token = ''] = /^mesoctl agent join (\S+) --token (\S+)$/.exec(command) ?? [];
  expect(master).toBe(secured.cluster.master.address);
  expect(await retainedBy(page)).not.toContain(token);
  const file = join(secured.cluster.daemons.scratchDir, 'token-from-browser');
  writeFileSync(file, token, { mode: 0o600 });
  await secured.cluster.daemons.addAgent({ args: ['--token-file', file] });
  await page.getByText('No agents have joined').waitFor({ state: 'detached' });
  expect(errors).toEqual([]);
});

test('a cluster without security shows the plain join command, and says what accounts need', async ({ web }) => {
  const cluster = await web.startStatic({ agents: 0, tasks: 0 });
  const { errors, page } = await visit(web.browser, urlOf(cluster, '/agents'));
  await page.getByRole('button', { name: 'Add a machine…' }).first().click();
  expect(await takeShownOnce(page, 'join-plain')).toMatch(/^mesoctl agent join \S+$/);
  for (const nouns of ['accounts', 'teams', 'tokens']) {
    await page.goto(urlOf(cluster, `/${nouns}`));
    await page.getByText(`This cluster has no ${nouns}, because it is not secured`).waitFor();
  }
  await checkAppearance(page, 'tokens-unsecured');
  expect(errors).toEqual([]);
});

test('an account of level deploy keeps its level, and is not offered what the masters refuse', async ({ web }) => {
  const set_user = { name: 'ci', create: true, level: 'VIEW', deploy: true, password: PASSWORD } as const;
  await secured.cluster.administer({ type: 'SET_USER', set_user });
  await secured.value('ada', { ask: 'setSecret', name: 'ci/key', base64: 'eA==', roles: ['shop'] });
  const { page } = await secured.open(web.browser, 'ada', '/accounts');
  await click(rowOf(page, 'ci'), 'Change…');
  await fill(page, 'Only in these roles', 'shop');
  expect(await commandOf(page)).toBe('mesoctl user set ci --role shop');
  await submit(page, 'Save the account');
  expect(await findUser('ci')).toMatchObject({ level: 'VIEW', deploy: true, roles: ['shop'] });

  const ci = await visit(web.browser, new URL('secrets/ci%2Fkey', page.url()).href, { ignoreHTTPSErrors: true });
  await signIn(ci.page, 'ci');
  const button = (name: string) => ci.page.getByRole('button', { name });
  expect(await button('Change…').isEnabled()).toBe(true);
  expect(await button('Delete…').getAttribute('title')).toBe('Permission denied for ci: requires level operate');
  await ci.close();
});
